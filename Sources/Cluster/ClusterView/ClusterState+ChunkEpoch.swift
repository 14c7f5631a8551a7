@_spi(ChunkPartition) import Core

extension ClusterState {
    /// The epoch of the chunk's partition.
    package func epoch(ofChunk chunk: ChunkID) -> Epoch { epoch(of: chunk.partition) }
}
