import Core
import Messages
import ObjectStore

/// What the copies of one pass or request share: lanes, throttle, memory and retries.
package struct ImportContext: Sendable {
    let objects: ObjectService
    let target: BucketImport
    let lanes: TransferLanes
    /// Waits until so many bytes may be downloaded.
    let charge: @Sendable (Int) async throws -> Void
    /// `nil` for a client's request.
    var share: MemoryBudget?
    var partBytesMax = Limits.partBytesMax

    package init(
        _ objects: ObjectService, _ target: BucketImport, lanes: TransferLanes,
        charge: @escaping @Sendable (Int) async throws -> Void
    ) {
        self.objects = objects
        self.target = target
        self.lanes = lanes
        self.charge = charge
        share = ImportService(objects).importState.passShare
    }

    /// Not throttled, because a client is waiting.
    init(forRequest objects: ObjectService, _ target: BucketImport, share: MemoryBudget? = nil) {
        let lanes = TransferLanes(idle: ImportBounds.requestLanes - 1)
        self.init(objects, target, lanes: lanes) { _ in }
        self.share = share
    }

    var source: any ObjectSource { target.source }
    var bucket: BucketInfo { target.bucket }

    // MARK: Memory

    /// Pays for the start of a download, then takes memory: a small copy waits without any.
    func admit(download length: Int) async throws -> [MemoryBudget.Reservation] {
        try await charge(min(length, ImportBounds.prepaidBytes))
        let profile = objects.cluster.snapshot.erasureProfile(of: bucket.id)
        return try await reserve(
            ObjectService.memoryForWrite(of: length, profile)
                + min(length, ImportBounds.downloadBytes))
    }

    /// Copies queue for their share, so they leave the rest of the budget to clients.
    func reserve(_ bytes: Int) async throws -> [MemoryBudget.Reservation] {
        guard let share else {
            return [try await objects.budget.reserve(bytes, for: objects.caller)]
        }
        let counted = min(bytes, share.largeBytesMax)
        let isLarge = bytes > ObjectStoreLimits.smallStreamBytesMax
        while true {
            // The share has no timer. It refuses only when its queue is full of other copies.
            if let held = try? await share.reserveQueued(
                counted, isLarge: isLarge, for: objects.caller.client)
            {
                // The share is released last.
                return [try await objects.budget.reserve(bytes, for: objects.caller), held]
            }
            try await objects.clocks.sleep(for: ImportBounds.retryPause)
        }
    }

    // MARK: Retries

    /// Repeats `body` after transient errors. If the source keeps failing it but serves other
    /// requests, the object is at fault.
    func retrying<Value>(_ body: () async throws -> Value) async throws -> Value {
        var backoff = ImportBounds.backoff
        for attempt in 1... {
            let isLast = attempt == ImportBounds.attemptsMax
            do {
                return try await body()
            } catch SourceError.unavailable(let reason) {
                try Task.checkCancellation()
                // Before the last attempt too, so that a restart of the source fails no object.
                if attempt >= ImportBounds.attemptsMax - 1 { try await probeSource() }
                if isLast { throw ImportFault.failed(reason) }
            } catch let error as ObjectStoreError {
                guard !isLast, Self.isTransient(error) else { throw error }
            }
            try await objects.clocks.sleep(for: backoff.next())
        }
        preconditionFailure("the last attempt returns or throws")
    }

    private static func isTransient(_ error: ObjectStoreError) -> Bool {
        switch error {
        case .slowDown(.clusterFull), .slowDown(.coordinatorsFull):
            false
        case .slowDown, .uncertain, .badDigest, .incompleteBody: true
        default: false
        }
    }

    /// - Throws: Unless the source responds to a listing, and to a GET of a key that it lacks.
    private func probeSource() async throws {
        var request = SourceListRequest()
        request.limit = 1
        _ = try await source.list(request)
        let key = try ObjectKey("dstorage-probe-\(target.migration)")
        do {
            _ = try await source.read(key, version: .null, etag: "0", range: 0..<1)
        } catch {
            if ImportFault.of(error) == nil { throw error }
        }
    }
}
