/// Why an operation failed with ``ObjectStoreError/slowDown(_:)``. Code decides by the case, and
/// the description is for people.
package enum SlowDownCause: Hashable, Sendable {
    /// Too few storage nodes have free space.
    case clusterFull
    /// Too few coordinators have free space.
    case coordinatorsFull
    /// The gateway's memory budget is exhausted.
    case memoryInUse
    /// The ``MemoryShare`` of an account with a bandwidth limit is exhausted.
    case shareInUse
    /// This gateway's clock is ahead of the catalogue leader's.
    case clockAhead
    /// A chunk was created before the sweep fence, the cut-off time before which unreferenced
    /// chunks may be deleted, so the catalogue refused to reference it.
    case chunkTooOld(detail: String)
    /// The same, but the sweep fence lies in the future. This gateway dates new chunks at the fence
    /// from then on, so a retry succeeds.
    case fenceAdopted
    /// The bucket's name means another bucket than when the upload began.
    case bucketRecreated(name: String)
    /// The store from which the bucket is being migrated failed to serve a request.
    case source(SourceFailure)
    /// A cause that no code needs to tell apart. A string literal creates one.
    case other(String)

    package enum SourceFailure: Hashable, Sendable, CustomStringConvertible {
        /// The source replaced the object during a read. ``ObjectService`` restarts the operation.
        case objectChanged
        /// The operation continues with local data.
        case migrationEnded
        case other(String)

        package var description: String {
            switch self {
            case .objectChanged: "the object kept changing while it was read"
            case .migrationEnded: "the migration has ended"
            case .other(let text): text
            }
        }
    }

    /// The description without the details of one request.
    package var summary: String {
        switch self {
        case .clusterFull:
            "The cluster is full. Add storage nodes or disk space, or delete objects."
        case .coordinatorsFull:
            "The cluster is full: the coordinators are out of disk space. Enlarge their disks, or "
                + "delete objects."
        case .memoryInUse: "all memory for requests is in use: see GATEWAY_MEMORY"
        case .shareInUse: "the account's share of the memory for requests is in use"
        case .clockAhead: "this gateway's clock is ahead of the range leader's"
        case .chunkTooOld:
            "storing the bytes took longer than SWEEP_AGE, or this gateway's clock is behind"
        case .fenceAdopted:
            "the sweep fence is ahead of the clocks; this gateway now dates new chunks at the fence"
        case .bucketRecreated(let name):
            "bucket \(name) was deleted and created again during the upload"
        case .source:
            "This bucket is being migrated, and its source did not serve the request. Retry later, or "
                + "ask the administrator to check the migration."
        case .other(let text): text
        }
    }
}

extension SlowDownCause: CustomStringConvertible, CustomDebugStringConvertible {
    package var description: String {
        switch self {
        case .chunkTooOld(let detail): "\(summary): \(detail)"
        case .source(let failure): "\(summary) Cause: \(failure)"
        default: summary
        }
    }

    /// Used where the whole error is interpolated.
    package var debugDescription: String { description.debugDescription }
}

extension SlowDownCause: ExpressibleByStringInterpolation {
    package init(stringLiteral text: String) { self = .other(text) }
}
