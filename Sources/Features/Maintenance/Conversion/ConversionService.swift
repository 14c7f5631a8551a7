import AdminAPI
import ClusterClient
import ClusterView
import Core
import Jobs
import Logging
import Messages
import ObjectStore
import Synchronization

/// Watches the ranges' conversion queues, and works them off while this gateway holds the lease.
/// The lease only avoids duplicate work and makes the rate cluster-wide; safety does not need it.
package final class ConversionService: Worker {
    static let defaultBytesPerSecond = 64 << 20
    /// Between two surveys while there is work, and between two renewals of the lease.
    static let interval = Duration.seconds(1)

    private struct State {
        var status: ConversionStatus?
        /// With the progress by then: any later progress outdates it.
        var failure: (reason: String, progress: UInt64)?
    }

    let catalogue: ConversionCatalogue
    let keyCheck: EncryptionKeyCheck
    private let shared = Mutex(State())

    var context: any JobContext { catalogue.context }
    var gateway: NodeID { context.pool.identity.node }

    package init(_ context: any JobContext, keyCheck: EncryptionKeyCheck) {
        catalogue = ConversionCatalogue(context: context)
        self.keyCheck = keyCheck
    }

    // MARK: Status

    /// By the last survey; `nil` in a cluster without erasure coding.
    package var status: ConversionStatus? { isNeeded ? shared.withLock { $0.status } : nil }

    var isNeeded: Bool {
        !context.follower.state.codedPartitions.isEmpty
            || shared.withLock { $0.status?.isComplete == false }
    }

    /// Surveys the ranges now.
    package func currentStatus() async throws -> ConversionStatus {
        publish(try await catalogue.synchronize())
    }

    /// The report has other lines for a catalogue that does not respond.
    package func describe(in report: inout ClusterReport) async {
        guard isNeeded, context.follower.isFresh else { return }
        do {
            report.conversion = publish(
                try await ConversionCatalogue(context: context, timeoutSeconds: 1).survey())
        } catch {
            logUnavailable(error)
        }
    }

    @discardableResult
    func publish(_ survey: ConversionSurvey) -> ConversionStatus {
        var status = survey.status()
        if let failure = shared.withLock({ $0.failure }), status.state == .running,
            failure.progress == status.progress
        {
            status = survey.status(failure: failure.reason)
        }
        shared.withLock { $0.status = status }
        return status
    }

    func logUnavailable(_ error: any Error) {
        context.logger.debug("cannot read the state of conversion", metadata: ["error": "\(error)"])
    }

    // MARK: The job

    package func run() async throws {
        try await JobRunner(clocks: context.clocks).compete(ConversionCandidate(service: self))
    }

    func noteFailure(_ reason: String) {
        shared.withLock { $0.failure = (reason, $0.status?.progress ?? 0) }
    }

    var blocker: String? {
        guard context.follower.isFresh else { return "no contact with the coordinators" }
        guard keyCheck.refusal == nil else { return "this gateway lacks the encryption key" }
        return ConversionBlockers(state: context.follower.state).reason
    }
}

extension ConversionStatus {
    /// Rises with each chunk and each page.
    fileprivate var progress: UInt64 { examinedBytes &+ convertedBytes }
}
