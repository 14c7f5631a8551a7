import ClusterView
import Core
import Logging
import Messages
import S3
import Vault

/// A gateway's requests to Vault for the key ring. It has slots decrypted, checks that this still
/// works, and gets a new value when the transit key has a new version.
actor TransitSlots {
    /// The inputs of a check. If they change, the next check runs at once.
    private struct CheckInputs: Equatable {
        var slots: [[TransitCiphertext]] = []
        var mayAddSlot = false
    }

    private let vault: VaultClient
    private let check: EncryptionKeyCheck
    private let clocks: any Clocks
    private let logger: Logger
    private var checked = CheckInputs()
    private var dueAt: UInt64 = 0

    init(vault: VaultClient, check: EncryptionKeyCheck, clocks: any Clocks, logger: Logger) {
        self.vault = vault
        self.check = check
        self.clocks = clocks
        self.logger = logger
    }

    private var inputs: CheckInputs {
        let view = check.loaded.view
        return CheckInputs(
            slots: view.ring.allRings.map(\.transitCiphertexts),
            mayAddSlot: view.isDecrypted || check.mayCreateRing)
    }

    /// Asks Vault, if that is due.
    ///
    /// - Returns: A ring with a new slot, to be proposed.
    func refresh() async throws -> ProtoKeyRing? {
        let current = inputs
        guard current != checked || clocks.monotonic.milliseconds >= dueAt else { return nil }
        checked = current
        var failure = await decryptSlots()
        var proposal: ProtoKeyRing?
        do throws(VaultError) {
            proposal = try await ringWithNewSlot()
        } catch {
            failure = failure ?? error
        }
        try Task.checkCancellation()
        record(failure)
        let isSettled = failure == nil && proposal == nil
        let pause = isSettled ? vault.settings.checkInterval : VaultLimits.retryPause
        dueAt = clocks.monotonic.milliseconds + pause.wholeMilliseconds
        return proposal
    }

    /// The ring with a first value that Vault decrypts now: a new one, if the key was replaced.
    func viewToAdopt() async throws -> KeyRingView {
        guard let key = vault.settings.ringKey else { return check.loaded.view }
        do throws(VaultError) {
            if let slot = check.access.firstSlot(in: check.loaded.view.ring) {
                guard let failure = await decrypt(slot) else { return check.loaded.view }
                guard failure.kind == .refused else { throw failure }
            }
            let slot = try await verified(try await vault.generateDataKey(under: key), under: key)
            return check.access.view(of: check.loaded.view.ring, first: slot)
        } catch {
            throw S3Error(.serviceUnavailable, "\(error).")
        }
    }

    /// - Returns: A failure that would keep this gateway from starting. Older slots are allowed to
    ///   fail.
    private func decryptSlots() async -> VaultError? {
        let access = check.access
        let ring = check.loaded.view.ring
        let first = access.firstSlot(in: ring)
        var firstFailure: VaultError?
        var otherFailure: VaultError?
        if let first { firstFailure = await decrypt(first) }
        for slot in access.undecrypted(in: ring) where slot != first {
            let failure = await decrypt(slot)
            otherFailure = otherFailure ?? failure
        }
        return firstFailure ?? (check.loaded.view.isDecrypted ? nil : otherFailure)
    }

    private func decrypt(_ slot: TransitCiphertext) async -> VaultError? {
        do {
            check.add(try await vault.decrypt(slot.text, under: slot.key), of: slot)
            return nil
        } catch {
            return error
        }
    }

    /// A data key reveals the latest version, so the token need not read the key's metadata.
    private func ringWithNewSlot() async throws(VaultError) -> ProtoKeyRing? {
        guard let key = vault.settings.ringKey, inputs.mayAddSlot else { return nil }
        let fresh = try await vault.generateDataKey(under: key)
        let ring = check.loaded.view.ring
        let version = check.access.firstSlot(in: ring).map { VaultDataKey.version(of: $0.text) }
        guard fresh.version > version ?? 0 else { return nil }
        let slot = try await verified(fresh, under: key)
        let view = check.access.view(of: ring, first: slot)
        return view.exists ? view.extended(random: .system) : view.created(random: .system)
    }

    /// Uses the value as Vault decrypts it: an undecryptable slot would lock gateways out.
    private func verified(
        _ fresh: VaultDataKey, under key: String
    ) async throws(VaultError) -> TransitCiphertext {
        let slot = TransitCiphertext(key: key, text: fresh.ciphertext)
        if let failure = await decrypt(slot) { throw failure }
        return slot
    }

    private func record(_ failure: VaultError?) {
        guard failure != check.transitFailure else { return }
        check.transitFailure = failure
        guard let failure else { return logger.notice("the key ring's transit key works again") }
        logger.error("cannot use the key ring's transit key", metadata: ["reason": "\(failure)"])
    }
}
