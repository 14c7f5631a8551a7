import Core
import Foundation
import Messages
import ObjectStore

extension ModelCatalogue.State {
    mutating func respond(_ query: ProtoRangeQuery) -> ProtoRangeResponse {
        queries += 1
        var response = ProtoRangeResponse()
        switch query.kind {
        case .getObject(let query):
            return read(query.bucket) { $1 = $0.respond(query) }
        case .listObjects(let query):
            return read(query.bucket) { $1.objects = $0.list(query) }
        case .listVersions(let query):
            return read(query.bucket) { $1.versions = $0.list(query) }
        case .getBucketSettings(let query):
            return read(query.bucket) { $1.settings = $0.settings }
        case .getUpload(let query):
            guard let upload = uploads[query.upload], !upload.isCompleted else {
                response.failure = .noSuchUpload
                return response
            }
            response.upload = upload.upload
        case .listParts(let query):
            guard let upload = uploads[query.upload],
                upload.isCompleted || !query.key.isEmpty
            else {
                response.failure = .noSuchUpload
                return response
            }
            let all = upload.parts.values.filter { $0.number > query.afterNumber }
                .sorted { $0.number < $1.number }
            if !upload.isCompleted { response.parts.upload = upload.upload }
            response.parts.parts = Array(all.prefix(Int(query.limit)))
            response.parts.isTruncated = all.count > Int(query.limit)
        case .readParts(let query):
            let all = (uploads[query.upload]?.parts.values.map { $0 } ?? [])
                .filter { $0.offset + $0.size > query.offset }.sorted { $0.number < $1.number }
            // Few at a time, so that tests see several pages.
            response.parts.parts = Array(all.prefix(min(2, Int(query.limit))))
            response.parts.isTruncated = all.count > 2
        case .listUploads(let query):
            let all = uploads.values
                .filter { $0.bucket == query.bucket && !$0.isCompleted }.map(\.upload)
                .filter { $0.key.starts(with: query.prefix) }
                .filter { upload in
                    let key = upload.key
                    if query.afterKey.isEmpty { return true }
                    if query.afterUpload.isEmpty || key != query.afterKey {
                        return query.afterKey.lexicographicallyPrecedes(key)
                    }
                    return query.afterUpload.lexicographicallyPrecedes(upload.id)
                }
                .sorted {
                    $0.key == $1.key
                        ? $0.id.lexicographicallyPrecedes($1.id)
                        : $0.key.lexicographicallyPrecedes($1.key)
                }
            response.uploads.uploads = Array(all.prefix(Int(query.limit)))
            response.uploads.isTruncated = all.count > Int(query.limit)
            if let last = response.uploads.uploads.last {
                response.uploads.nextAfterKey = last.key
                response.uploads.nextAfterUpload = last.id
            }
        case .checkQuota: break
        // Salvage walks to find converted bodies, and the model converts none.
        case .walk: break
        default: response.failure = .invalidCommand
        }
        return response
    }

    private func read(
        _ bucket: UInt64, _ fill: (ModelBucket, inout ProtoRangeResponse) -> Void
    ) -> ProtoRangeResponse {
        guard !fenced.contains(bucket) else { return .with { $0.failure = .noSuchBucket } }
        return .with { fill(contents[bucket] ?? ModelBucket(), &$0) }
    }
}
