import Audit
import Access
import AdminAPI
import Core
import Logging
import ObjectStore
import Provisioning
import S3

/// Applies a declaration: reads the cluster, plans, and commits the steps.
///
/// It takes no lock. Creations and document changes are conditional in the catalogue, and the other
/// commands are idempotent. A gateway that loses a race plans again.
package struct Provisioner: Sendable {
    private static let roundsMax = 8

    let context: AdminContext
    let keys: AccessKeys
    let rootAccessKey: String?
    let kmsRules: KMSKeyRules?
    private let audit: AuditLog?

    package init(
        _ context: AdminContext, keys: AccessKeys, rootAccessKey: String?, kmsRules: KMSKeyRules?,
        audit: AuditLog?
    ) {
        self.context = context
        self.keys = keys
        self.rootAccessKey = rootAccessKey
        self.kmsRules = kmsRules
        self.audit = audit
    }

    /// - Parameter requestID: For the audit log.
    func apply(
        _ spec: ProvisionSpec, trigger: ProvisionPlan.Trigger, isDryRun: Bool = false,
        requestID: String
    ) async throws -> ProvisionReport {
        var report = ProvisionReport(isDryRun: isDryRun)
        for _ in 0..<Self.roundsMax {
            let snapshot = try await ProvisionSnapshot(of: spec, self)
            let plan = ProvisionPlan(spec, state: snapshot.state, trigger: trigger)
            (report.warnings, report.conflicts) = (plan.warnings, plan.conflicts)
            if isDryRun {
                report.changes = plan.steps.flatMap(\.changes)
                return report
            }
            var writer = ProvisionWriter(context: context, keys: keys, snapshot: snapshot)
            var lost: ProvisionReport.Change.Kind?
            for step in plan.steps {
                let (changes, kind) = (step.changes, step.changes.first?.kind)
                // Each kind depends on those before it.
                if let lost, lost != kind { break }
                try Task.checkCancellation()
                if try await audited(changes, requestID, { try await writer.commit(step) }) {
                    report.changes += changes
                    for change in changes { log(change, trigger) }
                } else {
                    lost = kind
                }
            }
            if writer.revision > 0 { try await context.waitUntilInEffect(writer.revision) }
            if lost == nil { return report }
        }
        throw S3Error(.operationAborted, "Other requests keep changing the same items. Try again.")
    }

    private func log(_ change: ProvisionReport.Change, _ trigger: ProvisionPlan.Trigger) {
        var metadata: Logger.Metadata = ["kind": "\(change.kind)", "name": "\(change.name)"]
        if !change.settings.isEmpty {
            metadata["settings"] = "\(change.settings.joined(separator: ", "))"
        }
        if change.action == .create {
            return context.logger.notice("provisioning created an item", metadata: metadata)
        }
        context.logger.log(
            level: trigger == .start ? .warning : .notice,
            "provisioning replaced settings that differed from the file", metadata: metadata)
    }

    /// - Parameter commit: Returns whether it has changed anything.
    private func audited(
        _ changes: [ProvisionReport.Change], _ requestID: String, _ commit: () async throws -> Bool
    ) async throws -> Bool {
        guard let audit else { return try await commit() }
        let head = S3RequestHead(
            method: "POST", path: adminAPI.provision.apply.target, headers: S3Headers())
        let records = changes.map { change in
            var record = AuditRecord(
                time: context.clocks.wall, node: audit.configuration.node, requestID: requestID,
                clientAddress: "", request: AuditedRequest(head, domain: ""))
            record.request.operation = "Provision \(change.action) \(change.kind)"
            record.request.resource = change.name
            record.request.bucket = change.kind == .bucket ? change.name : nil
            record.settings = change.settings
            record.status = 200
            return record
        }
        let reserved =
            audit.configuration.overflow == .block ? records.reduce(0) { $0 + $1.bytesMax } : 0
        if reserved > 0, await !audit.waitToReserve(reserved) {
            throw S3Error(.serviceUnavailable, "The audit log is full.")
        }
        do {
            let isDone = try await commit()
            if isDone {
                audit.append(records.flatMap(\.lines), reserved: reserved)
            } else {
                audit.release(reserved)
            }
            return isDone
        } catch {
            // A step can have several commands, so a part of it may be applied.
            let failure = Self.s3Error(error)
            let lines = records.flatMap { record in
                var record = record
                record.status = failure.status
                record.result = AuditRecord.Result(outcome: .unknown, error: failure.code.rawValue)
                return record.lines
            }
            audit.append(lines, reserved: reserved)
            throw error
        }
    }

    static func s3Error(_ error: any Error) -> S3Error {
        if let error = error as? ObjectStoreError { return S3Error(storeError: error) }
        return error as? S3Error ?? S3Error(.internalError, "\(error)")
    }
}
