import Core
import Foundation
import Messages
import ObjectStore

extension ModelCatalogue.State {
    mutating func answer(_ query: ProtoRangeQuery) -> ProtoRangeAnswer {
        queries += 1
        var answer = ProtoRangeAnswer()
        switch isOldRelease ? Self.oldKind(of: query) : query.kind {
        case .getObject(let question):
            return read(question.bucket) { $1 = $0.answer(question) }
        case .listObjects(let question):
            return read(question.bucket) { $1.objects = $0.list(question) }
        case .listVersions(let question):
            return read(question.bucket) { $1.versions = $0.list(question) }
        case .getBucketSettings(let question):
            return read(question.bucket) { $1.settings = $0.settings }
        case .getUpload(let question):
            guard let upload = uploads[question.upload], !upload.isCompleted else {
                answer.failure = .noSuchUpload
                return answer
            }
            answer.upload = upload.upload
        case .listParts(let question):
            guard let upload = uploads[question.upload],
                upload.isCompleted || !question.key.isEmpty
            else {
                answer.failure = .noSuchUpload
                return answer
            }
            let all = upload.parts.values.filter { $0.number > question.afterNumber }
                .sorted { $0.number < $1.number }
            if !upload.isCompleted { answer.parts.upload = upload.upload }
            answer.parts.parts = Array(all.prefix(Int(question.limit)))
            answer.parts.isTruncated = all.count > Int(question.limit)
        case .readParts(let question):
            let all = (uploads[question.upload]?.parts.values.map { $0 } ?? [])
                .filter { $0.offset + $0.size > question.offset }.sorted { $0.number < $1.number }
            // Few at a time, so that tests see several pages.
            answer.parts.parts = Array(all.prefix(min(2, Int(question.limit))))
            answer.parts.isTruncated = all.count > 2
        case .listUploads(let question):
            let all = uploads.values
                .filter { $0.bucket == question.bucket && !$0.isCompleted }.map(\.upload)
                .filter { $0.key.starts(with: question.prefix) }
                .filter { upload in
                    let key = upload.key
                    if question.afterKey.isEmpty { return true }
                    if question.afterUpload.isEmpty || key != question.afterKey {
                        return question.afterKey.lexicographicallyPrecedes(key)
                    }
                    return question.afterUpload.lexicographicallyPrecedes(upload.id)
                }
                .sorted {
                    $0.key == $1.key
                        ? $0.id.lexicographicallyPrecedes($1.id)
                        : $0.key.lexicographicallyPrecedes($1.key)
                }
            answer.uploads.uploads = Array(all.prefix(Int(question.limit)))
            answer.uploads.isTruncated = all.count > Int(question.limit)
            if let last = answer.uploads.uploads.last {
                answer.uploads.nextAfterKey = last.key
                answer.uploads.nextAfterUpload = last.id
            }
        case .checkQuota: break
        // Salvage walks to find converted bodies, and the model converts none.
        case .walk: break
        default: answer.failure = .invalidCommand
        }
        return answer
    }

    private func read(
        _ bucket: UInt64, _ fill: (ModelBucket, inout ProtoRangeAnswer) -> Void
    ) -> ProtoRangeAnswer {
        guard !fenced.contains(bucket) else { return .with { $0.failure = .noSuchBucket } }
        return .with { fill(contents[bucket] ?? ModelBucket(), &$0) }
    }

    /// As release 0.1.0 decodes it.
    private static func oldKind(of query: ProtoRangeQuery) -> ProtoRangeQuery.OneOf_Kind? {
        switch query.kind {
        case .listVersions, .getBucketSettings: return nil
        case .getObject(var question):
            question.clearVersion()
            return .getObject(question)
        default: return query.kind
        }
    }
}
