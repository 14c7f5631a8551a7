import Core
import Foundation
import Messages
import ObjectStore

/// Imports the one version that a client's request needs, ahead of the pass.
struct RequestImport: Sendable {
    let context: ImportContext
    let key: ObjectKey
    /// `nil`: the current one.
    let version: VersionID?

    private var objects: ObjectService { context.objects }

    func run() async throws {
        for attempt in 1...ImportBounds.plansMax {
            do {
                guard let history = try await history(acceptsUnlisted: attempt > 1) else { return }
                let isCurrent = try await context.lanes.map(steps(history)) {
                    try await perform($0)
                }
                if !isCurrent.contains(false) { return }
            } catch {
                guard case .stale = ImportFault.of(error) else { throw error }
            }
        }
        throw ObjectStoreError.slowDown("the object kept changing while it was being migrated")
    }

    /// - Returns: `nil`, without a request to the source, if a client's change decides.
    private func history(acceptsUnlisted: Bool) async throws -> KeyHistory? {
        let bucket = context.bucket.id
        if let version {
            let name = ProtoVersionName.with { ($0.key, $0.version) = (key.data, version.data) }
            if try await ImportService(objects).overrides([name], in: bucket) == [true] {
                return nil
            }
        }
        let local = try await ImportService(objects).storedVersions(of: key.bytes, in: bucket)
        let stored = local.versions.first { version == nil || $0.version == version?.data }
        if stored?.hasOrigin == false { return nil }
        var listing = VersionStream(context.source, prefix: key.bytes)
        let listed = try await listing.take(key.bytes)
        var history = KeyHistory(key: key.bytes, source: listed, local: local)
        try history.requireComplete()
        var unlisted = try await context.unlisted(history.local.filter(isRelevant), in: history)
        if unlisted.isEmpty, !history.source.contains(where: isRelevant),
            let found = try await context.lookUp(key, version: version)
        {
            unlisted = [found]
        }
        // It may just have been written, and the next listing gives its exact time.
        guard unlisted.isEmpty || acceptsUnlisted else { throw ImportFault.changed }
        history.insert(unlisted: unlisted)
        return try await ImportService(objects).withOverrides([history], in: bucket)[0]
    }

    private func isRelevant(_ listed: ProtoListedVersion) -> Bool {
        version == nil || listed.version == version?.data
    }

    /// The version's own step, and those that give it the right place in the history.
    private func steps(_ history: KeyHistory) -> [ImportStep] {
        let edited = history.local.filter(\.origin.isEdited)
        // An edited null version also hides the source's later null versions.
        let current = history.source.first { listed in
            !history.overridden.contains(listed.version)
                || edited.contains { $0.version == listed.version && $0.isSameWrite(as: listed) }
        }
        let wanted = version?.data ?? current?.version
        let steps = ImportPlan(history) { $0.version == wanted }.steps
        let sequence =
            steps.first { $0.listed.version == wanted }?.sequence
            ?? history.local.first { $0.version == wanted }?.origin.sequence ?? 0
        return steps.filter { step in
            if step.listed.version == wanted { return true }
            switch step.action {
            case .remove: return version == nil
            case .move, .update: return step.moves
            default: return version == nil && step.stored?.origin.sequence ?? 0 > sequence
            }
        }
    }

    /// - Returns: `false` after a copy that another request began, which may have read the source
    ///   before this request arrived.
    private func perform(_ step: ImportStep) async throws -> Bool {
        guard step.action == .put, step.listed.size >= ImportBounds.backgroundBytesMin else {
            _ = try await VersionCopy(context, step).run()
            return true
        }
        let state = ImportService(objects).importState
        // The copy outlives the request, so it must not hold its account's share of the memory.
        var caller: Caller = objects.caller
        caller.transfer = nil
        let own = ImportContext(
            forRequest: objects.acting(for: caller), context.target, share: state.backgroundShare)
        return try await state.background.run(VersionCopy(own, step))
    }
}
