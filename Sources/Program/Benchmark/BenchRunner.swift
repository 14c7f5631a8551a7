import Core
import Foundation
import HTTPTransport
import NIOCore
import NIOPosix
import NIOSSL
import S3Base

/// Runs each benchmark phase on all lanes (one event loop each), and measures the elapsed time and
/// the CPU use of client and server.
package struct BenchRunner: Sendable {
    private let group: MultiThreadedEventLoopGroup
    private let lanes: [NIOLoopBound<BenchLane>]
    private let loops: [any EventLoop]
    private let serverPIDs: [Int32]

    /// - Parameters:
    ///   - addresses: The gateways, which are assigned to the lanes round-robin.
    ///   - laneCount: The number of client threads.
    package init(
        addresses: [HostPort], tls: ClientTLS?, bucket: String, signer: SigV4Signer, laneCount: Int,
        serverPIDs: [Int32], run: UInt64
    ) async throws {
        let context = try tls.map {
            (
                try NIOSSLContext(configuration: $0.configuration),
                $0.verifiesName && $0.verifiesCertificate
            )
        }
        let group = MultiThreadedEventLoopGroup(numberOfThreads: laneCount)
        self.group = group
        self.serverPIDs = serverPIDs
        var lanes: [NIOLoopBound<BenchLane>] = []
        var loops: [any EventLoop] = []
        for (index, loop) in group.makeIterator().enumerated() {
            let address = addresses[index % addresses.count]
            let lane = try await loop.submit {
                let work = BenchWork(
                    lane: index, host: "\(address)", bucket: bucket, signer: signer, run: run)
                return NIOLoopBound(
                    BenchLane(loop: loop, address: address, tls: context, work: work),
                    eventLoop: loop)
            }.get()
            lanes.append(lane)
            loops.append(loop)
        }
        self.lanes = lanes
        self.loops = loops
    }

    package func shutdown() async throws { try await group.shutdownGracefully() }

    /// The number of stored objects of this size.
    package func storedCount(ofSize bytes: Int) async throws -> Int {
        var count = 0
        for (lane, loop) in zip(lanes, loops) {
            count += try await loop.submit { lane.value.storedCount(ofSize: bytes) }.get()
        }
        return count
    }

    /// Runs a phase, and passes `progress` a line twice a second.
    package func run(_ phase: BenchPhase, progress: @escaping @Sendable (String) -> Void = { _ in })
        async throws -> BenchResult
    {
        let isMeasured = phase.countMax == nil
        let futures = zip(lanes, loops).enumerated().map { index, pair in
            var share = phase
            share.connections =
                phase.connections / lanes.count + (index < phase.connections % lanes.count ? 1 : 0)
            share.countMax = phase.countMax.map { max(1, $0 / lanes.count) }
            let (lane, loop) = pair
            let own = share
            return loop.flatSubmit { lane.value.run(own) }
        }
        let watcher = Task { try await watch(progress) }
        defer { watcher.cancel() }
        if isMeasured { try await Task.sleep(for: phase.warmUp) }
        let clock = ContinuousClock()
        let began = clock.now
        let serverBefore = ProcessUsage.cpuMilliseconds(of: serverPIDs)
        let clientBefore = ProcessUsage.cpuMilliseconds(of: [getpid()])
        var tallies: [BenchTally] = []
        for future in futures { tallies.append(try await future.get()) }
        let elapsed = began.duration(to: clock.now)
        watcher.cancel()
        // Wait for the watcher's pending queries, before the caller can shut the event loops down.
        _ = await watcher.result
        return BenchResult(
            phase: phase, tallies: tallies,
            seconds: max(0.001, Double(elapsed.wholeNanoseconds) / 1e9),
            serverCPU: ProcessUsage.cpuMilliseconds(since: serverBefore),
            serverResidentBytes: serverPIDs.isEmpty
                ? nil : ProcessUsage.residentBytes(of: serverPIDs),
            clientCPU: ProcessUsage.cpuMilliseconds(since: clientBefore) ?? 0)
    }

    private func watch(_ progress: (String) -> Void) async throws {
        let clock = ContinuousClock()
        let began = clock.now
        var last = 0
        while true {
            try await Task.sleep(for: .milliseconds(500))
            var done = 0
            for (lane, loop) in zip(lanes, loops) {
                done += try await loop.submit { lane.value.doneCount }.get()
            }
            let seconds = began.duration(to: clock.now).components.seconds
            progress("\(seconds) s, \(done) done, \((done - last) * 2)/s")
            last = done
        }
    }
}
