import CCore

/// A running xxHash with seed 0. Not cryptographic.
package struct XXHash: ~Copyable, Sendable {
    package enum Variant: Sendable {
        case xxh64, xxh3, xxh128
    }

    // Owned by this value alone.
    private nonisolated(unsafe) let state: OpaquePointer

    package init(_ variant: Variant) {
        let native: dst_xxhash_variant =
            switch variant {
            case .xxh64: DST_XXH64
            case .xxh3: DST_XXH3_64
            case .xxh128: DST_XXH3_128
            }
        guard let state = dst_xxhash_new(native) else { preconditionFailure("out of memory") }
        self.state = state
    }

    deinit { dst_xxhash_free(state) }

    package mutating func update(_ bytes: UnsafeRawBufferPointer) {
        dst_xxhash_update(state, bytes.baseAddress, bytes.count)
    }

    /// The hash of the bytes so far, big-endian.
    package func digest() -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: 16)
        let count = dst_xxhash_digest(state, &bytes)
        return Array(bytes.prefix(count))
    }
}
