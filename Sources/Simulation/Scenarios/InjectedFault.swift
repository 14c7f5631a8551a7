/// One fault to inject. Faults are planned before the run starts, so that a failing plan can be
/// replayed with some of them omitted.
package struct InjectedFault: Sendable, CustomStringConvertible {
    /// The categories of faults that a scenario lists with weights. ``FaultPlanner`` turns each
    /// into a ``Kind``.
    package enum Category: Sendable {
        case kill, powerCut, crashAll, cut, heal, clockJump, slowDisk, slowNode, fullDisk
        case failingDisk, rot, wipe, wipeCoordinator, replaceNext, drain, depart
        case fullLog, failingLog, killStorage, killCoordinator, isolate, cutLink, cutPair
        case slowCoordinator, mute, lose, stuckDisk, zone, refreshNext, relieve, retire, clockAhead
        case isolateCoordinator, longMute, loseSegment, stuckLog, muteStorage, stopCoordinator
        case loseDrained, freeze, rpcFault, outage, depose, rotOther, surge, wrongClock, slowSyncs
        case corrupt
    }

    /// A fault with its target nodes and its durations in milliseconds.
    package enum Kind: Sendable {
        /// The process is killed. Its disk keeps all writes, synced or not.
        case kill(String, down: UInt64)
        /// The process shuts down gracefully.
        case stop(String, down: UInt64)
        /// The machine loses power. Unsynced writes are lost, torn or kept.
        case powerCut(String, down: UInt64)
        /// All nodes crash at once.
        case crashAll(losesPower: Bool, downs: [UInt64])
        /// A network partition between these nodes and all others.
        case cut([String], isOneWay: Bool)
        /// All links are healed, and then one node is isolated.
        case cutOffAlone(String)
        /// The link between two nodes is cut in both directions.
        case cutLink(String, String)
        /// A coordinator is cut off from the other coordinators for a while. All other nodes still
        /// reach it, and it is reconnected while they are waiting for its responses.
        case depose(String, lasts: UInt64)
        /// The connections that one node has opened to another are reset.
        case reset(String, String)
        /// All links are healed.
        case heal
        /// The links from the coordinators to a node are cut, but not those in the other direction.
        case mute(String, lasts: UInt64)
        case clockJump(String, milliseconds: Int64)
        /// One node's wall clock is ahead or behind for a while. All others are correct.
        case clockOffset(String, milliseconds: Int64, lasts: UInt64)
        /// Each disk job takes up to `milliseconds` longer.
        case slowDisk(String, milliseconds: UInt64, lasts: UInt64)
        /// All syncs take `milliseconds`, and the system range's leader loses power. Both last
        /// until the other coordinators serve.
        case slowSyncs(milliseconds: UInt64)
        /// The disk completes no I/O. At the end the process is restarted.
        case stuckDisk(String, lasts: UInt64)
        /// The process is paused, and then resumes as if no time had passed.
        case freeze(String, lasts: UInt64)
        /// Everything that the node sends is late by up to `milliseconds`.
        case slowNode(String, milliseconds: UInt64, lasts: UInt64)
        case fullDisk(String, lasts: UInt64)
        /// Syncs fail. After a while the disk is healed and the node restarts, without its unsynced
        /// writes.
        case failingDisk(String, down: UInt64)
        /// Bits flip in this many pages of chunks.
        case rot(String, pages: Int, seed: UInt64)
        /// A coordinator is killed, and one page of its catalogue or its Raft log is damaged.
        case corrupt(String, down: UInt64, seed: UInt64)
        /// A segment file is deleted: under the running process, or after a kill if `seed` is even.
        case loseSegment(String, down: UInt64, seed: UInt64)
        /// The machine is replaced by one with an empty disk.
        case wipe(String, down: UInt64)
        /// The next storage node in turn is replaced, if every chunk has all its copies.
        case replaceNext(down: UInt64)
        /// If all coordinators are ready, the next in turn gets a termination notice. It is
        /// replaced if it reports in time that it may leave, and otherwise stays.
        case refreshNext(lasts: UInt64, down: UInt64)
        /// An instance refresh that starts new coordinators before it stops the old ones.
        case surge(SurgeRefresh)
        /// A coordinator is down until it is marked lost. When it returns, another is killed.
        case relieve(String, by: String, down: UInt64)
        /// The machine is permanently lost and not replaced. With `isStopped`, it shuts down first.
        case lose(String, isStopped: Bool)
        /// An operator drains the node, and its machine is permanently lost before the drain ends.
        case loseDrained(String, after: UInt64)
        /// An operator drains the node, and cancels the drain later.
        case drain(String, lasts: UInt64)
        /// An operator drains the node, which is down for part of that time. There is no other
        /// fault, so it must become removable. The drain is then cancelled.
        case retire(String, down: UInt64, lasts: UInt64)
        /// The node gets a termination notice and asks to be drained. The machine stays after all,
        /// and the drain is cancelled after a restart.
        case depart(String, lasts: UInt64)
        /// Storage nodes are down, and another's disk may be full, until the cluster has repaired
        /// all that it can.
        case outage([String], full: String?)
        /// A fault that is triggered by an RPC.
        case rpcFault(RPCFault)
    }

    /// Its index in the plan.
    package var number: Int
    /// Milliseconds since the start of the fault phase.
    package var at: UInt64
    package var kind: Kind

    package var description: String {
        switch kind {
        case .kill(let node, let down): "\(node) is killed for \(down) ms"
        case .stop(let node, let down): "\(node) is stopped for \(down) ms"
        case .powerCut(let node, let down): "\(node) loses power for \(down) ms"
        case .crashAll(true, _): "all nodes lose power"
        case .crashAll(false, _): "all nodes are killed"
        case .cut(let nodes, let isOneWay):
            "cut off\(isOneWay ? " one way" : ""): \(nodes.joined(separator: " "))"
        case .cutOffAlone(let node): "nobody but \(node) is cut off"
        case .cutLink(let one, let other): "\(one) and \(other) are cut off from each other"
        case .depose(let node, let lasts): "\(node) sees no other coordinator for \(lasts) ms"
        case .reset(let caller, let callee): "connections from \(caller) to \(callee) are reset"
        case .heal: "all links are whole"
        case .mute(let node, let lasts): "\(node) hears no coordinator for \(lasts) ms"
        case .clockJump(let node, let milliseconds):
            "\(node)'s wall clock jumps to \(milliseconds) ms off"
        case .clockOffset(let node, let milliseconds, let lasts):
            "\(node)'s wall clock is \(abs(milliseconds)) ms "
                + "\(milliseconds < 0 ? "behind" : "ahead") for \(lasts) ms"
        case .slowDisk(let node, let milliseconds, let lasts):
            "\(node)'s disk is slow by \(milliseconds) ms for \(lasts) ms"
        case .slowSyncs(let milliseconds):
            "all syncs take \(milliseconds) ms, and the leader loses power"
        case .stuckDisk(let node, let lasts): "\(node)'s disk answers nothing for \(lasts) ms"
        case .freeze(let node, let lasts): "\(node) stands still for \(lasts) ms"
        case .slowNode(let node, let milliseconds, let lasts):
            "\(node) is late by \(milliseconds) ms for \(lasts) ms"
        case .fullDisk(let node, let lasts): "\(node)'s disk is full for \(lasts) ms"
        case .failingDisk(let node, let down): "\(node)'s disk fails, back after \(down) ms"
        case .rot(let node, let pages, _): "\(pages) pages of \(node) rot"
        case .corrupt(let node, let down, _): "\(node) is killed for \(down) ms, and corrupted"
        case .loseSegment(let node, let down, let seed):
            "\(node) loses a segment, " + (seed % 2 == 0 ? "killed for \(down) ms" : "running")
        case .wipe(let node, let down): "\(node) is replaced after \(down) ms, its disk is lost"
        case .replaceNext(let down): "the next storage node is replaced after \(down) ms"
        case .refreshNext(let lasts, _):
            "the next coordinator is to be replaced within \(lasts) ms"
        case .surge(let surge): "\(surge)"
        case .relieve(let node, let other, let downtime):
            "\(other) is away for \(downtime) ms, and takes the place of \(node)"
        case .lose(let node, let isStopped):
            "\(node) is \(isStopped ? "stopped, and " : "")gone for good"
        case .loseDrained(let node, let after):
            "\(node) is drained, and gone for good after \(after) ms"
        case .drain(let node, let lasts): "\(node) is drained for \(lasts) ms"
        case .retire(let node, let downtime, let lasts):
            "\(node) is drained within \(lasts) ms, and away for \(downtime) ms of them"
        case .depart(let node, let lasts): "\(node) is to go within \(lasts) ms"
        case .outage(let nodes, let full):
            "outage of \(nodes.joined(separator: " "))" + (full.map { ", \($0) is full" } ?? "")
        case .rpcFault(let rpcFault): "an ambush waits for a call: \(rpcFault.effect)"
        }
    }
}
