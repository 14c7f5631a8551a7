import Access
import AdminAPI
import HTTPServer
import Core
import Foundation
import IAM
import Messages
import NIOCore
import S3

/// Collects one request's audit record. Confined to the request's task.
///
/// ```
/// init ─► authenticated ─► admit ─► (the operation) ─► willSend ─► finish
/// ```
///
/// A read that is not recorded costs no parsing or encoding.
package final class RequestAudit {
    private let log: AuditLog
    private let exchange: Exchange
    private let domain: String
    private let keys: AccessKeys
    private let access: AccessStore
    private let time: WallTime
    private let clientAddress: String
    private var identity: Authenticator.Identity?
    /// What the path does not tell: the target of a form or of a website.
    private var named: (operation: String?, bucket: String?, key: [UInt8]?)?
    private var keptOutcome: AccessGrant.Outcome?
    /// The message of a 403.
    private var refusal: String?
    private var isDenied = false
    /// It counts as a write, whatever its method.
    private var isIssuing = false
    /// It counts as a read, whatever its method.
    private var isReading = false
    private var principal: String?
    private var webIdentity: (issuer: String?, subject: String?, isVerified: Bool)?
    private var target: (entity: String, related: String?)?
    private var adminRelated: String?
    /// Of an admin, IAM or STS action.
    private var decision: (action: String, result: AccessDecision)?
    /// The operation was allowed to start.
    private var isAdmitted = false
    /// The operation did not start because its record would not fit.
    private var isRefusedForSpace = false
    /// The client disconnected before the operation ended.
    private var isCancelled = false
    private var reservedBytes = 0
    private var query: S3Query?
    private var box: RecordBox?

    /// The record is large, and each change of an optional or `lazy` one would copy it.
    private final class RecordBox {
        var record: AuditRecord

        init(_ record: AuditRecord) { self.record = record }
    }

    /// Created on first use.
    private var record: AuditRecord {
        _read { yield loadedBox.record }
        _modify { yield &loadedBox.record }
    }

    private var loadedBox: RecordBox {
        if let box { return box }
        let made = RecordBox(makeRecord())
        box = made
        return made
    }

    package init(
        log: AuditLog, exchange: Exchange, domain: String, keys: AccessKeys, access: AccessStore,
        time: WallTime
    ) {
        self.log = log
        self.exchange = exchange
        self.domain = domain
        self.keys = keys
        self.access = access
        self.time = time
        clientAddress = exchange.clientAddress
        log.requestBegan()
    }

    private var isWrite: Bool {
        let method = exchange.head.method
        return isIssuing || !isReading && method != "GET" && method != "HEAD" && method != "OPTIONS"
    }

    private var isRecorded: Bool {
        !isRefusedForSpace
            && (isDenied || isWrite || log.configuration.includesReads || readsHistory)
    }

    /// The path comes first, so that an ordinary read needs no record.
    private var readsHistory: Bool {
        exchange.head.path.hasPrefix("/-/") && record.request.readsHistory
    }

    private var isClientGone: Bool { Task.isCancelled || !exchange.channel.isActive }

    private var needsReservation: Bool { log.configuration.overflow == .block && isRecorded }

    // MARK: Progress of the request

    package func parsed(_ query: S3Query) { self.query = query }

    package func authenticated(as identity: Authenticator.Identity) { self.identity = identity }

    package func names(operation: String? = nil, bucket: String?, key: [UInt8]?) {
        named = (operation ?? named?.operation, bucket, key)
    }

    /// A request to MinIO's admin API, whose path looks like an object's.
    package func names(_ request: AdminRequest) { record.request.read(request) }

    /// What an admin request names only in its body. Call ``admit()`` again afterwards.
    package func names(resource: String, related: String) {
        record.request.resource = resource
        adminRelated = related
    }

    /// The ARN of the caller, or of the session that a web identity token is exchanged for.
    package func names(principal arn: String) { principal = arn }

    /// The target of an IAM or STS request.
    ///
    /// - Parameter related: The policy, group, user or key that is tied to it or removed from it.
    package func names(entity arn: String, related: String? = nil) { target = (arn, related) }

    /// What a web identity token claims. Only a verified one makes the request authenticated.
    package func webIdentity(issuer: String?, subject: String?, isVerified: Bool) {
        webIdentity = (issuer, subject, isVerified)
    }

    /// The decision about an admin, IAM or STS action.
    package func decided(_ action: String, _ result: AccessDecision) { decision = (action, result) }

    /// Call before ``admit()`` for a `POST` that changes nothing.
    package func onlyReads() { isReading = true }

    /// Records this decision, although a website goes on to read its error document.
    package func keep(_ outcome: AccessGrant.Outcome?) { keptOutcome = outcome }

    package func failed(with error: S3Error) {
        refusal = error.status == 403 || isDenied && webIdentity != nil ? error.message : nil
    }

    /// The access key that a form names, which its head does not tell.
    package func claims(accessKey: String) { record.accessKey = unverified(accessKey) }

    /// Call before ``admit()`` for a request for temporary credentials, or an IAM change.
    package func issuesCredentials() { isIssuing = true }

    package func issued(accessKey: String) { record.createdKey = accessKey }

    package func denied() { isDenied = true }

    /// Call before the operation starts. Under `AUDIT_OVERFLOW=block` it reserves buffer space.
    ///
    /// - Throws: `SlowDown` if no space became free in time.
    package func admit() async throws(S3Error) {
        isAdmitted = false
        if lacksPrincipal { await findPrincipal() }
        if needsReservation {
            log.release(reservedBytes)
            reservedBytes = 0
            updateRecord()
            let bytes = record.bytesMax
            let mustWait = !log.reserve(bytes)
            if mustWait, !(await log.waitToReserve(bytes)) {
                isRefusedForSpace = true
                throw S3Error(
                    .slowDown, "The audit log is full, so the request was not run. Retry later.")
            }
            reservedBytes = bytes
            // The key may have been revoked during the wait.
            if mustWait { try await exchange.grant?.checkBeforeCommit() }
        }
        isAdmitted = true
    }

    /// ``admit()`` again for DeleteObjects, whose keys are known only from its body.
    ///
    /// - Parameter denials: For each key, why it may not be deleted, or `nil`.
    package func admit(deleting entries: [DeleteDocument.Entry], denials: [AccessGrant.Outcome?])
        async throws(S3Error)
    {
        let denied = AuditRecord.Result(outcome: .denied, error: S3ErrorCode.accessDenied.rawValue)
        record.objects = zip(entries, denials).map { entry, denial in
            AuditRecord.Object(
                key: entry.key, version: entry.version.flatMap { VersionID(anyText: $0) },
                result: denial == nil ? nil : denied, reason: denial?.decision.description)
        }
        try await admit()
    }

    /// The result for a key of DeleteObjects that does not share the result of the request.
    package func deleted(at index: Int, error: S3Error?) {
        isCancelled = isClientGone
        record.objects[index].result =
            error.map { result(status: $0.status, code: $0.code.rawValue) }
            ?? AuditRecord.Result(outcome: .success)
        // A locked version.
        if error?.code == .accessDenied { record.objects[index].result?.outcome = .denied }
    }

    package func created(_ upload: UploadID) { record.request.upload = upload }

    /// Call before the response is sent. Under `AUDIT_OVERFLOW=block`, a request that failed before
    /// it was admitted waits for buffer space here.
    package func willSend(_ reply: Reply) async {
        isCancelled = isClientGone
        if reply.status == 403 { isDenied = true }
        // After a server error the directory may be unavailable, and the response must not wait.
        if lacksPrincipal, reply.status < 500 { await findPrincipal() }
        guard needsReservation, reservedBytes == 0 else { return }
        updateRecord()
        let bytes = record.bytesMax
        if await log.waitToReserve(bytes) { reservedBytes = bytes }
    }

    /// Appends the record. Call exactly once.
    ///
    /// - Parameter failure: Why the response was not sent completely.
    package func finish(_ reply: Reply, failure: (any Error)?, nanoseconds: Int64) {
        defer { log.requestEnded() }
        // A download ends this way when its key is revoked.
        let revocation = (failure as? S3Error).flatMap { $0.status == 403 ? $0 : nil }
        if revocation != nil || reply.status == 403 { isDenied = true }
        guard isRecorded else { return }
        updateRecord()
        explain()
        if let limit = exchange.exceededLimit { record.reason = "limited: \(limit)" }
        record.status = reply.status
        for field in reply.fields {
            if field.name == .versionID { record.request.version = VersionID(anyText: field.value) }
            if field.name == .deleteMarker { record.isDeleteMarker = true }
        }
        record.result = result(status: reply.status, code: revocation?.code.rawValue ?? reply.code)
        if failure != nil, !isWrite, !reply.isEndless, record.result.outcome == .success {
            record.result.outcome = .failed
        }
        record.isConnectionBroken = failure != nil || isCancelled
        record.bytesReceived = exchange.receivedBytes
        record.bytesSent = exchange.sentBytes
        record.microseconds = Int(nanoseconds / 1000)
        if record.request.isAdmin { nameResource(reply) }
        log.append(record.lines, reserved: reservedBytes)
    }

    // MARK: The record

    private func makeRecord() -> AuditRecord {
        var record = AuditRecord(
            time: time, node: log.configuration.node, requestID: exchange.id,
            clientAddress: clientAddress,
            request: AuditedRequest(exchange.head, domain: domain, parsed: query))
        guard identity == nil else { return record }
        record.accessKey = AuditedRequest.claimedAccessKey(exchange.head).map(unverified)
        return record
    }

    private var lacksPrincipal: Bool { identity?.subject != nil && principal == nil && isRecorded }

    /// Runs before the operation, which may rename or delete its own caller. After a failure the
    /// record has ``lastKnownName(of:)``.
    private func findPrincipal() async {
        guard let subject = identity?.subject, let directory = try? await access.directory() else {
            return
        }
        findWebIdentity(in: directory)
        principal = try? await access.rights(of: subject).principal.arn
    }

    private func findWebIdentity(in directory: @autoclosure () -> IAMDirectory?) {
        guard let session = identity?.session?.role, !session.provider.isEmpty else { return }
        let account = session.providerAccount.isEmpty ? session.account : session.providerAccount
        let provider = directory()?[account: account][id: session.provider]
        webIdentity = (provider?.provider.url, session.subject, true)
    }

    /// The ARN, or the unique id of a principal that has been deleted.
    private func lastKnownName(of subject: IAMSubject) -> String {
        if let rights = try? access.lastKnownRights(of: subject) { return rights.principal.arn }
        switch subject {
        case .user(_, let id): return id
        case .session(let session):
            return "\(session.role.isEmpty ? session.provider : session.role):\(session.name)"
        }
    }

    /// Adds what has become known since the record was created.
    private func updateRecord() {
        if let identity {
            record.isAuthenticated = true
            record.accessKey = identity.proof.accessKey
            record.user = identity.user
            record.parentKey =
                identity.session == nil || identity.keyID.isEmpty ? nil : identity.keyID
        }
        record.principal = principal ?? identity?.subject.map(lastKnownName)
        if webIdentity == nil { findWebIdentity(in: access.loadedDirectory) }
        (record.entity, record.related) = (target?.entity, target?.related ?? adminRelated)
        if let webIdentity {
            (record.issuer, record.subject) = (webIdentity.issuer, webIdentity.subject)
            if webIdentity.isVerified { record.isAuthenticated = true }
        }
        if let named {
            record.request.operation = named.operation ?? record.request.operation
            (record.request.bucket, record.request.key) = (named.bucket, named.key)
            record.request.isAdmin = false
        }
    }

    /// A request that was allowed may still be refused, for example by a public access block.
    private func explain() {
        let outcome = keptOutcome ?? exchange.grant?.outcome
        guard let (action, result) = decision ?? outcome.map({ ($0.action.name, $0.decision) })
        else {
            // A form's own policy, or STS, has refused it before any access decision.
            if identity != nil && named != nil || webIdentity != nil {
                record.reason = refusal.map { "denied: \($0)" }
            }
            return
        }
        record.action = action
        let refusal = result.isAllowed ? refusal : nil
        record.reason = refusal.map { "denied: \($0)" } ?? result.description
    }

    private func result(status: Int, code: String) -> AuditRecord.Result {
        let outcome: AuditRecord.Outcome =
            if isDenied {
                .denied
            } else if status < 400 {
                .success
            } else if mayHaveApplied(status: status) {
                .unknown
            } else {
                .failed
            }
        return AuditRecord.Result(outcome: outcome, error: outcome == .success ? nil : code)
    }

    /// A command that has been sent to the catalogue may commit after its request has failed. An
    /// upload sends none before its body is complete.
    private func mayHaveApplied(status: Int) -> Bool {
        guard isWrite, isAdmitted else { return false }
        let length = exchange.head.headers["content-length"].flatMap { Int($0) } ?? 0
        return status == 500 || isCancelled && exchange.receivedBytes >= length
    }

    /// Of an admin response only `id` and `name` are read: the other fields may be secrets.
    private func nameResource(_ reply: Reply) {
        struct Created: Decodable {
            let id: String?
            let name: String?
        }
        if record.result.outcome != .success {
            record.request.resource = record.request.resource.map(redacted)
            record.related = adminRelated.map {
                $0.split(separator: " ").map { redacted(String($0)) }.joined(separator: " ")
            }
        } else if isWrite, case .bytes(let body) = reply.body,
            body.readableBytes <= AuditLimits.adminResponseBytesMax
        {
            let created = try? JSONDecoder().decode(
                Created.self, from: Data(body.readableBytesView))
            if record.request.resource == nil {
                record.request.resource = (created?.id ?? created?.name).map(redacted)
            } else if record.request.createsUserKey {
                record.createdKey = created?.id
            }
        }
    }

    private func unverified(_ accessKey: String) -> String {
        keys.entry(accessKey) == nil ? redacted(accessKey) : accessKey
    }

    /// An identifier that names nothing may be a secret that was pasted into the wrong place.
    private func redacted(_ identifier: String) -> String {
        let bytes = Array(identifier.utf8)
        let isRootSecret = log.configuration.rootSecret.map {
            isEqualInConstantTime(bytes, Array($0.utf8))
        }
        let mayBeSecret = isRootSecret == true || bytes.count > AuditLimits.identifierBytesMax
        return mayBeSecret ? "<redacted>" : identifier
    }
}
