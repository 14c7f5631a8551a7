import Core
import Foundation
import NIOCore

extension CoordinatorJobs {
    /// The probes for the ``StallMonitor``: one for each component that a leader needs to serve
    /// requests. A probe reports a stall if its progress value stays the same for too long; `nil`
    /// means that the component has no work.
    func stallProbes(eventLoops: any EventLoopGroup) -> [StallProbe] {
        let loops = eventLoops.makeIterator().enumerated().map { number, loop in
            StallProbe.ping("event loop \(number)", send: { loop.execute($0) })
        }
        // A thread with a range applies that range's entries. The others run queries.
        let threads = context.consensus.threads.map { thread, range in
            var probe: StallProbe = StallProbe(
                "thread \(thread.name)", range: range,
                roundsMax: range == nil ? StallLimits.rounds : StallLimits.applyRounds
            ) {
                if let range { context.consensus.applyProgress(of: range) } else { thread.progress }
            }
            probe.isReader = range == nil
            return probe
        }
        // The constant 0 is a progress value that never changes, so lasting exhaustion is a stall.
        let descriptors = StallProbe("no free file descriptor") {
            let descriptor = open("/dev/null", O_RDONLY | O_CLOEXEC)
            guard descriptor >= 0 else { return errno == EMFILE || errno == ENFILE ? 0 : nil }
            close(descriptor)
            return nil
        }
        var log = StallProbe("disk of the Raft log", roundsMax: StallLimits.backgroundRounds) {
            context.consensus.logProgress
        }
        // A stall of this disk is only reported. ``SlowLog`` moves leadership instead, once a
        // majority has shown that its disks work.
        log.movesLeadership = false
        return [descriptors, log] + loops + threads + taskProbes
    }

    /// Probes of the actors and tasks that run on Swift's shared thread pool.
    private var taskProbes: [StallProbe] {
        // Watches are other nodes' long polls of the system range. The ping passes through the two
        // actors that they wait for.
        let watches = StallProbe.ping(
            "watch service", completed: { services.watch.reviewedCount },
            send: { done in
                Task { await nodeController.ping { Task { await services.rollback.ping(done) } } }
            })
        let heartbeats = StallProbe.ping(
            "heartbeat service", range: .system, roundsMax: StallLimits.backgroundRounds,
            send: { done in Task { await services.heartbeats.ping(done) } })
        // The mirror is this node's in-memory copy of the system range. `leadership` queues the
        // Raft events that update it.
        let mirror = StallProbe(
            "system mirror", range: .system, roundsMax: StallLimits.backgroundRounds
        ) { leadership.progress }
        return [watches, heartbeats, mirror]
    }
}
