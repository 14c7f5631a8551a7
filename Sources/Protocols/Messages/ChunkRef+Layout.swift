import Core

extension ProtoChunkRef {
    /// The layout that a bucket's policy asks for; `nil`: copies.
    package func layout(under policy: ErasureProfile?) -> ErasureProfile? {
        policy?.applies(toPlainBytes: Int(bytes)) == true ? policy : nil
    }

    /// - Parameter codesSmallChunks: `false` for a range below feature version 5.
    package func needsConversion(to policy: ErasureProfile?, codesSmallChunks: Bool) -> Bool {
        let staysCopied = !codesSmallChunks && StripeLayout.smallChunkBytes.contains(Int(bytes))
        return ChunkID(bytes: id)?.profile != (staysCopied ? nil : layout(under: policy))
    }
}
