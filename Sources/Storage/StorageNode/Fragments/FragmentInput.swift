import ChunkStore
import Core
import Messages
import NIOCore
import Wire

/// Reads one source fragment of a ``FragmentTransfer`` sequentially, from another node or from the
/// local store. It checks that the fragment has the expected slot (position in the erasure-coded
/// chunk) and length.
struct FragmentInput: Sendable {
    /// The source is unusable. `holding` is what its node turned out to have.
    struct Failure: Error {
        let node: NodeID
        let holding: FragmentSurvey.Holding
    }

    private enum Origin {
        case remote(ClientStream)
        case local(ChunkReader, ChunkStore)
    }

    let source: FragmentSurvey.Source
    /// The response header, which describes the fragment.
    let head: ProtoReadChunkReply
    let layout: StripeLayout
    private let origin: Origin
    /// Bytes received beyond the last read: less than one frame.
    private var rest = ByteBuffer()

    /// - Parameter stream: The `chunk.read` call; `nil` to read the fragment in `store`.
    init(
        _ chunk: ChunkID, from source: FragmentSurvey.Source, stream: ClientStream?,
        store: ChunkStore
    ) async throws(Failure) {
        self.source = source
        do {
            if let stream {
                head = try await stream.reply(as: ProtoReadChunkReply.self)
                origin = .remote(stream)
            } else {
                let reader = try await store.openForRepair(chunk)
                head = ChunkSender.head(reader, isWhole: true)
                origin = .local(reader, store)
            }
        } catch {
            throw Failure(source.node, error)
        }
        guard head.status == .done else { throw Failure(source.node, head.status) }
        let info = FragmentInfo(head.fragment)
        guard let layout = chunk.profile.flatMap({ StripeLayout($0, chunkBytes: info.chunkBytes) }),
            info.slot == source.slot, layout.fragmentBytes(of: info.slot) == head.chunkBytes,
            head.owner.count <= Limits.ownerRecordBytesMax
        else { throw Failure(source.node, .corrupt) }
        self.layout = layout
    }

    /// Returns this fragment's blocks of the given stripes. A stripe has at most one in each
    /// fragment.
    ///
    /// - Parameter stripes: Must directly follow the stripes of the previous read.
    mutating func read(_ stripes: Range<Int>) async throws(Failure) -> ByteBuffer {
        let count = layout.bytes(of: source.slot, in: stripes)
        var bytes = ByteBufferAllocator().buffer(capacity: count)
        do {
            switch origin {
            case .local(let reader, let store):
                let blocks = stripes.clamped(to: 0..<reader.blockCount)
                if count > 0 { bytes = try await store.readForRepair(blocks, reader) }
            case .remote(let stream):
                while bytes.readableBytes < count {
                    if rest.readableBytes == 0 {
                        guard let next = try await stream.next() else { break }
                        rest = next
                    }
                    let length = min(rest.readableBytes, count - bytes.readableBytes)
                    bytes.writeImmutableBuffer(rest.readSlice(length: length) ?? ByteBuffer())
                }
            }
        } catch {
            throw Failure(source.node, error)
        }
        guard bytes.readableBytes == count else { throw Failure(source.node, .corrupt) }
        return bytes
    }
}

extension FragmentInput.Failure {
    init(_ node: NodeID, _ status: ProtoChunkStatus) {
        self.node = node
        switch status {
        case .deleted: holding = .tombstone
        case .notFound: holding = .absent
        case .corrupt, .invalid: holding = .corrupt
        // `unreachable` makes the caller retry later. That also suits a node whose slot has changed
        // since it was probed.
        default: holding = .unreachable
        }
    }

    init(_ node: NodeID, _ error: any Error) {
        if let error = error as? ChunkStoreError {
            self.init(node, ChunkStatus(error).status)
        } else {
            self.init(
                node: node, holding: ChunkTransfer.isSourceCorrupt(error) ? .corrupt : .unreachable)
        }
    }
}
