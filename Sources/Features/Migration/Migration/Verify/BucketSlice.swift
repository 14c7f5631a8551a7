import Core
import Foundation
import ObjectStore
import S3

/// Where the next slice of a bucket begins.
struct SliceCursor: Codable, Equatable, Sendable {
    /// The last key that is complete.
    var after = Data()
    /// The next step. If that version is gone or replaced, its key starts again.
    var key = Data()
    var id = Data()
    var etag: String?
    var offset = 0
    /// What a survey's first slice has learnt from the bucket's settings.
    var readsACLs = false
    var allowsAnonymous: Bool?
    /// Of a verification: the source's versions so far, and then the place in its plain listing.
    var sourceVersions: UInt64?
    var plain: PlainListing.Position?

    init() {}

    init(plain: PlainListing.Position) { self.plain = plain }

    init(_ text: String?) throws(S3Error) {
        guard let text else { return }
        guard let data = Data(base64Encoded: text),
            let cursor = try? JSONDecoder().decode(Self.self, from: data), cursor.offset >= 0
        else { throw S3Error(.invalidRequest, "The cursor must be `next` of the previous page.") }
        self = cursor
    }

    func text() throws -> String { try JSONEncoder().encode(self).base64EncodedString() }
}

/// Works through as much of a bucket as fits into one admin request. A step is a version, or a
/// range of a large one.
struct BucketSlice: Sendable {
    private static let stepTimeout = Duration.seconds(40)
    private static let retryPause = Duration.milliseconds(200)

    let clocks: any Clocks
    var concurrency = 16
    var stepsMax = 2_000
    var stepBytes = 8 << 20
    /// No step begins after this time.
    var milliseconds: UInt64 = 5_000

    /// - Parameter length: The bytes to go through. Each version gets at least one step.
    /// - Returns: The outcomes in listing order, and no cursor at the end of the bucket.
    func run<Outcome: Sendable>(
        from start: SliceCursor, keys: () async throws -> KeyHistory?,
        length: (VersionPair) -> Int = { _ in 0 },
        step: @escaping @Sendable (VersionPair, Range<Int>) async throws -> Outcome
    ) async throws -> (outcomes: [Outcome], next: SliceCursor?) {
        try await withThrowingTaskGroup(of: (Int, Outcome).self) { group in
            var history = try await keys()
            let deadline = clocks.monotonic.milliseconds + milliseconds
            var done: [(Int, Outcome)] = []
            var cursor = start
            var count = 0
            walk: while let current = history {
                let pairs = VersionPair.all(of: current)
                let resumed =
                    current.key.elementsEqual(start.key)
                    ? pairs.firstIndex { $0.id == start.id && $0.source?.etag == start.etag } : nil
                for index in (resumed ?? 0)..<pairs.count {
                    let pair = pairs[index]
                    let size = length(pairs[index])
                    let first = index == resumed ? start.offset : 0
                    for offset in stride(from: first, to: max(1, size), by: stepBytes) {
                        if count >= concurrency, let one = try await group.next() {
                            done.append(one)
                        }
                        if count >= stepsMax
                            || count > 0 && clocks.monotonic.milliseconds >= deadline
                        {
                            (cursor.key, cursor.id) = (Data(pair.key), pair.id)
                            (cursor.etag, cursor.offset) = (pair.source?.etag, offset)
                            break walk
                        }
                        let range = offset..<min(size, offset + stepBytes)
                        group.addTask { [count] in (count, try await step(pair, range)) }
                        count += 1
                    }
                }
                cursor.after = Data(current.key)
                history = try await keys()
            }
            for try await one in group { done.append(one) }
            return (done.sorted { $0.0 < $1.0 }.map(\.1), history == nil ? nil : cursor)
        }
    }

    /// Runs the requests of a step, again after a transient error, and within a time limit.
    func attempt<Value: Sendable>(
        _ body: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        try await withThrowingTaskGroup(of: Value?.self) { group in
            group.addTask {
                do {
                    return try await body()
                } catch SourceError.unavailable, ObjectStoreError.slowDown {
                    try await clocks.sleep(for: Self.retryPause)
                    return try await body()
                }
            }
            group.addTask {
                try await clocks.sleep(for: Self.stepTimeout)
                return nil
            }
            defer { group.cancelAll() }
            guard case let value?? = try await group.next() else {
                throw SourceError.unavailable(
                    "reading it took over \(Self.stepTimeout.components.seconds) s")
            }
            return value
        }
    }

    /// Why one version cannot be read.
    ///
    /// - Throws: The error, if it concerns the whole source.
    static func reason(for error: any Error, at source: any ObjectSource) async throws -> String {
        try Task.checkCancellation()
        switch error {
        case SourceError.unreadable(let text): return text
        case SourceError.notFound, SourceError.deleteMarker, SourceError.changed:
            return "the source no longer has it as listed"
        case SourceError.unavailable(let text):
            // A damaged object looks like an outage, but leaves the listing intact.
            var probe = SourceListRequest()
            probe.limit = 2
            _ = try await source.list(probe)
            return text
        case ObjectStoreError.damaged(let text): return "it cannot be read here: \(text)"
        case ObjectStoreError.slowDown(let cause): return "it cannot be read here: \(cause)"
        case ObjectStoreError.kms(let error): return "it cannot be read here: \(error.message)"
        case let error as ObjectStoreError: return "it cannot be read here: \(error)"
        default: throw error
        }
    }
}
