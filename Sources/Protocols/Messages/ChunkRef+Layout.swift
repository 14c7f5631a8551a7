import Core

extension ProtoChunkRef {
    /// The layout that a bucket's policy asks for; `nil`: copies.
    package func layout(under policy: ErasureProfile?) -> ErasureProfile? {
        policy?.applies(toPlainBytes: Int(bytes)) == true ? policy : nil
    }

    package func needsConversion(to policy: ErasureProfile?) -> Bool {
        ChunkID(bytes: id)?.profile != layout(under: policy)
    }
}
