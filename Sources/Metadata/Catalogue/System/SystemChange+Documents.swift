import Core
import Foundation
import Messages
import SQLite

/// Documents: the policies and other settings of buckets, and the policies of access keys. Their
/// content is opaque here.
extension SystemChange {
    /// Whether the tables of users and documents exist.
    var hasDocuments: Bool { writer.featureVersion >= FeatureVersion.recovery }

    var documentsFull: [UInt8] {
        result(
            .tooMany, CatalogueDetail.documentsFull,
            isDocumentsFull: writer.featureVersion >= FeatureVersion.typedCauses)
    }

    func hasSpace(forDocumentBytes added: Int) -> Bool {
        added <= 0
            || Int(writer.registers[.documentBytes]) + added <= CatalogueLimits.allDocumentBytesMax
    }

    func changeDocuments(_ command: ProtoChangeBucketDocuments) throws(SQLiteError) -> [UInt8] {
        guard var bucket = try StoredBuckets.read(id: command.bucket, on: connection) else {
            return result(.noSuchBucket)
        }
        if command.hasIfRevision, command.ifRevision != bucket.documentsRevision {
            return result(.preconditionFailed, "the bucket's documents have changed")
        }
        let subject = DocumentSubject.bucket(bucket.id)
        let kinds = command.put.map(\.kind) + command.delete
        let stored = try StoredDocuments.read(subject, on: connection)
        let replaced = stored.filter { kinds.contains($0.kind) }
        guard hasSpace(forDocumentBytes: command.put.contentBytes - replaced.contentBytes) else {
            return documentsFull
        }
        for document in replaced { try delete(document, of: subject) }
        for document in command.put { try put(document.content, as: document.kind, of: subject) }
        let revision = nextRevision()
        bucket.documentsRevision = UInt64(revision)
        bucket.isConfigured = !command.put.isEmpty || stored.count > replaced.count
        if kinds.contains(.lifecycle) { bucket.hasLifecycle_p = command.put.hasLifecycle }
        if kinds.contains(.ownershipControls) { bucket.omitsDefaultOwnership = true }
        if kinds.contains(.publicAccessBlock) { bucket.omitsDefaultBlock = true }
        if command.allowsForeignVersions, writer.featureVersion >= FeatureVersion.interoperability {
            bucket.allowsForeignVersions = true
        }
        try write(bucket, revision: revision)
        return result(.none, bucket: bucket)
    }

    /// The subject must have no document of this kind.
    func put(
        _ content: Data, as kind: ProtoDocumentKind, of subject: DocumentSubject
    ) throws(SQLiteError) {
        try connection.statement(
            "INSERT INTO documents (subject, kind, content) VALUES (?1, ?2, ?3)"
        ).bind(1, subject.column).bind(2, kind.rawValue).bind(3, content).run()
        writer.registers[.documentBytes] += Int64(content.count)
    }

    func deleteDocuments(of subject: DocumentSubject) throws(SQLiteError) {
        guard hasDocuments else { return }
        for document in try StoredDocuments.read(subject, on: connection) {
            try delete(document, of: subject)
        }
    }

    private func delete(_ document: ProtoDocument, of subject: DocumentSubject) throws(SQLiteError)
    {
        try connection.statement("DELETE FROM documents WHERE subject = ?1 AND kind = ?2")
            .bind(1, subject.column).bind(2, document.kind.rawValue).run()
        writer.registers[.documentBytes] -= Int64(document.content.count)
    }
}

/// What a document belongs to, and is deleted with.
enum DocumentSubject {
    case bucket(UInt64)
    case accessKey(String)

    var column: [UInt8] {
        switch self {
        case .bucket(let id): [1] + id.bigEndianBytes
        case .accessKey(let id): [2] + Array(id.utf8)
        }
    }
}

enum StoredDocuments {
    /// Only from ``FeatureVersion/recovery`` on, which creates the table.
    static func read(
        _ subject: DocumentSubject, on connection: SQLiteConnection
    ) throws(SQLiteError) -> [ProtoDocument] {
        let rows = try connection.statement(
            "SELECT kind, content FROM documents WHERE subject = ?1 ORDER BY kind")
        rows.bind(1, subject.column)
        defer { rows.reset() }
        var documents: [ProtoDocument] = []
        while try rows.step() {
            let number = Int(rows.integer(0))
            var document = ProtoDocument()
            document.kind = ProtoDocumentKind(rawValue: number) ?? .UNRECOGNIZED(number)
            document.content = Data(rows.bytes(1))
            documents.append(document)
        }
        return documents
    }
}

extension [ProtoDocument] {
    var contentBytes: Int { reduce(0) { $0 + $1.content.count } }
    var hasLifecycle: Bool { contains { $0.kind == .lifecycle } }
}

extension SystemLimits {
    /// A kind that a later feature version adds must stay refused until that version is active.
    static func documents(
        _ put: [ProtoDocument], deleting: [ProtoDocumentKind] = [], version: Int
    ) -> String? {
        let kinds = put.map(\.kind) + deleting
        for kind in kinds {
            switch kind {
            case .policy, .acl, .ownershipControls, .publicAccessBlock, .cors, .website,
                .lifecycle, .tagging, .encryption:
                break
            case .acceleration, .mfaDelete, .transitionMinimum, .namesRequesters:
                if version < FeatureVersion.interoperability { fallthrough }
            case .unknown, .UNRECOGNIZED: return "an unknown kind of document"
            }
        }
        if Set(kinds).count != kinds.count { return "a kind of document is named twice" }
        let fits = put.allSatisfy {
            let bytesMax =
                $0.kind == .lifecycle
                ? CatalogueLimits.lifecycleBytesMax : CatalogueLimits.documentBytesMax
            return (1...bytesMax).contains($0.content.count)
        }
        return fits ? nil : "a document is empty or too large"
    }
}
