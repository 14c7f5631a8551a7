import Core
import ObjectStore

/// Clients that contend for a few keys: they read, write, delete and list at random until stopped.
/// Each attempt is recorded in the history for the linearizability check, and each response is
/// compared with what was written.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class SimulatedClients: @unchecked Sendable {
    static let bucket = "simulated"
    private static let lastWrites = 8
    private static let lastAttemptsMax = 20
    var history = ClientHistory()
    /// Responses that no order of events could explain, such as bytes that were never written.
    var problems: [String] = []
    let time: SimulatedTime
    let clocks: SimulatedClocks
    let gateways: @Sendable () -> [ObjectService]
    let keys: [String]
    let settings: Scenario.ClientSettings
    /// Whether every read must succeed from the start.
    let requiresReads: Bool
    /// Set during the final reads, which must all succeed.
    var isFinalRead = false
    var isFinalWrite = false
    /// A read that failed after all faults were healed.
    var finalFailure: String?
    /// A logical clock that orders the history's events.
    var logicalTime: UInt64 = 0
    /// The name of each written value, by its ETag.
    var written: [String: String] = [:]
    var nextValue = 0
    private(set) var isStopped = false
    private(set) var runningCount = 0

    init(
        _ time: SimulatedTime, _ settings: Scenario.ClientSettings, requiresReads: Bool = false,
        gateways: @escaping @Sendable () -> [ObjectService]
    ) {
        self.time = time
        self.settings = settings
        self.requiresReads = requiresReads
        self.gateways = gateways
        keys = (0..<settings.keys).map { "key-\($0)" }
        clocks = SimulatedClocks(time)
    }

    /// - Returns: Whether the buckets exist.
    func makeBuckets() async -> Bool {
        if settings.racesConditionalWrites, await !makeBucket(Self.sourceBucket) { return false }
        return await makeBucket(Self.bucket)
    }

    private func makeBucket(_ name: String) async -> Bool {
        for _ in 0..<20 {
            guard let gateway = gateways().first else { return false }
            do {
                _ = try await gateway.createBucket(name, owner: "simulation")
                return true
            } catch ObjectStoreError.bucketAlreadyOwnedByYou {
                return true
            } catch {
                try? await clocks.sleep(for: .milliseconds(500))
            }
        }
        return false
    }

    func start(_ count: Int) {
        for number in 0..<count {
            runningCount += 1
            Task {
                await self.run("client-\(number)")
                self.runningCount -= 1
            }
        }
    }

    func stop() { isStopped = true }

    private func run(_ client: String) async {
        while !isStopped {
            let pause = Int.random(in: 1...settings.pauseMax, using: &time.random)
            try? await clocks.sleep(for: .milliseconds(pause))
            guard let gateway = gateways().randomElement(using: &time.random) else { continue }
            await operation(client, gateway)
        }
    }

    /// Performs one random operation.
    private func operation(_ client: String, _ gateway: ObjectService) async {
        let key = keys.randomElement(using: &time.random) ?? "key"
        if settings.racesConditionalWrites { return await race(for: key, by: client, gateway) }
        switch Int.random(in: 0..<100, using: &time.random) {
        case 0..<35: await put(key, by: client, gateway)
        case 35..<42: await compareAndSet(key, by: client, gateway)
        case 42..<45: await upload(key, by: client, gateway)
        case 45..<50: await put(key, if: .absent, by: client, gateway)
        case 50..<60: await delete(key, by: client, gateway)
        case 60..<70: await list(by: client, gateway)
        case 70..<74: await replaceMetadata(key, by: client, gateway)
        default: _ = await read(key, by: client, gateway)
        }
    }

    /// Writes a few keys, enough to reach each range, through the gateways in turn.
    ///
    /// - Returns: Whether each write succeeded within some attempts.
    func writeAll() async -> Bool {
        isFinalWrite = true
        defer { isFinalWrite = false }
        for (number, key) in keys.prefix(Self.lastWrites).enumerated() {
            // Most are large, since inline objects may be accepted while chunks are not.
            let size = number % 4 == 3 ? nil : settings.sizes.max()
            var attempts = 0
            while true {
                let gateways = gateways()
                if !gateways.isEmpty,
                    await put(key, by: "last", gateways[number % gateways.count], size: size)
                {
                    break
                }
                attempts += 1
                if attempts > Self.lastAttemptsMax { return false }
                try? await clocks.sleep(for: .milliseconds(500))
            }
        }
        return true
    }

    /// Reads and lists all keys through every gateway. Call it after the faults are healed.
    func readAll() async {
        isFinalRead = true
        defer { isFinalRead = false }
        for gateway in gateways() {
            for key in keys { _ = await read(key, by: "last", gateway) }
            await list(by: "last", gateway)
        }
    }

    func now() -> UInt64 {
        logicalTime += 1
        return logicalTime
    }
}
