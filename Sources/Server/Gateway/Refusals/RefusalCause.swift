import ObjectStore

/// Why a gateway refused a request, for causes that only requests reveal.
enum RefusalCause: Hashable, Sendable {
    case memory, requestLimit, clockAhead, chunkTooOld, bucketLimit
    case quota(bucket: String)
    case accountLimit(String)
    /// Storage nodes or coordinators did not serve this gateway.
    case peers
    /// An identity provider serves its keys, but fails to complete sign-ins.
    case signIn
    /// The source of a migration did not serve a request that read through to it.
    case migrationSource

    /// - Returns: `nil` for a client's own error, and for causes that the status derives from the
    ///   cluster's state.
    static func of(
        _ error: ObjectStoreError, bucket: @autoclosure () -> String?
    ) -> (cause: RefusalCause, reason: String)? {
        switch error {
        case .quotaExceeded:
            bucket().map { (.quota(bucket: $0), "bucket \($0) would exceed its quota") }
        case .tooManyBuckets: (.bucketLimit, "the cluster has reached its bucket limit")
        case .slowDown(let cause):
            switch cause {
            case .clusterFull, .coordinatorsFull, .fenceAdopted: nil
            case .memoryInUse: (.memory, cause.summary)
            case .clockAhead: (.clockAhead, cause.summary)
            case .chunkTooOld: (.chunkTooOld, cause.summary)
            case .source(let failure):
                (.migrationSource, "the migration's source did not serve them. Cause: \(failure)")
            case .shareInUse, .bucketRecreated, .other: (.peers, cause.description)
            }
        case .uncertain(let text): (.peers, text)
        default: nil
        }
    }

    /// How long refusals must continue to be a problem. `nil` for limits that work as intended.
    var toleratedMilliseconds: UInt64? {
        switch self {
        case .quota, .bucketLimit, .accountLimit: nil
        case .clockAhead: 0
        case .memory, .requestLimit, .chunkTooOld, .peers, .signIn, .migrationSource: 10_000
        }
    }

    /// Whether there is one such cause for each bucket or account.
    var isOfTenant: Bool {
        switch self {
        case .quota, .accountLimit: true
        default: false
        }
    }

    var remedy: String {
        switch self {
        case .memory: "Raise GATEWAY_MEMORY, or add gateways"
        case .requestLimit: "Add gateways, or lower the clients' concurrency"
        case .clockAhead: "Check NTP on this gateway and the coordinators"
        case .chunkTooOld: "Check NTP on this gateway, upload in smaller parts, or raise SWEEP_AGE"
        case .signIn: "Check the log of the provider, and the network from this gateway to it"
        case .migrationSource:
            "See `dstnode migrate status`, and check the network from this gateway to the source"
        case .bucketLimit: "Delete unused buckets"
        case .accountLimit: "See or raise it with `dstnode account limit`"
        case .quota:
            "Raise it with `dstnode bucket quota`, or delete objects, versions and uploads"
        case .peers:
            "If all nodes are up, check the network from this gateway to them, and their load "
                + "and logs"
        }
    }
}
