/// Fixed error texts, mostly of ``ObjectStoreError/slowDown(_:)``. The gateway matches on them to
/// distinguish the causes.
extension ObjectStoreError {
    package static let memoryInUse = "all memory for requests is in use: see GATEWAY_MEMORY"
    package static let shareInUse = "the account's share of the memory for requests is in use"
    /// The prefix of ``ObjectStoreError/quotaExceeded(_:)`` for an account quota.
    package static let accountQuota = "The bucket owner's account quota"
    package static let clockAhead = "this gateway's clock is ahead of the range leader's"
    /// A prefix, followed by details.
    package static let chunkTooOld =
        "storing the bytes took longer than SWEEP_AGE, or this gateway's clock is behind"
    package static let fenceAdopted =
        "the sweep fence is ahead of the clocks; this gateway now dates new chunks at the fence"
}
