import Core
import S3

/// One request in the audit log. docs/operate/audit-log.md documents the schema.
package struct AuditRecord {
    /// Raised when a field is removed or changes its meaning, not when one is added.
    static let version = 1

    package enum Outcome: String {
        case success, denied, failed
        /// The change may or may not have been applied.
        case unknown
    }

    package struct Result: Equatable {
        var outcome: Outcome
        /// The S3 error code.
        var error: String?

        package init(outcome: Outcome, error: String? = nil) {
            self.outcome = outcome
            self.error = error
        }
    }

    /// One key of a DeleteObjects request.
    struct Object {
        var key: [UInt8]
        var version: VersionID?
        /// `nil`: that of the request.
        var result: Result?
        /// Why it was denied.
        var reason: String?
    }

    var time: WallTime
    var node: String
    var requestID: String
    var clientAddress: String
    package var request: AuditedRequest
    var accessKey: String?
    var isAuthenticated = false
    /// The account of the key that signed.
    var user: String?
    /// The long-term key behind temporary credentials.
    var parentKey: String?
    /// The ARN of the IAM user or session that signed.
    var principal: String?
    /// Of the web identity token that the request presents, or that its session began with.
    var issuer: String?
    var subject: String?
    /// The ARN that an IAM or STS request is about.
    var entity: String?
    /// The policy, group, user or key that the request ties to ``entity`` or removes from it.
    var related: String?
    /// The policy action that ``reason`` is about.
    var action: String?
    var reason: String?
    /// The key created for the user in ``AuditedRequest/resource``, or by an STS request.
    var createdKey: String?
    /// What a provisioning step has set.
    package var settings: [String] = []
    package var status = 0
    package var result = Result(outcome: .success)
    /// The version is a delete marker.
    var isDeleteMarker = false
    var isConnectionBroken = false
    var bytesReceived = 0
    var bytesSent = 0
    var microseconds = 0
    var objects: [Object] = []

    package init(
        time: WallTime, node: String, requestID: String, clientAddress: String,
        request: AuditedRequest
    ) {
        self.time = time
        self.node = node
        self.requestID = requestID
        self.clientAddress = clientAddress
        self.request = request
    }

    /// JSON lines with their line feeds: one, unless ``objects`` does not fit into one.
    package var lines: [[UInt8]] {
        var line = commonFields
        guard !objects.isEmpty else { return [line.finished()] }
        let groups = objectGroups(bytesMax: AuditLimits.lineBytesMax - line.bytes.count - 64)
        return groups.enumerated().map { index, group in
            var part = line
            if groups.count > 1 {
                part.add("line", index + 1)
                part.add("lines", groups.count)
            }
            part.add("objects", array: group)
            return part.finished()
        }
    }

    /// The most that ``lines`` can take, however the request ends.
    package var bytesMax: Int {
        var longest = self
        longest.status = 999
        longest.result = Result(outcome: .unknown, error: String(repeating: "e", count: 48))
        longest.isConnectionBroken = true
        longest.action = String(repeating: "a", count: 48)
        // Escapes make a reason longer.
        longest.reason = String(repeating: "\\", count: AuditLimits.reasonBytesMax + 1)
        (longest.bytesReceived, longest.bytesSent, longest.microseconds) = (.max, .max, .max)
        // The allowance is for an id that the response adds.
        return longest.lines.reduce(128 + VersionID.foreignBytesMax) { $0 + $1.count }
    }

    private var commonFields: JSONLine {
        var line = JSONLine(capacity: 768)
        line.add("type", "audit")
        line.add("version", Self.version)
        line.add("time", ISODate.formatPrecise(time))
        line.add("node", node)
        line.add("requestId", requestID)
        line.add("accessKey", accessKey?.utf8)
        line.add("authenticated", isAuthenticated)
        line.add("clientAddress", clientAddress)
        line.add("method", request.method.utf8)
        line.add("operation", request.operation)
        line.add("bucket", request.bucket?.utf8)
        line.add("key", request.key, bytesMax: Limits.objectKeyBytesMax)
        line.add("status", status)
        line.add("outcome", result.outcome.rawValue)
        line.add("error", result.error?.utf8)
        line.add("bytesReceived", bytesReceived)
        line.add("bytesSent", bytesSent)
        line.add("durationMs", thousandths: microseconds)
        if let user { line.add("user", user.utf8) }
        if let parentKey { line.add("parentAccessKey", parentKey.utf8) }
        addIdentities(to: &line)
        if let action { line.add("action", action) }
        if let reason { line.add("reason", reason.utf8, bytesMax: AuditLimits.reasonBytesMax) }
        if let version = request.version { line.add("versionId", version.description) }
        if isDeleteMarker { line.add("deleteMarker", true) }
        if request.asksToBypassGovernance { line.add("bypassGovernance", true) }
        if let source = request.source {
            line.add("sourceBucket", source.bucket.utf8)
            line.add("sourceKey", source.key, bytesMax: Limits.objectKeyBytesMax)
            if let version = source.version.flatMap({ VersionID(anyText: $0) }) {
                line.add("sourceVersionId", version.description)
            }
        }
        if let upload = request.upload { line.add("uploadId", upload.hex) }
        if let number = request.partNumber { line.add("partNumber", number) }
        if let resource = request.resource { line.add("resource", resource.utf8) }
        if let createdKey { line.add("createdAccessKey", createdKey.utf8) }
        if !settings.isEmpty { line.add("settings", settings.joined(separator: ", ")) }
        if let path = request.path {
            line.add("path", path.utf8, bytesMax: AuditLimits.pathBytesMax)
        }
        if request.isForced { line.add("force", true) }
        if request.isPresigned { line.add("presigned", true) }
        if isConnectionBroken { line.add("connectionBroken", true) }
        return line
    }

    private func addIdentities(to line: inout JSONLine) {
        let arn = AuditLimits.arnBytesMax
        let claim = AuditLimits.claimBytesMax
        if let principal { line.add("principal", principal.utf8, bytesMax: arn) }
        if let issuer { line.add("issuer", issuer.utf8, bytesMax: claim) }
        if let subject { line.add("subject", subject.utf8, bytesMax: claim) }
        if let entity { line.add("entity", entity.utf8, bytesMax: arn) }
        if let related { line.add("related", related.utf8, bytesMax: arn) }
    }

    /// The JSON objects, separated by commas, in runs of at most `bytesMax` or of one object.
    private func objectGroups(bytesMax: Int) -> [[UInt8]] {
        var groups: [[UInt8]] = []
        for object in objects {
            let result = object.result ?? result
            var entry = JSONLine(capacity: 64 + min(object.key.count, Limits.objectKeyBytesMax))
            entry.add("key", object.key, bytesMax: Limits.objectKeyBytesMax)
            if let version = object.version { entry.add("versionId", version.description) }
            entry.add("outcome", result.outcome.rawValue)
            if let error = result.error { entry.add("error", error) }
            if let reason = object.reason {
                entry.add("reason", reason.utf8, bytesMax: AuditLimits.reasonBytesMax)
            }
            let bytes = entry.finished().dropLast()
            if let count = groups.last?.count, count + 1 + bytes.count <= bytesMax {
                groups[groups.count - 1].append(UInt8(ascii: ","))
                groups[groups.count - 1].append(contentsOf: bytes)
            } else {
                groups.append(Array(bytes))
            }
        }
        return groups
    }
}
