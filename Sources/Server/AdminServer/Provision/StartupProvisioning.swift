import AdminAPI
import ClusterView
import Core
import Foundation
import Logging
import Provisioning
import S3
import Synchronization

/// Applies DEFAULT_BUCKETS and PROVISION_FILE once, and keeps the gateway unready until then.
///
/// A node that has completed the same declaration before is ready after its first attempt, even a
/// failed one. Otherwise a later change in the cluster could make every restarted gateway unready.
package final class StartupProvisioning: Sendable {
    private enum Phase: Equatable {
        case running, complete
        case failed(String)
    }

    private static let pollDelays = Backoff(
        from: .milliseconds(5), to: .milliseconds(250), factor: 1.03)
    private static let retryDelays = Backoff(from: .milliseconds(50), to: .seconds(5))

    private let spec: ProvisionSpec
    /// Holds the fingerprint of the last completed declaration. Any other content counts as none.
    private let markPath: String
    private let wasCompleted: Bool
    private let phase: Mutex<Phase>

    package init(_ spec: ProvisionSpec, directory: String) {
        self.spec = spec
        let path = directory + "/provisioned"
        markPath = path
        wasCompleted =
            !spec.isEmpty && FileManager.default.contents(atPath: path) == Data(spec.fingerprint)
        phase = Mutex(spec.isEmpty ? .complete : .running)
    }

    /// For `dstnode status`.
    package var problem: String? {
        guard case .failed(let reason) = phase.withLock({ $0 }) else { return nil }
        return "provisioning is incomplete: \(reason)"
    }

    package var unreadiness: String? {
        if phase.withLock({ $0 == .running }) { return "provisioning is in progress" }
        return wasCompleted ? nil : problem
    }

    /// Retries until it is complete or cancelled.
    ///
    /// - Parameter hasJoined: Whether this gateway may change the catalogue.
    package func run(_ provisioner: Provisioner, once hasJoined: () -> Bool) async throws {
        guard !spec.isEmpty else { return }
        let context = provisioner.context
        var backoff = Self.pollDelays
        while !hasJoined() {
            try await context.clocks.sleep(for: backoff.next())
        }
        backoff = Self.retryDelays
        while let reason = await attempt(provisioner) {
            try Task.checkCancellation()
            if phase.withLock({ exchange(&$0, with: .failed(reason)) }) != .failed(reason) {
                context.logger.error(
                    "provisioning is incomplete: retrying", metadata: ["reason": "\(reason)"])
            }
            try await context.clocks.sleep(for: backoff.next())
        }
        phase.withLock { $0 = .complete }
        guard !wasCompleted else { return }
        do { try DurableFile.replace(markPath, with: spec.fingerprint) } catch {
            context.logger.warning(
                "cannot record that provisioning is complete", metadata: ["error": "\(error)"])
        }
    }

    /// - Returns: Why it is incomplete; `nil` on success.
    private func attempt(_ provisioner: Provisioner) async -> String? {
        let report: ProvisionReport
        do {
            report = try await provisioner.apply(spec, trigger: .start, requestID: "startup")
        } catch {
            return Provisioner.s3Error(error).message
        }
        if let first = report.conflicts.first {
            let others = report.conflicts.count - 1
            return first + (others > 0 ? " (`dstnode apply --dry-run` lists \(others) more)" : "")
        }
        let logger = provisioner.context.logger
        for warning in report.warnings {
            logger.warning("provisioning left a difference", metadata: ["reason": "\(warning)"])
        }
        logger.info("provisioning is complete", metadata: ["changes": "\(report.changes.count)"])
        return nil
    }
}
