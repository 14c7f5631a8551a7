import Core
import Simulation

@testable import ChunkStore

/// Simulates a power cut at every point of a workload and checks the recovered store. Then does the
/// same during the recovery itself.
struct CrashCheck {
    static let segmentBytes = 68 << 10
    /// Space for seven records.
    static let tombstoneFileBytes = 512
    private static let exhaustiveMax = 256
    private static let sampleCount = 32
    /// One in this many images also gets power cuts during its recovery.
    private static let recoveryShare = 100

    /// At one in this many points, the process is killed before the power cut.
    private static let killShare = 7

    private let workload: String
    private let points: [CrashJournal.Point]
    /// The number of images checked, not counting duplicates with the same expected state.
    private(set) var imageCount = 0
    private(set) var recoveryCount = 0
    private(set) var violations: [String] = []
    private var seen: Set<Int> = []

    init(_ workload: String, _ points: [CrashJournal.Point]) {
        self.workload = workload
        self.points = points
    }

    mutating func run() async throws {
        for (number, point) in points.enumerated()
        where CrashCase.isWanted(workload, point: number) {
            let items = point.disk.unsyncedItems
            let variants = CrashVariants(
                counts: point.disk.counts(of: items), exhaustiveMax: Self.exhaustiveMax,
                sampleCount: Self.sampleCount, seed: UInt64(number))
            for (count, variant) in variants.enumerated() {
                // The first two disk states get every index state, and the others one each in turn.
                let indexes: [IndexCopy?] = point.indexes + [nil]
                let first = count < 2 ? 0 : count % indexes.count
                let last = count < 2 ? indexes.count - 1 : first
                for index in first...last {
                    let place = CrashCase(workload, point: number, variant: variant + [index])
                    guard place.isWanted else { continue }
                    try await check(
                        point, point.disk.after(variant, of: items), indexes[index], place)
                    if violations.count > 5 { return }
                }
            }
            let place = CrashCase(workload, point: number, variant: "kill")
            if number % Self.killShare == 0 || CrashCase.isReplay, place.isWanted {
                try await checkKill(point, place)
            }
        }
    }

    /// Kills the process without a power cut. The power then fails while the next process opens the
    /// store, or after it has opened it and may have reported the contents to peers.
    private mutating func checkKill(
        _ point: CrashJournal.Point, _ place: CrashCase
    ) async throws {
        let journal = CrashJournal(indexCutCount: 1)
        guard
            let found = try await open(
                point.disk, point.indexes.first, point.model, journal,
                "\(place), in front of: \(point.next)")
        else { return }
        let points = journal.points
        for (number, again) in points.enumerated() {
            let isEnd = number == points.count - 1
            let items = again.disk.unsyncedItems
            let counts = again.disk.counts(of: items)
            for (way, variant) in [counts.map { $0 - 1 }, counts.map { _ in 0 }].enumerated() {
                let indexes: [IndexCopy?] = again.indexes + [nil]
                for index in isEnd ? indexes : [indexes[(number + way) % indexes.count]] {
                    recoveryCount += 1
                    let second = CrashCase("opening", point: number, variant: variant)
                    _ = try await open(
                        again.disk.after(variant, of: items), index,
                        isEnd ? found : point.model, nil,
                        "\(place), then \(second), in front of: \(again.next)")
                    if violations.count > 5 { return }
                }
            }
        }
    }

    private mutating func check(
        _ point: CrashJournal.Point, _ disk: SimulatedChunkDisk.State, _ index: IndexCopy?,
        _ place: CrashCase
    ) async throws {
        var hasher = Hasher()
        disk.combine(into: &hasher)
        hasher.combine(index)
        hasher.combine(point.model)
        guard seen.insert(hasher.finalize()).inserted else { return }
        imageCount += 1
        let isDeep = imageCount % Self.recoveryShare == 0 || CrashCase.isReplay
        let journal = isDeep ? CrashJournal(indexCutCount: 1) : nil
        guard
            let found = try await open(
                disk, index, point.model, journal, "\(place), in front of: \(point.next)",
                isUndamaged: index != nil)
        else { return }
        guard let journal else { return }
        for (number, again) in journal.points.enumerated() {
            let items = again.disk.unsyncedItems
            let counts = again.disk.counts(of: items)
            for (way, variant) in [counts.map { $0 - 1 }, counts.map { _ in 0 }].enumerated() {
                let indexes: [IndexCopy?] = again.indexes + [nil]
                let left = indexes[(number + way) % indexes.count]
                recoveryCount += 1
                let second = CrashCase("recovery", point: number, variant: variant)
                _ = try await open(
                    again.disk.after(variant, of: items), left, found, nil,
                    "\(place), then \(second), in front of: \(again.next)")
                if violations.count > 5 { return }
            }
        }
    }

    /// - Returns: The contents of the store, or `nil` if they violate `model`.
    private mutating func open(
        _ disk: SimulatedChunkDisk.State, _ index: IndexCopy?, _ model: ChunkModel,
        _ journal: CrashJournal?, _ place: String, isUndamaged: Bool = false
    ) async throws -> ChunkModel? {
        do {
            var store = try CrashingStore(
                SimulatedChunkDisk(disk), index: index, segmentBytes: Self.segmentBytes,
                tombstoneFileBytes: Self.tombstoneFileBytes, journal: journal)
            journal?.end()
            store.model = model
            var faults = try store.check()
            // A power cut must never look like damage.
            if isUndamaged, let damage = store.store.damage { faults.append(damage.reason) }
            await store.store.close()
            if faults.isEmpty { return store.model }
            violations.append("\(place): \(faults.joined(separator: "\n"))")
        } catch {
            violations.append("\(place): \(error)")
        }
        return nil
    }
}
