import S3
import Synchronization

/// Refuses the requests that would get a false 404 or InvalidAccessKeyId during a take-over.
package final class TakeoverGate: Sendable {
    private struct State {
        var unreadiness: String?
        var unopened: Set<String> = []
    }

    static let starting = "MinIO's volume is being taken over"

    private let state = Mutex(State())
    private let restricts = Atomic(false)

    /// One atomic load, for every request.
    package var isRestricting: Bool { restricts.load(ordering: .acquiring) }

    package internal(set) var unreadiness: String? {
        get { state.withLock { $0.unreadiness } }
        set { change { $0.unreadiness = newValue } }
    }

    /// MinIO's buckets that cannot be served.
    var unopened: Set<String> {
        get { state.withLock { $0.unopened } }
        set { change { $0.unopened = newValue } }
    }

    /// Precedes authentication, so the errors have no details.
    package func refusal(bucket: String?) -> S3Error? {
        if unreadiness != nil {
            return S3Error(.serviceUnavailable, "The gateway is not ready: \(Self.starting).")
        }
        guard let bucket, unopened.contains(bucket) else { return nil }
        return S3Error(
            .serviceUnavailable,
            "The bucket cannot be read from MinIO's volume. See `dstnode migrate failures`.")
    }

    private func change(_ edit: (inout State) -> Void) {
        state.withLock {
            edit(&$0)
            restricts.store($0.unreadiness != nil || !$0.unopened.isEmpty, ordering: .releasing)
        }
    }
}
