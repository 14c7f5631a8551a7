import Core
import Foundation
import Messages
import ObjectStore
import Synchronization

/// Brings one key up to date for a pass. Each version that differs ends up imported, overridden,
/// confirmed gone at the source, or reported as failed.
package struct KeyCopy: Sendable {
    private static let lost: String =
        "its copy has lost its data, and is not replaced because it may have been edited here or has "
        + "a compliance retention: download it from the source and upload it here. Then delete "
        + "this version, or if it is locked, accept the failure"

    private final class HeaderName: Sendable { let value = Mutex<String?>(nil) }

    private let context: ImportContext
    private let isThorough: Bool
    private let report: @Sendable (ImportOutcome) async throws -> Void

    /// - Parameter isThorough: Compare the metadata of versions that have no fingerprint, and
    ///   report headers that were copied with losses.
    package init(
        _ context: ImportContext, isThorough: Bool,
        report: @escaping @Sendable (ImportOutcome) async throws -> Void
    ) {
        self.context = context
        self.isThorough = isThorough
        self.report = report
    }

    /// A quick test that spares most keys of a later pass a plan.
    package static func isUpToDate(_ history: KeyHistory, isThorough: Bool) -> Bool {
        !history.isTruncated
            && history.source.elementsEqual(history.local) { listed, stored in
                listed.version == stored.version && listed.isSameWrite(as: stored)
                    && listed.origin.fingerprint == stored.origin.fingerprint
                    && (!isThorough || listed.origin.fingerprint != 0)
            }
    }

    /// The caller holds a lane.
    ///
    /// - Parameters:
    ///   - history: From listings of any age.
    ///   - unreadable: The ids of stored versions that have lost their data.
    /// - Throws: Only errors that end the pass.
    package func run(_ history: KeyHistory, unreadable: Set<Data> = []) async throws {
        do {
            try await converge(try await removing(unreadable, from: history))
        } catch {
            switch ImportFault.of(error) {
            case .failed(let reason), .stale(let reason):
                try await report(.failed(version: nil, reason: reason))
            case nil: throw error
            }
        }
    }

    /// Clients then read those versions from the source, until they are copied again.
    private func removing(_ ids: Set<Data>, from history: KeyHistory) async throws -> KeyHistory {
        var rest = history
        for old in history.local where old.hasOrigin && ids.contains(old.version) {
            let step = ImportStep(
                action: .remove, listed: old, stored: old, sequence: old.origin.sequence)
            do {
                if old.origin.isEdited { throw ImportFault.overtaken }
                _ = try await VersionCopy(context, step).run()
                rest.local.removeAll { $0.version == old.version }
            } catch {
                if ImportFault.of(error) == nil { throw error }
                try await report(.failed(version: VersionID(bytes: old.version), reason: Self.lost))
            }
        }
        return rest
    }

    private func converge(_ first: KeyHistory) async throws {
        var history = first
        var pending = first.source
        var failed: Set<Data> = []
        for attempt in 1...ImportBounds.plansMax {
            if attempt > 1 {
                history = try await context.retrying {
                    try await ImportService(context.objects).history(
                        of: ObjectKey(first.key), in: context.target)
                }
            }
            try history.requireComplete()
            let unlisted = try await context.unlisted(history.local + pending, in: history)
            if !unlisted.isEmpty {
                if attempt == 1 { continue }
                history.insert(unlisted: unlisted)
                history = try await ImportService(context.objects).withOverrides(
                    [history], in: context.bucket.id)[
                        0]
            }
            let steps = ImportPlan(history) { isThorough && $0.origin.fingerprint == 0 }
                .steps.filter { !failed.contains($0.listed.version) }
            if attempt == 1, steps.contains(where: \.reliesOnListing) { continue }
            let faults = try await context.lanes.map(steps) {
                try await perform($0, isLastAttempt: attempt == ImportBounds.plansMax)
            }
            pending = []
            for (step, fault) in zip(steps, faults) {
                if case .stale = fault { pending.append(step.listed) }
                if case .failed = fault { failed.insert(step.listed.version) }
            }
            if pending.isEmpty { return }
        }
    }

    private func perform(_ step: ImportStep, isLastAttempt: Bool) async throws -> ImportFault? {
        let outcome: ImportOutcome
        if step.action != .put { try await context.charge(0) }
        let undecoded = HeaderName()
        do {
            var copy = try VersionCopy(context, step)
            copy.noteUndecodedHeader = { name in undecoded.value.withLock { $0 = name } }
            outcome = try await copy.run()
        } catch {
            try Task.checkCancellation()
            switch ImportFault.of(error) {
            case .stale(let reason) where !isLastAttempt: return .stale(reason)
            case .stale(let reason), .failed(let reason):
                let version = VersionID(bytes: step.listed.version)
                try await report(.failed(version: version, reason: reason))
                return .failed(reason)
            case nil: throw error
            }
        }
        try await report(outcome)
        guard isThorough, let name = undecoded.value.withLock({ $0 }) else { return nil }
        let reason =
            "it is copied, but its header \(name.printable) is not UTF-8 and has lost characters. "
            + "Correct the header at the source, or accept the failure"
        try await report(.failed(version: VersionID(bytes: step.listed.version), reason: reason))
        return .failed(reason)
    }
}

extension KeyHistory {
    func requireComplete() throws(ImportFault) {
        guard isTruncated else { return }
        throw .failed(
            "the key has more than \(ImportBounds.versionsPerKeyMax) versions; delete old ones")
    }
}
