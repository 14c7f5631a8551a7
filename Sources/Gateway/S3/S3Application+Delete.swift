import ObjectStore
import S3

extension S3Application {
    func deleteObject(_ request: S3Request) async throws -> Reply {
        try request.checkVersion()
        let conditions = WriteConditions(try WriteConditionHeaders(request.headers))
        try await objects.delete(try request.address(), conditions: conditions)
        return Reply(204)
    }

    func deleteObjects(_ request: S3Request) async throws -> Reply {
        let bucket = try request.bucket()
        let document = try DeleteDocument(try await document(of: request))
        let errors = try await delete(document.entries, in: bucket)
        var xml = XMLWriter(capacity: 4096)
        xml.openRoot("DeleteResult")
        for (entry, error) in zip(document.entries, errors) where error != nil || !document.isQuiet
        {
            let name = error == nil ? "Deleted" : "Error"
            xml.open(name)
            xml.element("Key", utf8: entry.key)
            if entry.namesVersion { xml.element("VersionId", "null") }
            if let error = error.map(S3Error.init(answering:)) {
                xml.element("Code", error.code.rawValue)
                xml.element("Message", error.message)
            }
            xml.close(name)
        }
        xml.close("DeleteResult")
        return .xml(200, xml.bytes)
    }

    /// - Returns: For each entry, why it was not deleted, or `nil`.
    /// - Throws: An error that concerns all keys.
    private func delete(
        _ entries: [DeleteDocument.Entry], in bucket: String
    ) async throws -> [ObjectStoreError?] {
        var errors = [ObjectStoreError?](repeating: nil, count: entries.count)
        var plain: [ObjectKey] = []
        var conditional: [(key: ObjectKey, conditions: WriteConditions)] = []
        var positions: [Int] = []
        for (index, entry) in entries.enumerated() {
            do {
                let key = try ObjectKey(entry.key)
                var conditions = WriteConditions(ifMatch: entry.ifMatch)
                conditions.size = entry.size
                if conditions == WriteConditions() {
                    plain.append(key)
                } else {
                    conditional.append((key, conditions))
                    positions.append(index)
                }
            } catch { errors[index] = error }
        }
        for (index, error) in zip(positions, await objects.deleteEach(bucket: bucket, conditional))
        {
            if error == .noSuchBucket { throw ObjectStoreError.noSuchBucket }
            errors[index] = error
        }
        try await objects.deleteMany(bucket: bucket, keys: plain)
        return errors
    }
}
