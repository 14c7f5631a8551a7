import Core

extension ProtoChunkRef {
    /// The layout that a bucket's policy asks for; `nil`: copies.
    package func layout(under policy: ErasureProfile?, codesSmallChunks: Bool) -> ErasureProfile? {
        policy?.applies(toPlainBytes: Int(bytes), codesSmallChunks: codesSmallChunks) == true
            ? policy : nil
    }

    package func needsConversion(to policy: ErasureProfile?, codesSmallChunks: Bool) -> Bool {
        ChunkID(bytes: id)?.profile != layout(under: policy, codesSmallChunks: codesSmallChunks)
    }
}
