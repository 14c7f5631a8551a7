import Core
import Messages

/// Limits of conversion, and the checks of its commands that need no state.
enum ConversionLimits {
    /// Beyond this many tasks in a range, a key is covered by the task of its whole bucket.
    static var tasksMax: Int { ProcessOverrides.limit(10_000, tight: 2) }
    static var chunksPerPageMax: Int { ProcessOverrides.limit(16, tight: 2) }
    static let tasksPerResponseMax = 16

    static func violation(by policy: ProtoConversionPolicy) -> String? {
        if policy.revision > Int64.max { return "the revision is out of range" }
        if policy.overrides.count > CatalogueLimits.bucketsMax { return "too many buckets" }
        guard
            zip(policy.overrides, policy.overrides.dropFirst()).allSatisfy({ $0.bucket < $1.bucket }
            )
        else { return "the buckets are not in order" }
        let codes = policy.overrides.map(\.profile) + [policy.profile]
        return codes.allSatisfy { $0 == 0 || ErasureProfile(code: $0) != nil }
            ? nil : "an unknown erasure profile"
    }

    static func violation(by swap: ProtoSwapChunk) -> String? {
        guard swap.lacking.count <= ErasureProfile.widthMax,
            (swap.lacking + [swap.oldChunk, swap.newChunk])
                .allSatisfy({ $0.count == ChunkID.byteCount })
        else { return "too many nodes, or an id that does not have 16 bytes" }
        guard swap.address.upload.isEmpty, VersionID(bytes: swap.address.version) != nil else {
            return "the address is not that of a version"
        }
        return RangeLimits.key(swap.address.key)
    }

    static func violation(by advance: ProtoAdvanceConversion) -> String? {
        if max(advance.row, advance.examinedBytes) > Int64.max { return "a number is out of range" }
        if encode(advance.next).count > 2 * Limits.objectKeyBytesMax {
            return "the cursor is too long"
        }
        if advance.skipped.count > chunksPerPageMax { return "too many keys" }
        return advance.skipped.lazy.compactMap {
            (1...CatalogueLimits.textBytesMax).contains($0.reason.utf8.count)
                ? RangeLimits.key($0.key) : "a reason is empty or too long"
        }.first
    }

    static func violation(by control: ProtoControlConversion) -> String? {
        switch control.change {
        case .isPaused, .release: nil
        case .bytesPerSecond(let rate): rate <= Int64.max ? nil : "the rate is out of range"
        case .lease(let lease):
            lease.gateway.count == NodeID.byteCount ? nil : "an id of a node has 16 bytes"
        case nil: "the change is missing"
        }
    }
}
