import Core
import Messages
import S3

extension StoreBucket {
    /// Gives a replica the tags and locks that its version has now. What has never been set here
    /// is left as it is there, such as the destination's default retention. So is what the
    /// destination has acknowledged before.
    func update(_ entry: Entry, to version: OutgoingVersion) async throws {
        guard !entry.isMarker else { return }
        try entry.checkEncryption(of: version)
        func put(
            _ name: String, _ document: [UInt8], headers: [(String, String)] = [],
            needing right: String
        ) async throws {
            var request = request("PUT", version.key, version: entry.id)
            request.query.append((name, ""))
            request.headers = headers
            request.attach(document: document)
            try await connection.send(request).checked(needing: right)
        }
        func isDue(_ edit: ProtoChangeKind) -> Bool { version.state.deliveredEdits & edit.bit == 0 }
        func requireNewer(_ edit: ProtoChangeKind) throws(ReplicationError) {
            if version.state.restoredEdits & edit.bit == 0 { return }
            throw .refused(
                "its replica has a stricter lock, which may be newer than the backup that this site "
                    + "was restored from: set the lock that you want here")
        }
        let edits = version.head.replication
        if connection.settings.sendsTags, isDue(.putTags),
            !version.tagSet.isEmpty || edits.tagsMs != 0
        {
            try await put("tagging", version.tagSet.document, needing: "s3:PutObjectVersionTagging")
        }
        let held: String? = entry.headers[ObjectLockHeaders.legalHoldName]
        if isDue(.putLegalHold), let hold = version.legalHold, held != hold.rawValue {
            if held == LegalHold.on.rawValue { try requireNewer(.putLegalHold) }
            try await put("legal-hold", hold.document, needing: "s3:PutObjectLegalHold")
        }
        guard isDue(.putRetention) else { return }
        let wanted = version.activeRetention
        let document = wanted?.document ?? Array("<Retention></Retention>".utf8)
        switch RetentionChange(from: entry.activeRetention, to: wanted) {
        case .stricter: try await put("retention", document, needing: "s3:PutObjectRetention")
        case .weaker where edits.retentionMs != 0:
            try requireNewer(.putRetention)
            try await put(
                "retention", document, headers: [("x-amz-bypass-governance-retention", "true")],
                needing: "s3:PutObjectRetention and s3:BypassGovernanceRetention")
        case .weaker, .same: break
        }
    }
}

/// How a version's retention relates to that of its replica. Pure.
enum RetentionChange {
    case same, stricter
    /// A store allows it only with a bypass of governance mode, as it does a change of the mode.
    case weaker

    /// Some stores keep whole seconds.
    init(from old: Retention?, to new: Retention?) {
        guard let old, let new else {
            self = new != nil ? .stricter : old != nil ? .weaker : .same
            return
        }
        let gain = new.until.milliseconds / 1000 - old.until.milliseconds / 1000
        self = old.mode != new.mode || gain < 0 ? .weaker : gain > 0 ? .stricter : .same
    }
}

extension StoreBucket.Entry {
    fileprivate var activeRetention: Retention? {
        guard let mode = headers[ObjectLockHeaders.modeName].flatMap(RetentionMode.init(rawValue:)),
            let until = headers[ObjectLockHeaders.dateName].flatMap(ISODate.parseWithMilliseconds),
            until > SystemClocks().wall
        else { return nil }
        return Retention(mode: mode, until: until)
    }
}
