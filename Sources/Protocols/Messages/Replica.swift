import SwiftProtobuf

extension ProtoReplica {
    /// Drops unknown fields, which a later release would otherwise find in the catalogue.
    package init?(knownFieldsOf bytes: [UInt8]) {
        var options = BinaryDecodingOptions()
        options.discardUnknownFields = true
        guard let replica = try? Self(serializedBytes: bytes, options: options) else { return nil }
        self = replica
    }
}

extension ProtoObjectHead {
    /// The fields that one site sends to another. Owners, grants and keys belong to their cluster.
    package var replicated: ProtoObjectHead {
        .with {
            ($0.size, $0.etag, $0.modifiedMs, $0.partCount) = (size, etag, modifiedMs, partCount)
            ($0.headers, $0.userMetadata, $0.legalHold) = (headers, userMetadata, legalHold)
            if !checksum.value.isEmpty { $0.checksum = checksum }
            if retention.mode != .none { $0.retention = retention }
            $0.replication.tagsMs = replication.tagsMs
            $0.replication.retentionMs = replication.retentionMs
            $0.replication.legalHoldMs = replication.legalHoldMs
        }
    }
}
