import Core
import Messages
import ObjectStore

/// Copies and verifies a version that has parts, or is too large for one body.
struct MultipartCopy: Sendable {
    private let copy: VersionCopy
    private let object: SourceObject
    /// The source's parts, or guesses at them. Empty if it has none.
    private let candidates: [[SourcePart]]
    private let isGuess: Bool

    private var context: ImportContext { copy.context }
    private var hasPartsETag: Bool { PartLayout.count(inETag: object.head.etag) != nil }

    init(_ copy: VersionCopy) async throws {
        let context = copy.context
        let object = try await context.retrying { try await copy.describe() }
        let parts = try await context.retrying {
            try await context.source.parts(of: copy.key, object)
        }
        let count = PartLayout.count(inETag: object.head.etag) ?? Int(object.head.partCount)
        self.copy = copy
        self.object = object
        isGuess = count > 0 && (parts.count != count || !PartLayout.isValid(parts, size: copy.size))
        if !(1...Limits.partCountMax).contains(count) {
            candidates = []
        } else {
            candidates = isGuess ? PartLayout.guesses(size: copy.size, count: count) : [parts]
        }
    }

    func run() async throws {
        guard let better = try await store(candidates) else { return }
        _ = try await store([better])
    }

    /// Stores the object in the first of the layouts. After an outage or a cancellation the upload
    /// stays, for the next attempt.
    ///
    /// - Returns: Another of them, with nothing stored, if that one matches the object's digests.
    private func store(_ layouts: [[SourcePart]]) async throws -> [SourcePart]? {
        let limit = context.partBytesMax
        let shown = layouts.first.flatMap { $0.allSatisfy { $0.size <= limit } ? $0 : nil }
        let layout = shown ?? PartLayout.internalParts(size: copy.size, partBytesMax: limit)
        let upload = try await context.retrying {
            try await ImportUpload.open(copy, object, layout: layout)
        }
        do {
            let parts = try await upload.fill()
            try await verifyWhole(upload, parts)
            if let match = try await match(among: layouts, upload, parts), match != layouts.first {
                try await upload.abort()
                return match
            }
            try await context.retrying {
                try await upload.complete(
                    parts, checksum: checksum(given: parts), hidesParts: shown == nil)
            }
            return nil
        } catch {
            // If only its sequence was taken, the next plan uses the parts.
            if let fault = ImportFault.of(error), !Task.isCancelled {
                let isWanted = (try? await copy.requireWanted()) != nil
                if fault != .overtaken || !isWanted { try await upload.abort() }
            }
            throw error
        }
    }

    /// Garage does not report a checksum's type, so one that seems composite may cover the whole.
    private func checksum(given parts: [PartInfo]) -> ObjectChecksum? {
        let declared = ObjectChecksum(object.head.checksum)
        let whole = Self.combinedCRC(parts)
        return declared?.value == whole?.value ? whole : declared
    }

    private static func combinedCRC(_ parts: [PartInfo]) -> ObjectChecksum? {
        guard let algorithm = parts.first?.checksum?.algorithm else { return nil }
        return .ofParts(parts.map { ($0.checksum?.value ?? [], $0.size) }, algorithm, .fullObject)
    }

    /// Checks the digests that do not depend on part boundaries.
    private func verifyWhole(_ upload: ImportUpload, _ parts: [PartInfo]) async throws {
        let md5 = hasPartsETag ? nil : object.etagDigest
        let expected = checksum(given: parts).flatMap { $0.isComposite ? nil : $0 }
        var actual = Self.combinedCRC(parts)
        if md5 != nil || (expected != nil && actual == nil) {
            let whole = try await context.retrying { try await upload.digests(of: [copy.size])[0] }
            if let md5, md5 != whole.md5 { throw ImportFault.mismatch("ETag") }
            actual = whole.checksum
        }
        if let expected, expected != actual {
            throw ImportFault.mismatch("\(expected.algorithm.rawValue) checksum")
        }
    }

    /// - Returns: The layout that gives the multipart ETag and the composite checksum. `nil` if no
    ///   guess does, which does not show damage.
    private func match(
        among layouts: [[SourcePart]], _ upload: ImportUpload, _ parts: [PartInfo]
    ) async throws -> [SourcePart]? {
        let md5 = hasPartsETag ? object.etagDigest : nil
        let composite = checksum(given: parts).flatMap { $0.isComposite ? $0 : nil }
        guard md5 != nil || composite != nil else { return layouts.first }
        for layout in layouts {
            var digests = parts.map { (md5: Hex.decode($0.etag) ?? [], checksum: $0.checksum) }
            // With SSE-KMS, the ETags of our parts are not MD5s.
            if layout != upload.layout || (md5 != nil && object.kmsKey != nil) {
                digests = try await context.retrying {
                    try await upload.digests(of: layout.map(\.size)).map { ($0.md5, $0.checksum) }
                }
            }
            let values = digests.map { (value: $0.checksum?.value ?? [], size: 0) }
            let different: String
            if let md5, md5 != Digest.of(digests.flatMap(\.md5), .md5) {
                different = "ETag"
            } else if let composite,
                composite != ObjectChecksum.ofParts(values, composite.algorithm, .composite)
            {
                different = "\(composite.algorithm.rawValue) checksum"
            } else {
                return layout
            }
            guard isGuess else { throw ImportFault.mismatch(different) }
        }
        return nil
    }
}
