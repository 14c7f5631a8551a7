import Core
import ObjectStore

/// Throttles a pass and records its progress. An error that it throws ends the pass.
package protocol PassObserver: Sendable {
    /// Waits until so many bytes may be downloaded; other work charges 0. Copies in flight hold
    /// memory and connections, so a pause should end the pass and later resume it from its cursor.
    func charge(bytes: Int) async throws

    /// What has just been done, including work beyond the cursor.
    func count(_ counts: PassCounts)

    /// Called before the cursor passes the key.
    func failed(_ failure: ObjectFailure) async throws

    /// All keys up to `cursor` are done. Calls come in order, up to one for each key.
    ///
    /// - Parameter counts: Of those keys, since this run began.
    func reached(cursor: [UInt8], counts: PassCounts) async throws
}

/// A version that could not be brought up to date.
package struct ObjectFailure: Equatable, Sendable {
    package let key: [UInt8]
    /// `nil` if it concerns the whole key.
    package let version: VersionID?
    package let reason: String

    package init(key: [UInt8], version: VersionID?, reason: String) {
        (self.key, self.version, self.reason) = (key, version, reason)
    }
}

/// Delete markers count as versions.
package struct PassCounts: Equatable, Sendable {
    /// What the source lists for the keys that are done.
    package var versions = 0
    package var bytes = 0
    package var copiedVersions = 0
    package var copiedBytes = 0
    /// Those of the copied versions that the source had overwritten.
    package var recopiedVersions = 0
    /// Their metadata, or their place in the history, changed.
    package var updatedVersions = 0
    package var removedVersions = 0
    /// A client has deleted, replaced or edited them here.
    package var skippedVersions = 0
    package var failedVersions = 0

    package init() {}

    init(listed history: KeyHistory) {
        versions = history.source.count
        for listed in history.source {
            bytes += min(Int(clamping: listed.size), Limits.objectBytesMax)
            if history.overridden.contains(listed.version) { skippedVersions += 1 }
        }
    }

    init(_ outcome: ImportOutcome) {
        switch outcome {
        case .unchanged: break
        case .copied(let bytes, let replacesCopy):
            (copiedVersions, copiedBytes) = (1, bytes)
            recopiedVersions = replacesCopy ? 1 : 0
        case .updated: updatedVersions = 1
        case .removed: removedVersions = 1
        case .failed: failedVersions = 1
        }
    }

    package static func += (sum: inout Self, other: Self) {
        sum.versions += other.versions
        // The source may list any sizes.
        sum.bytes += min(other.bytes, .max - sum.bytes)
        sum.copiedVersions += other.copiedVersions
        sum.copiedBytes += other.copiedBytes
        sum.recopiedVersions += other.recopiedVersions
        sum.updatedVersions += other.updatedVersions
        sum.removedVersions += other.removedVersions
        sum.skippedVersions += other.skippedVersions
        sum.failedVersions += other.failedVersions
    }

    package static func + (left: Self, right: Self) -> Self {
        var sum = left
        sum += right
        return sum
    }
}
