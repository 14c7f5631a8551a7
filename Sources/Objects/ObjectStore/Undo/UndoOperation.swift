import Core
import Foundation
import Messages

/// A restore or a rewind of one bucket. It keeps no state: each page is planned from the catalogue
/// as it then is, so a page can be repeated after any failure, and on any gateway.
package struct UndoOperation: Sendable {
    package struct Change: Sendable {
        package let step: ProtoUndoStep
        /// Why the key could not be changed; `nil` if it was, or would be.
        package var failure: String?
    }

    package struct Page: Sendable {
        package var changes: [Change] = []
        /// The key at which the next page begins; `nil` after the last.
        package var next: Data?
    }

    /// The history of a rewind does not reach back to its instant.
    package struct Incomplete: Error {
        package let history: ProtoHistory
    }

    /// How often a page is planned again, because clients have changed its keys meanwhile.
    private static let attemptsMax: Int = 4
    private static let copiesAtOnce: Int = 16

    private let objects: ObjectService
    private let query: ProtoPlanUndo
    private let destination: BucketInfo?
    private let acceptsIncomplete: Bool

    /// - Parameters:
    ///   - query: With `exports` if the destination is another bucket.
    ///   - destination: `nil` for one that does not exist yet, which allows only ``plan(from:)``.
    package init(
        _ objects: ObjectService, _ query: ProtoPlanUndo, into destination: BucketInfo?,
        acceptsIncomplete: Bool = false
    ) {
        self.objects = objects
        self.query = query
        self.destination = destination
        self.acceptsIncomplete = acceptsIncomplete
    }

    /// What ``run(from:)`` would do.
    package func plan(from key: Data) async throws -> Page {
        let (steps, next) = try await steps(from: key, keys: query.keys, omitsBodies: true)
        return Page(changes: steps.map(Self.planned), next: next)
    }

    package func run(from key: Data) async throws -> Page {
        guard let destination else { throw ObjectStoreError.noSuchBucket }
        var (pending, next) = try await steps(from: key, keys: query.keys, omitsBodies: false)
        var changes: [Change] = []
        for _ in 0..<Self.attemptsMax where !pending.isEmpty {
            var changedKeys: [Data] = []
            for (step, error) in try await perform(pending, in: destination) {
                if error == .versionChanged {
                    changedKeys.append(step.key)
                } else {
                    changes.append(
                        error.map { Change(step: step, failure: Self.reason($0)) }
                            ?? Self.planned(step))
                }
            }
            pending = try await steps(of: changedKeys.sorted { $0.lexicographicallyPrecedes($1) })
        }
        changes += pending.map { Change(step: $0, failure: "clients keep changing it") }
        changes.sort { $0.step.key.lexicographicallyPrecedes($1.step.key) }
        return Page(changes: changes, next: next)
    }

    private static func planned(_ step: ProtoUndoStep) -> Change {
        Change(
            step: step, failure: step.action == .unavailable ? "fsck has not found its bytes" : nil)
    }

    private static func reason(_ error: ObjectStoreError) -> String {
        switch error {
        case .objectLocked: "object lock protects the current version"
        case .quotaExceeded: "the bucket's quota would be exceeded"
        case .accountQuotaExceeded: "the account's quota would be exceeded"
        case .damaged(let detail): "it cannot be read: \(detail)"
        default: "\(error)"
        }
    }

    // MARK: Planning

    private func steps(of keys: [Data]) async throws -> [ProtoUndoStep] {
        var all: [ProtoUndoStep] = []
        var next: Data? = keys.first
        while let key = next {
            let page = try await steps(from: key, keys: keys, omitsBodies: false)
            (all, next) = (all + page.steps, page.next)
        }
        return all
    }

    private func steps(from key: Data, keys: [Data], omitsBodies: Bool) async throws -> (
        steps: [ProtoUndoStep], next: Data?
    ) {
        var query: ProtoPlanUndo = query
        (query.from, query.keys, query.omitsBodies) = (key, keys, omitsBodies)
        let wanted: ProtoUndoPlan = try await plan(query)
        if query.isRewind, !acceptsIncomplete, query.timeUs < wanted.history.completeUs {
            throw Incomplete(history: wanted.history)
        }
        guard query.exports else { return (wanted.steps, wanted.hasNext ? wanted.next : nil) }
        // A rewind to the end of time lists the objects that the destination has.
        var present = ProtoUndoPlan()
        if let destination {
            (query.bucket, query.timeUs) = (destination.id.rawValue, .max)
            (query.isRewind, query.omitsBodies) = (true, true)
            present = try await plan(query)
        }
        return Self.difference(from: present, to: wanted, isRewind: self.query.isRewind)
    }

    private func plan(_ query: ProtoPlanUndo) async throws -> ProtoUndoPlan {
        try await objects.checkedQuery(.planUndo(query), bucket: BucketID(rawValue: query.bucket))
            .undoPlan
    }

    /// The steps that give another bucket the wanted objects, as far as both pages reach.
    static func difference(from present: ProtoUndoPlan, to wanted: ProtoUndoPlan, isRewind: Bool)
        -> (steps: [ProtoUndoStep], next: Data?)
    {
        let end: Data? = [present, wanted].filter(\.hasNext).map(\.next).min {
            $0.lexicographicallyPrecedes($1)
        }
        func isInPage(_ step: ProtoUndoStep) -> Bool {
            end.map(step.key.lexicographicallyPrecedes) ?? true
        }
        var others: [Data: ProtoUndoStep] = Dictionary(present.steps.map { ($0.key, $0) }) { $1 }
        var steps: [ProtoUndoStep] = []
        for var step in wanted.steps.filter(isInPage) {
            let other: ProtoUndoStep? = others.removeValue(forKey: step.key)
            if let other {
                let isSame: Bool =
                    step.head.describesSameObject(as: other.head)
                    && step.head.modifiedMs == other.head.modifiedMs
                guard isRewind, !isSame else { continue }
            }
            step.expected = other?.expected ?? .with { $0.isAbsent = true }
            steps.append(step)
        }
        for other in present.steps where isRewind && isInPage(other) && others[other.key] != nil {
            steps.append(
                .with { ($0.action, $0.key, $0.expected) = (.remove, other.key, other.expected) })
        }
        return (steps, end)
    }

    // MARK: Changing

    private typealias Outcome = (step: ProtoUndoStep, error: ObjectStoreError?)

    /// Deletes come first, so that the quota has room for the rest.
    private func perform(_ steps: [ProtoUndoStep], in bucket: BucketInfo) async throws -> [Outcome]
    {
        func all(_ actions: ProtoUndoStep.Action...) -> [ProtoUndoStep] {
            steps.filter { actions.contains($0.action) }
        }
        var outcomes: [Outcome] = all(.unavailable, .undecided).map { ($0, nil) }
        outcomes += try await apply(all(.remove, .unhide, .edit), in: bucket)
        outcomes += try await move(all(.move), in: bucket)
        outcomes += try await copy(all(.copy), into: bucket)
        guard outcomes.count == steps.count else {
            throw ObjectStoreError.damaged("the plan of an undo has an unknown step")
        }
        return outcomes
    }

    private func apply(_ steps: [ProtoUndoStep], in bucket: BucketInfo) async throws -> [Outcome] {
        guard !steps.isEmpty else { return [] }
        var outcomes: [Outcome] = []
        // Steps that were planned again may come from several pages.
        var rest: ArraySlice<ProtoUndoStep> = steps[...]
        while !rest.isEmpty {
            var bytes: Int = 0
            let batch: [ProtoUndoStep] = Array(
                try rest.prefix(ObjectStoreLimits.pageEntriesMax).prefix {
                    guard bytes < ObjectStoreLimits.undoCommandBytes else { return false }
                    bytes += try $0.serializedData().count
                    return true
                })
            rest = rest.dropFirst(batch.count)
            let command = ProtoApplyUndo.with {
                ($0.bucket, $0.steps) = (bucket.id.rawValue, batch)
            }
            let result = try await objects.commit(.applyUndo(command), bucket: bucket.id)
            outcomes += zip(batch, result.outcomes).map {
                ($0, ObjectStoreError($1.failure, detail: ""))
            }
        }
        return outcomes
    }

    /// The catalogue enforces the bucket's quota, and the gateway that of the account.
    private func move(_ steps: [ProtoUndoStep], in bucket: BucketInfo) async throws -> [Outcome] {
        guard !steps.isEmpty else { return [] }
        let bytes: Int = steps.reduce(0) { $0 + Int(clamping: $1.head.size) }
        if let outcomes = try await objects.ifAccountHasSpace(
            forBytes: bytes, in: bucket, { try await apply(steps, in: bucket) })
        {
            return outcomes
        }
        // One by one, each step counts only by how much it grows the bucket.
        var outcomes: [Outcome] = []
        for step in steps {
            let command = ProtoApplyUndo.with {
                ($0.bucket, $0.steps) = (bucket.id.rawValue, [step])
            }
            outcomes.append(
                try await outcome(of: step) {
                    let result = try await objects.commitWithinQuota(
                        .applyUndo(command), in: bucket, conditions: WriteConditions())
                    let failure: ProtoCatalogueFailure = result.outcomes.first?.failure ?? .none
                    if let error = ObjectStoreError(failure, detail: "") { throw error }
                })
        }
        return outcomes
    }

    private func copy(_ steps: [ProtoUndoStep], into bucket: BucketInfo) async throws -> [Outcome] {
        let copy = UndoCopy(
            objects: objects, source: BucketID(rawValue: query.bucket), into: bucket)
        return try await withThrowingTaskGroup(of: Outcome.self) { group in
            var outcomes: [Outcome] = []
            for (index, step) in steps.enumerated() {
                if index >= Self.copiesAtOnce, let done = try await group.next() {
                    outcomes.append(done)
                }
                group.addTask { try await outcome(of: step) { try await copy.run(step) } }
            }
            for try await done in group { outcomes.append(done) }
            return outcomes
        }
    }

    /// - Throws: An error that does not concern this key alone, after which the page is repeated.
    private func outcome(of step: ProtoUndoStep, _ body: () async throws -> Void) async throws
        -> Outcome
    {
        do {
            try await body()
            return (step, nil)
        } catch let error as ObjectStoreError {
            switch error {
            case .versionChanged, .objectLocked, .quotaExceeded, .accountQuotaExceeded, .damaged:
                return (step, error)
            case .noSuchUpload: return (step, .versionChanged)
            default: throw error
            }
        }
    }
}
