import Catalogue
import ChunkStore
import Core
import Foundation
import Messages
import ObjectStore
import S3

/// Describes objects by the owner records on this machine's disks.
struct OwnerCandidates {
    /// The data directories of its storage nodes.
    let directories: [String]
    let keys: KeyRing

    /// - Returns: The newest first. A chunk without a readable record is left to `dstnode salvage`.
    func find(_ chunks: [ChunkID]) -> [RepairCandidate] {
        var records: [ChunkID: OwnerRecord] = [:]
        for directory in directories where records.count < chunks.count {
            do {
                let found: [ChunkID: [UInt8]] = try ChunkStore.ownerRecords(
                    of: chunks.filter { records[$0] == nil }, in: directory + "/chunks")
                for (chunk, bytes) in found {
                    records[chunk] = try OwnerRecord(decrypting: bytes, by: keys)
                }
            } catch {
                Terminal.printError(
                    "warning: cannot read the owner records in \(directory): \(error)".printable)
            }
        }
        return Dictionary(grouping: records, by: \.value.write).values
            .compactMap { Self.candidate($0.sorted { $0.value.chunk < $1.value.chunk }) }
            .sorted { $0.head.modifiedMs > $1.head.modifiedMs }
    }

    /// - Parameter chunks: Of one write, in order.
    private static func candidate(_ chunks: [(key: ChunkID, value: OwnerRecord)])
        -> RepairCandidate?
    {
        guard let last = chunks.last?.value else { return nil }
        var head = ProtoObjectHead()
        var body = ProtoBody()
        head.modifiedMs = last.written.milliseconds
        if !last.contentType.isEmpty {
            head.headers = [.with { ($0.name, $0.value) = ("content-type", last.contentType) }]
        }
        if last.wrappedKey.hasCustomerKey { head.customerKey = last.wrappedKey.customerKey }
        if let upload = last.upload {
            body.multipart.upload = upload.data
        } else {
            guard chunks.map(\.value.chunk).elementsEqual(chunks.indices),
                chunks.reduce(0, { $0 + $1.value.chunkBytes }) == last.bodyBytes
            else { return nil }
            // Clients take an ETag with a suffix for no MD5 of the content.
            (head.size, head.etag) = (UInt64(last.bodyBytes), last.write.hex + "-1")
            body.chunked.key = last.wrappedKey
            body.chunked.chunks = chunks.map { chunk, record in
                .with { ($0.id, $0.bytes) = (chunk.data, UInt32(record.chunkBytes)) }
            }
        }
        let name = ObjectName(bucket: last.bucket.rawValue, key: Data(last.key.bytes))
        return RepairCandidate(name, head: head, body: body, from: .ownerRecords)
    }
}
