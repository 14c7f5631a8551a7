import NIOCore

extension ReedSolomon {
    /// Appends `count` bytes to each output; see ``compute(from:into:)``.
    package func append(count: Int, from inputs: [ByteBuffer], to outputs: inout [ByteBuffer]) {
        // The arrays keep the storage alive and in place while the pointers are used.
        let sources = inputs.map { $0.withUnsafeReadableBytes { $0 } }
        let targets = outputs.indices.map { index in
            outputs[index].reserveCapacity(minimumWritableBytes: count)
            return outputs[index].withUnsafeMutableWritableBytes {
                UnsafeMutableRawBufferPointer(rebasing: $0[..<count])
            }
        }
        withExtendedLifetime(inputs) { compute(from: sources, into: targets) }
        for index in outputs.indices { outputs[index].moveWriterIndex(forwardBy: count) }
    }

    /// - Returns: `count` bytes of each target.
    package func computed(count: Int, from inputs: [ByteBuffer]) -> [ByteBuffer] {
        var outputs = targets.map { _ in ByteBufferAllocator().buffer(capacity: count) }
        append(count: count, from: inputs, to: &outputs)
        return outputs
    }
}
