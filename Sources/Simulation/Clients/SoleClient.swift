import Core
import NIOCore
import ObjectStore

/// A client that has a bucket to itself and sends one request at a time, so that it knows exactly
/// what it must see. It covers parts, ranges, prefixes, pages, copies and the deletion of buckets.
/// After a request of unknown outcome, it stops using that key or bucket.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class SoleClient: @unchecked Sendable {
    static let owner = "sole"
    let time: SimulatedTime
    let clocks: SimulatedClocks
    let settings: Scenario.ClientSettings
    let gateways: @Sendable () -> [ObjectService]
    /// The garbage grace period: how long the chunks of a deleted object stay readable.
    let graceMilliseconds: Int64
    /// Responses that no order of events could explain.
    private(set) var problems: [String] = []
    /// A request that failed after all faults were healed.
    private(set) var finalFailure: String?
    var bucket = SoleBucket(name: "sole-0")
    private var isCreated = false
    /// Whether the bucket's creation has an unknown outcome, and so may still take effect much
    /// later.
    private(set) var isCreationUncertain = false
    private var nextNumber = 0
    private var isStopped = false
    /// Set during the final reads, when every request must succeed.
    private var isFinalRead = false
    private(set) var isRunning = false
    private(set) var stepCount = 0

    init(
        _ time: SimulatedTime, _ settings: Scenario.ClientSettings, graceMilliseconds: Int64,
        gateways: @escaping @Sendable () -> [ObjectService]
    ) {
        self.time = time
        self.settings = settings
        self.gateways = gateways
        self.graceMilliseconds = graceMilliseconds
        clocks = SimulatedClocks(time)
    }

    func start() {
        isRunning = true
        Task {
            while !self.isStopped {
                let pause = self.draw(1...self.settings.pauseMax)
                try? await self.clocks.sleep(for: .milliseconds(pause))
                guard let gateway = self.anyGateway else { continue }
                await self.step(gateway)
            }
            self.isRunning = false
        }
    }

    func stop() { isStopped = true }

    // MARK: Random choices

    var anyGateway: ObjectService? { gateways().randomElement(using: &time.random) }

    func draw(_ range: ClosedRange<Int>) -> Int { .random(in: range, using: &time.random) }

    func one<Element>(of some: [Element]) -> Element? { some.randomElement(using: &time.random) }

    /// A random existing key; `nil` if there is none.
    func anyKey() -> String? { one(of: bucket.objects.keys.sorted()) }

    /// Keys that are also prefixes of other keys and of listings, like those of folders.
    private static let folders = ["a/", "a/b", "c", "d/e/"]

    func newKey() -> String {
        nextNumber += 1
        if draw(0...7) == 0, let folder = one(of: Self.folders), bucket.objects[folder] == nil,
            !bucket.uncertainKeys.contains(folder)
        {
            return folder
        }
        let folder = one(of: ["", "a/", "a/b/", "a/b-", "c/", "d/e/f/"]) ?? ""
        return "\(folder)\(nextNumber)"
    }

    func newPiece(_ size: Int) -> SoleContent.Piece {
        SoleContent.Piece(seed: time.random.next(), size: size)
    }

    func address(_ key: String) throws(ObjectStoreError) -> ObjectAddress {
        ObjectAddress(bucket: bucket.name, key: try ObjectKey(key))
    }

    // MARK: Verdicts

    func reportProblem(_ text: String) { problems.append("alone in \(bucket.name): \(text)") }

    /// Records an error as a problem, unless the injected faults explain it.
    func recordError(_ error: any Error, _ what: String) {
        switch error {
        // The gateway learned of the new bucket only after it had consumed the body.
        case ObjectStoreError.slowDown(.bucketRecreated): break
        case _ where isFinalRead: recordFinalFailure("\(what): \(error)")
        case ObjectStoreError.slowDown where !settings.requiresSuccess: break
        case ObjectStoreError.uncertain where !settings.requiresSuccess: break
        default: reportProblem("\(what): \(error)")
        }
    }

    // MARK: Steps

    private func step(_ gateway: ObjectService) async {
        stepCount += 1
        guard isCreated else { return await makeBucket(gateway) }
        if draw(0...99) < settings.uploadPercent { return await upload(gateway) }
        if draw(0...99) < settings.bucketPercent { return await exerciseBucketDeletion(gateway) }
        switch draw(0...99) {
        case 0..<31: await put(newKey(), gateway)
        case 31..<37: if let key = anyKey() { await put(key, gateway) }
        case 37..<58: if let key = anyKey() { await read(key, gateway) }
        case 58..<63: if let key = anyKey() { await readConditionally(key, gateway) }
        case 63..<78: await list(gateway)
        case 78: await listBuckets(gateway)
        case 79..<83: await copy(gateway)
        case 83: if let key = anyKey() { await replaceMetadata(key, gateway) }
        case 84..<88: if let key = anyKey() { await delete(key, gateway) }
        case 88: if let key = anyKey() { await deleteWithWrongETag(key, gateway) }
        case 89: if let key = anyKey() { await head(key, gateway) }
        case 90..<93: await putInvalidBody(anyKey() ?? newKey(), gateway)
        case 93..<96: if let key = anyKey() { await readDuringReplacement(key, gateway) }
        default: await put(newKey(), gateway)
        }
    }

    func makeBucket(_ gateway: ObjectService) async {
        do {
            _ = try await gateway.createBucket(bucket.name, owner: Self.owner)
            isCreated = true
            // No gateway may confuse it with a deleted bucket of the same name.
            for gateway in gateways() {
                switch bucket.objects.isEmpty ? 0 : draw(0...2) {
                case 0: await put(newKey(), gateway)
                case 1: await list(gateway)
                default: guard await isDeletionRefused(gateway) else { return }
                }
            }
        } catch ObjectStoreError.bucketAlreadyOwnedByYou {
            isCreated = true
        } catch {
            isCreationUncertain = true
            recordError(error, "making the bucket")
        }
    }

    /// Switches to another bucket.
    ///
    /// - Parameter name: The name of a certainly deleted bucket to reuse, which gateways may still
    ///   have cached.
    func switchBucket(named name: String? = nil) {
        nextNumber += 1
        bucket = SoleBucket(name: name ?? "sole-\(nextNumber)")
        isCreated = false
        if name == nil { isCreationUncertain = false }
    }

    /// Reads every object that certainly exists. Call it after the faults are healed.
    func readAll() async {
        guard isCreated else { return }
        isFinalRead = true
        defer { isFinalRead = false }
        for gateway in gateways() {
            for key in bucket.objects.keys.sorted() { await read(key, gateway, isLast: true) }
            await list(gateway)
        }
        if let gateway = anyGateway { await writeToAll(gateway) }
    }

    func recordFinalFailure(_ text: String) { finalFailure = "alone in \(bucket.name): \(text)" }
}
