/// One thing that goes wrong in a world, planned before the world begins, so that a failing plan
/// can be played again with some of its disasters left out.
package struct Disaster: Sendable, CustomStringConvertible {
    /// What a scenario names and weighs.
    package enum Sort: Sendable {
        case kill, powerCut, everything, cut, mend, clockJump, slowDisk, slowNode, fullDisk
        case failingDisk, rot, wipe, wipeCoordinator, replaceNext, drain, depart
        case fullLog, failingLog, killStorage, killCoordinator, isolate, cutLink, cutPair
        case slowCoordinator, mute, lose, stuckDisk, zone, refreshNext, relieve, retire, ahead
        case isolateCoordinator, estrange, loseSegment, stuckLog, muteStorage, stopCoordinator
        case loseDrained, freeze, ambush, outage, depose, rotOther, surge, wrongClock, slowSyncs
        case corrupt
    }

    package enum Kind: Sendable {
        /// The process ends; what it wrote is on its disk, synced or not.
        case kill(String, down: UInt64)
        /// The process is told to end, and does so in good order.
        case stop(String, down: UInt64)
        /// The machine ends: what was not synced is lost, torn or there.
        case powerCut(String, down: UInt64)
        case everything(losesPower: Bool, downs: [UInt64])
        case cut([String], isOneWay: Bool)
        /// All links are whole but those of one node.
        case cutOffAlone(String)
        /// Two nodes lose sight of each other.
        case cutLink(String, String)
        /// A coordinator loses sight of the other ones for a while. All other nodes reach it, and
        /// it is back while they still wait for its answers.
        case depose(String, lasts: UInt64)
        /// The connections that one node has made to another break.
        case reset(String, String)
        case mend
        /// What coordinators send to a node does not arrive, though they hear it.
        case mute(String, lasts: UInt64)
        case clockJump(String, milliseconds: Int64)
        /// The wall clock is ahead, or behind, for a while, and no other is.
        case ahead(String, milliseconds: Int64, lasts: UInt64)
        /// Each job of the disk takes up to so many milliseconds longer.
        case slowDisk(String, milliseconds: UInt64, lasts: UInt64)
        /// All syncs take so long, and the system range's leader loses power. Both last until the
        /// other coordinators serve.
        case slowSyncs(milliseconds: UInt64)
        /// The disk answers nothing; in the end the process is restarted.
        case stuckDisk(String, lasts: UInt64)
        /// The process does nothing, and goes on afterwards as if no time had passed.
        case freeze(String, lasts: UInt64)
        /// All that leaves the node is late by up to so many milliseconds.
        case slowNode(String, milliseconds: UInt64, lasts: UInt64)
        case fullDisk(String, lasts: UInt64)
        /// Syncs fail; after a while the disk is replugged, without what was not synced.
        case failingDisk(String, down: UInt64)
        /// Bits of so many pages of chunks turn.
        case rot(String, pages: Int, seed: UInt64)
        /// A coordinator is killed, and one page of its catalogue or its Raft log is damaged.
        case corrupt(String, down: UInt64, seed: UInt64)
        /// A segment file is deleted: under the running process, or after a kill if `seed` is even.
        case loseSegment(String, down: UInt64, seed: UInt64)
        /// The machine is replaced by one with an empty disk.
        case wipe(String, down: UInt64)
        /// The next storage node in turn is replaced, if every chunk has all its copies.
        case replaceNext(down: UInt64)
        /// The next coordinator in turn is told to go, if all are ready, and replaced once it says
        /// that it may; otherwise it stays.
        case refreshNext(lasts: UInt64, down: UInt64)
        /// An instance refresh that starts new coordinators before it stops the old ones.
        case surge(SurgeRefresh)
        /// A coordinator is away for so long that it is given up; when it is back, another goes.
        case relieve(String, by: String, away: UInt64)
        /// The machine is gone for good, and nobody replaces it. It may have been stopped before.
        case lose(String, isStopped: Bool)
        /// An operator drains the node, and its machine is gone for good before that is done.
        case loseDrained(String, after: UInt64)
        /// An operator drains the node, and takes it back later.
        case drain(String, lasts: UInt64)
        /// An operator drains the node, which is away for a while meanwhile, and nothing else is
        /// wrong: so it must be possible to remove it in the end. It is taken back then.
        case retire(String, away: UInt64, lasts: UInt64)
        /// The node is told that its machine is about to go, and asks to be drained; the machine
        /// stays after all, and is taken back after a restart.
        case depart(String, lasts: UInt64)
        /// Storage nodes are away, and another's disk may be full, until the others have done all
        /// that they can about it.
        case outage([String], full: String?)
        case ambush(Ambush)
    }

    /// Its place in the plan.
    package var number: Int
    /// Milliseconds since trouble began.
    package var at: UInt64
    package var kind: Kind

    package var description: String {
        switch kind {
        case .kill(let node, let down): "\(node) is killed for \(down) ms"
        case .stop(let node, let down): "\(node) is stopped for \(down) ms"
        case .powerCut(let node, let down): "\(node) loses power for \(down) ms"
        case .everything(true, _): "all nodes lose power"
        case .everything(false, _): "all nodes are killed"
        case .cut(let nodes, let isOneWay):
            "cut off\(isOneWay ? " one way" : ""): \(nodes.joined(separator: " "))"
        case .cutOffAlone(let node): "nobody but \(node) is cut off"
        case .cutLink(let one, let other): "\(one) and \(other) are cut off from each other"
        case .depose(let node, let lasts): "\(node) sees no other coordinator for \(lasts) ms"
        case .reset(let caller, let callee): "connections from \(caller) to \(callee) are reset"
        case .mend: "all links are whole"
        case .mute(let node, let lasts): "\(node) hears no coordinator for \(lasts) ms"
        case .clockJump(let node, let milliseconds):
            "\(node)'s wall clock jumps to \(milliseconds) ms off"
        case .ahead(let node, let milliseconds, let lasts):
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
        case .relieve(let node, let other, let away):
            "\(other) is away for \(away) ms, and takes the place of \(node)"
        case .lose(let node, let isStopped):
            "\(node) is \(isStopped ? "stopped, and " : "")gone for good"
        case .loseDrained(let node, let after):
            "\(node) is drained, and gone for good after \(after) ms"
        case .drain(let node, let lasts): "\(node) is drained for \(lasts) ms"
        case .retire(let node, let away, let lasts):
            "\(node) is drained within \(lasts) ms, and away for \(away) ms of them"
        case .depart(let node, let lasts): "\(node) is to go within \(lasts) ms"
        case .outage(let nodes, let full):
            "outage of \(nodes.joined(separator: " "))" + (full.map { ", \($0) is full" } ?? "")
        case .ambush(let ambush): "an ambush waits for a call: \(ambush.blow)"
        }
    }
}
