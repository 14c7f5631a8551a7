import Core
import NIOCore
import ObjectStore

/// Clients of a recovery drill. Each key is written once, so what must survive a loss of recent
/// history is simply a set of keys.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class DrillClients: @unchecked Sendable {
    private struct Write {
        var address: ObjectAddress
        var number: Int
        var size: Int
        /// Nanoseconds of simulated time.
        var acknowledgedAt: UInt64
    }

    private static let attemptsMax = 20

    /// Several, so that most ranges have one.
    private let buckets: [String]
    private let time: SimulatedTime
    private let clocks: SimulatedClocks
    private let settings: Scenario.ClientSettings
    private let gateways: () -> [ObjectService]
    private var writes: [Write] = []
    private var deleted: Set<Int> = []
    private var deleteCount = 0
    private var nextNumber = 0
    private var isStopped = false
    private(set) var runningCount = 0
    private(set) var isReadingAll = false
    private(set) var problem: String?
    /// Writes that were acknowledged in this period may be lost.
    var losable: Range<UInt64> = 0..<0
    /// Objects written before this time are being deleted; `nil`: none is.
    var deletesBefore: UInt64?

    /// - Parameter gateways: Those that accept requests now.
    init(
        _ time: SimulatedTime, _ settings: Scenario.ClientSettings, name: String = "drill",
        gateways: @escaping () -> [ObjectService]
    ) {
        self.time = time
        self.settings = settings
        self.gateways = gateways
        buckets = (0..<6).map { "\(name)-\($0)" }
        clocks = SimulatedClocks(time)
    }

    var writeCount: Int { writes.count }
    var summary: String { "writes: \(writes.count), deletes: \(deleteCount)" }

    func makeBuckets() async -> Bool {
        for name in buckets {
            let isMade = await retry { gateway in
                do throws(any Error) {
                    _ = try await gateway.createBucket(name, owner: "simulation")
                } catch {
                    guard error as? ObjectStoreError == .bucketAlreadyOwnedByYou else {
                        throw error
                    }
                }
            }
            if isMade != nil { return false }
        }
        return true
    }

    func start() {
        for _ in 0..<settings.count {
            runningCount += 1
            Task {
                while !self.isStopped { await self.step() }
                self.runningCount -= 1
            }
        }
    }

    /// One attempt, which may fail.
    func writeOne() async {
        if let gateway = gateways().randomElement(using: &time.random) {
            await write(through: gateway)
        }
    }

    func stop() { isStopped = true }

    /// The catalogue went back to before the deletions.
    func undoDeletes() { deleted = [] }

    /// Reads every object that must exist.
    func beginReadingAll() {
        isReadingAll = true
        Task {
            await self.readAll()
            self.isReadingAll = false
        }
    }

    private func readAll() async {
        for write in writes where mustExist(write) && problem == nil {
            if let error = await retry({ try await self.read(write, through: $0) }) {
                problem = problem ?? "object \(write.number) cannot be read: \(error)"
            }
        }
    }

    private func mustExist(_ write: Write) -> Bool {
        !losable.contains(write.acknowledgedAt) && !deleted.contains(write.number)
    }

    private func step() async {
        let pause = Int.random(in: 1...settings.pauseMax, using: &time.random)
        try? await clocks.sleep(for: .milliseconds(pause))
        guard let gateway = gateways().randomElement(using: &time.random) else { return }
        guard let old = writes.randomElement(using: &time.random), Bool.random(using: &time.random)
        else { return await write(through: gateway) }
        // A request may fail at any time; only a wrong response counts, which `read` records.
        if let deletesBefore, old.acknowledgedAt < deletesBefore {
            deleted.insert(old.number)
            deleteCount += 1
            _ = try? await gateway.delete(old.address)
        } else if mustExist(old) {
            try? await read(old, through: gateway)
        }
    }

    private func write(through gateway: ObjectService) async {
        nextNumber += 1
        let number = nextNumber
        let size = settings.sizes.randomElement(using: &time.random) ?? 0
        guard let key = try? ObjectKey("object-\(number)".utf8) else { return }
        let address = ObjectAddress(bucket: buckets[number % buckets.count], key: key)
        let body = BufferSource(ByteBuffer(bytes: Self.body(number, size)))
        guard (try? await gateway.put(PutRequest(address, length: size), body: body)) != nil else {
            return
        }
        writes.append(Write(address: address, number: number, size: size, acknowledgedAt: time.now))
    }

    private func read(_ write: Write, through gateway: ObjectService) async throws {
        do {
            var bytes: [UInt8] = []
            for try await piece in try await gateway.get(GetRequest(write.address)).body {
                bytes.append(contentsOf: piece.readableBytesView)
            }
            if !bytes.isSame(as: Self.body(write.number, write.size)) {
                problem = problem ?? "object \(write.number) has other bytes than were written"
            }
        } catch {
            guard error == .noSuchKey else { throw error }
            if mustExist(write) {
                problem = problem ?? "object \(write.number) was acknowledged and is gone"
            }
        }
    }

    /// - Returns: The last error, if no attempt succeeded.
    private func retry(_ request: (ObjectService) async throws -> Void) async -> String? {
        var last = "no gateway accepts requests"
        for _ in 0..<Self.attemptsMax {
            do {
                if let gateway = gateways().randomElement(using: &time.random) {
                    try await request(gateway)
                    return nil
                }
            } catch {
                last = "\(error)"
            }
            try? await clocks.sleep(for: .milliseconds(500))
        }
        return last
    }

    private static func body(_ number: Int, _ size: Int) -> [UInt8] {
        var random = SeededRandom(seed: UInt64(number))
        return random.next(count: size / 8 + 1).withUnsafeBytes { Array($0.prefix(size)) }
    }
}
