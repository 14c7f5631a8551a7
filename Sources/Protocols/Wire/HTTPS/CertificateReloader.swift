import Core
import Logging
import NIOSSL
import Synchronization

/// Holds the HTTPS certificate, and replaces it when its files change to a valid one. Established
/// connections keep the certificate that they began with.
package final class CertificateReloader: Sendable {
    private static let pollInterval = Duration.seconds(1)
    /// The two files are replaced one after the other, so a mismatch is normal for a moment.
    static let failedPollsBeforeReport = 3

    private struct State {
        var current: ServerCertificate
        /// The last invalid file contents, cached so that they are not validated on every poll.
        var refused: (contents: CertificateFiles.Contents, error: CertificateFileError)?
        var failedPolls = 0
        var reported: CertificateFileError?
        var failureCount = 0
        var isExpiryReported = false
    }

    private let files: CertificateFiles
    private let clocks: any Clocks
    private let logger: Logger
    private let state: Mutex<State>
    /// Runs all checks. No task waits for it, so a stalled file system cannot delay shutdown.
    private let thread = DiskThread(name: "tls-reload", jobCountMax: 1)
    private let isRequested = Atomic(false)

    package init(
        _ files: CertificateFiles, clocks: any Clocks, logger: Logger
    ) throws(CertificateFileError) {
        self.files = files
        self.clocks = clocks
        self.logger = logger
        state = Mutex(State(current: try ServerCertificate(files, now: clocks.wall)))
    }

    /// The TLS context for a new connection.
    package var context: NIOSSLContext { state.withLock { $0.current.context } }
    /// The earliest expiry in the chain that is served.
    package var expiry: WallTime { state.withLock { $0.current.expiry } }
    /// The number of reloads that were reported as failed.
    package var failureCount: Int { state.withLock { $0.failureCount } }

    /// Problems to report in the node's heartbeats.
    package var problems: [String] {
        let (reported, expiry) = state.withLock { ($0.reported, $0.current.expiry) }
        var problems = reported.map { ["the HTTPS certificate was not reloaded: \($0)"] } ?? []
        if expiry < clocks.wall {
            problems.append(
                "the HTTPS certificate expired at \(ServerCertificate.format(expiry)); renew it")
        }
        return problems
    }

    /// Polls the files until the task is cancelled.
    package func run() async {
        log("HTTPS certificate loaded")
        defer { thread.stop() }
        while (try? await clocks.sleep(for: Self.pollInterval)) != nil { scheduleCheck() }
    }

    /// Checks the files now, and logs the result without delay.
    package func reload() {
        isRequested.store(true, ordering: .relaxed)
        scheduleCheck()
    }

    private func scheduleCheck() {
        // If the queue is full, the check that is already queued does the same work.
        _ = thread.offer { [self] in
            check(isRequested: isRequested.exchange(false, ordering: .relaxed))
        }
    }

    /// Reads the files and installs a changed certificate. Blocks on the file system.
    func check(isRequested: Bool) {
        do {
            let next = try changedCertificate()
            state.withLock { state in
                state = State(
                    current: next ?? state.current, failureCount: state.failureCount,
                    isExpiryReported: next == nil && state.isExpiryReported)
            }
            if next != nil {
                log("HTTPS certificate reloaded")
            } else if isRequested {
                log("HTTPS certificate unchanged")
            }
        } catch {
            report(error, isRequested: isRequested)
        }
        reportExpiry()
    }

    /// - Returns: `nil` if the files hold the certificate that is served.
    private func changedCertificate() throws(CertificateFileError) -> ServerCertificate? {
        let contents = try files.read()
        let (served, refused) = state.withLock { ($0.current.contents, $0.refused) }
        if contents == served { return nil }
        if let refused, refused.contents == contents, !refused.error.isTemporary {
            throw refused.error
        }
        do {
            return try ServerCertificate(contents, now: clocks.wall)
        } catch {
            state.withLock { $0.refused = (contents, error) }
            throw error
        }
    }

    private func report(_ error: CertificateFileError, isRequested: Bool) {
        let isDue = state.withLock { state in
            state.failedPolls = error == state.reported ? 0 : state.failedPolls + 1
            guard isRequested || state.failedPolls >= Self.failedPollsBeforeReport else {
                return false
            }
            state.failedPolls = 0
            state.reported = error
            state.failureCount += 1
            return true
        }
        guard isDue else { return }
        logger.error(
            "HTTPS certificate not reloaded: the previous one stays in use",
            metadata: ["error": "\(error)"])
    }

    private func reportExpiry() {
        let now = clocks.wall
        let isDue = state.withLock { state in
            let isExpired = state.current.expiry < now
            defer { state.isExpiryReported = isExpired }
            return isExpired && !state.isExpiryReported
        }
        if isDue { log("HTTPS certificate expired: clients refuse it; renew it", level: .error) }
    }

    private func log(_ message: Logger.Message, level: Logger.Level = .info) {
        let current = state.withLock { $0.current }
        logger.log(
            level: level, message,
            metadata: [
                "path": "\(files.chain)", "serial": "\(current.serialNumber)",
                "expires": "\(ServerCertificate.format(current.expiry))",
            ])
    }
}
