import CCore
import Foundation

/// Hashes concurrent messages together, four at a time in vector lanes, for little more than
/// the CPU time of one.
///
/// Each ``Stream`` copies its bytes into segments and queues them. The caller that finds all lanes
/// filled, or a queue too long, hashes one segment of its own and one each of up to three other
/// streams. No stream waits for another one's bytes; at most it waits for a step that another
/// thread has begun, which takes as long as hashing one segment.
///
/// A single stream has nothing to share a step with. Its segments go to a helper thread, if there
/// is one, so that the caller can encrypt and send meanwhile.
// `condition` guards the variables here and the queue and state of every lane.
package final class MD5Lanes: @unchecked Sendable {
    package static let segmentBytes = 64 << 10
    /// Segments that may stay queued after an update: of one stream, and of all streams.
    package static let streamQueueMax = 8
    package static let queueMax = 32
    private static let laneCount = 4
    private static let blockBytes = 64

    private let condition = NSCondition()
    /// Lanes with queued segments that no thread is hashing, longest wait first.
    private var ready: [Lane] = []
    private var spare: [Segment] = []
    private var openCount = 0
    private var queuedCount = 0

    private let helper: DiskThread?
    private var isHelping = false

    package init(helper: DiskThread? = nil) { self.helper = helper }

    deinit { helper?.stop() }

    /// Segments that wait to be hashed.
    package var backlog: Int { condition.withLock { queuedCount } }

    fileprivate final class Segment {
        /// With space for the padding of a message that ends here.
        let bytes = UnsafeMutablePointer<UInt8>.allocate(capacity: segmentBytes + blockBytes)
        deinit { bytes.deallocate() }
    }

    fileprivate final class Lane {
        var state = dst_md5_state(words: (0x6745_2301, 0xEFCD_AB89, 0x98BA_DCFE, 0x1032_5476))
        var queue: [Segment] = []
        /// A thread is hashing one of its segments.
        var isBusy = false
    }

    // MARK: Streams

    /// The MD5 of one message. One caller at a time; it may be dropped unfinished.
    package struct Stream: ~Copyable {
        private let lanes: MD5Lanes
        private let lane = Lane()
        private var segment: Segment
        private var byteCount = 0

        package init(_ lanes: MD5Lanes) {
            self.lanes = lanes
            segment = lanes.open()
        }

        deinit { lanes.close(lane, segment) }

        package mutating func update(_ bytes: UnsafeRawBufferPointer) {
            var offset = 0
            while let start = bytes.baseAddress, offset < bytes.count {
                let used = byteCount % segmentBytes
                let count = min(bytes.count - offset, segmentBytes - used)
                UnsafeMutableRawPointer(segment.bytes + used)
                    .copyMemory(from: start + offset, byteCount: count)
                offset += count
                byteCount += count
                if used + count == segmentBytes { segment = lanes.submit(segment, to: lane) }
            }
        }

        /// Ends the digest; 16 bytes.
        package consuming func finish() -> [UInt8] {
            var state = lanes.drain(lane)
            // RFC 1321 sections 3.1 and 3.2: a one, zeros, and the length in bits.
            let used = byteCount % segmentBytes
            let blocks = (used + 8) / blockBytes + 1
            let tail = UnsafeMutableRawBufferPointer(
                start: segment.bytes, count: blocks * blockBytes)
            (segment.bytes + used).update(repeating: 0, count: tail.count - used)
            tail[used] = 0x80
            tail.storeBytes(
                of: (UInt64(byteCount) &* 8).littleEndian, toByteOffset: tail.count - 8,
                as: UInt64.self)
            var message: UnsafePointer<UInt8>? = UnsafePointer(segment.bytes)
            withExtendedLifetime(segment) { dst_md5_compress(&state, &message, 1, blocks) }
            return withUnsafeBytes(of: state) { Array($0) }
        }
    }

    private func open() -> Segment {
        condition.withLock {
            openCount += 1
            return spare.popLast() ?? Segment()
        }
    }

    private func close(_ lane: Lane, _ segment: Segment) {
        condition.withLock {
            openCount -= 1
            queuedCount -= lane.queue.count
            lane.queue = []
            ready.removeAll { $0 === lane }
            recycle(segment)
        }
    }

    /// Queues a full segment, and hashes if that is due.
    ///
    /// - Returns: The segment to fill next.
    private func submit(_ segment: Segment, to lane: Lane) -> Segment {
        condition.withLock {
            if lane.queue.isEmpty, !lane.isBusy { ready.append(lane) }
            lane.queue.append(segment)
            queuedCount += 1
            while !lane.queue.isEmpty {
                let isOverLimit =
                    lane.queue.count > Self.streamQueueMax || queuedCount > Self.queueMax
                if !isOverLimit, leavesToHelper(lane) { break }
                let fillsLanes = !lane.isBusy && ready.count >= min(Self.laneCount, openCount)
                guard isOverLimit || fillsLanes else { break }
                advance(lane)
            }
            return spare.popLast() ?? Segment()
        }
    }

    private func drain(_ lane: Lane) -> dst_md5_state {
        condition.withLock {
            while lane.isBusy || !lane.queue.isEmpty { advance(lane) }
            return lane.state
        }
    }

    // MARK: With the lock held

    /// Wakes the helper once half the stream's queue is filled, so that it is woken less often.
    private func leavesToHelper(_ lane: Lane) -> Bool {
        guard let helper, openCount == 1 else { return false }
        if !isHelping, lane.queue.count >= Self.streamQueueMax / 2 {
            isHelping = helper.offer { [self] in
                condition.withLock {
                    while openCount == 1, let lane = ready.first { advance(lane) }
                    isHelping = false
                }
            }
        }
        return true
    }

    /// Hashes the lane's next segment, or waits for the thread that does. Releases the lock
    /// meanwhile.
    private func advance(_ lane: Lane) {
        guard !lane.isBusy else { return condition.wait() }
        ready.removeAll { $0 === lane }
        let group = [lane] + ready.prefix(Self.laneCount - 1)
        ready.removeFirst(group.count - 1)
        let segments = group.map { $0.queue.removeFirst() }
        var states = group.map(\.state)
        for member in group { member.isBusy = true }
        queuedCount -= group.count

        condition.unlock()
        let messages: [UnsafePointer<UInt8>?] = segments.map { UnsafePointer($0.bytes) }
        dst_md5_compress(&states, messages, group.count, Self.segmentBytes / Self.blockBytes)
        condition.lock()

        for (member, state) in zip(group, states) {
            member.state = state
            member.isBusy = false
            if !member.queue.isEmpty { ready.append(member) }
        }
        for segment in segments { recycle(segment) }
        condition.broadcast()
    }

    private func recycle(_ segment: Segment) {
        if spare.count + queuedCount < Self.queueMax { spare.append(segment) }
    }
}
