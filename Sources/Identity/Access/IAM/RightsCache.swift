import IAM
import S3
import Synchronization

/// The rights of principals at the newest revision of the directory, so that a request neither
/// walks groups nor compiles policies. Compiled policies are kept by their text, across revisions.
final class RightsCache: Sendable {
    private struct State {
        var version = DocumentVersion(timeline: 0, revision: 0)
        var rights: [IAMSubject: IAMRights] = [:]
        var rightsBytes = 0
        var policies: [[UInt8]: Policy] = [:]
        var policyBytes = 0
    }

    private let loader: DocumentLoader
    private let state = Mutex(State())

    init(loader: DocumentLoader) { self.loader = loader }

    /// - Parameter suspension: Why the principal has no rights. Called unless they are cached.
    /// - Throws: `AccessDenied` if the principal no longer exists, or is suspended.
    func rights(of subject: IAMSubject, in directory: IAMDirectory, suspension: () -> String?)
        throws(S3Error) -> IAMRights
    {
        let version = directory.version
        if let cached = state.withLock({ $0.version >= version ? $0.rights[subject] : nil }) {
            return cached
        }
        if let reason = suspension() { throw S3Error(.accessDenied, reason, reason: .userDisabled) }
        let found = try directory.rights(
            of: subject, corrected: { [loader] in loader.corrections?.documents(for: $0, in: $1) }
        ) { text throws(S3Error) in
            try policy(text, of: subject.account)
        }
        guard let rights = found else {
            throw S3Error(
                .accessDenied,
                "The user, role or identity provider of these credentials has been deleted.",
                reason: .sessionRevoked)
        }
        var bytes =
            AccessLimits.documentEntryBytes + rights.policyCount * AccessLimits.policyReferenceBytes
        if case .session = subject { bytes += AccessLimits.roleTokenBytesMax }
        state.withLock { [bytes] state in
            guard version >= state.version else { return }
            if version > state.version || state.rightsBytes > AccessLimits.rightsCacheBytes {
                (state.version, state.rights, state.rightsBytes) = (version, [:], 0)
            }
            state.rights[subject] = rights
            state.rightsBytes += bytes
        }
        return rights
    }

    private func policy(_ text: String, of account: String) throws(S3Error) -> Policy {
        let key = Array(text.utf8)
        if let cached = state.withLock({ $0.policies[key] }) { return cached }
        let policy = try loader.identityPolicy(text, of: account)
        state.withLock { state in
            // The rights go too, because they would keep the policies in memory.
            if state.policyBytes > AccessLimits.identityPolicyCacheBytes {
                state = State(version: state.version)
            }
            state.policies[key] = policy
            state.policyBytes += key.count + policy.memoryBytes
        }
        return policy
    }
}
