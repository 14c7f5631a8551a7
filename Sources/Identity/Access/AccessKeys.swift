import ClusterView
import Core
import Foundation
import Messages
import Synchronization

/// The access keys that may sign requests, with their decrypted secrets: the root key from this
/// node's settings, and the keys in the catalogue.
package final class AccessKeys: Sendable {
    package struct Entry: Sendable {
        package let secret: String
        package let isEnabled: Bool
        package let isRoot: Bool
        /// 0 if the key never expires.
        package var expiresMilliseconds: Int64 = 0
        var lastUse: LastUse?
        package var user = UserName.builtIn
        /// 0: the key has no policy.
        package var policyRevision: UInt64 = 0
        /// Whether the key's user is disabled, which also makes `isEnabled` false.
        package var isUserDisabled = false
        /// Temporary credentials work only while this has the value that it had when they were
        /// issued. It changes when the key or its user is disabled, so that enabling them again
        /// revives no session.
        var sessionGeneration: UInt64 = 0
        /// The id of the IAM user that has the key; `nil` for an account key.
        package var iamUser: String?
        var isSelfNamed = false
    }

    /// When this gateway last authenticated a request with a key, in milliseconds since 1970.
    final class LastUse: Sendable {
        let milliseconds = Atomic<Int64>(0)
    }

    private struct State {
        var entries: [String: Entry] = [:]
        var stored: [String: ProtoAccessKey] = [:]
        var uses: [String: LastUse] = [:]
        var users: [String: ProtoUser] = [:]

        /// A user that does not exist counts as disabled.
        func isUserEnabled(of key: ProtoAccessKey) -> Bool {
            key.user.isEmpty || users[key.user]?.isEnabled == true
        }
    }

    private let root: (id: String, entry: Entry)?
    package let secretEncryptionKeys: @Sendable () -> [[UInt8]]
    private let state = Mutex(State())

    /// - Parameters:
    ///   - root: The root key, if there is one.
    ///   - secretEncryptionKeys: The keys that encrypt secrets, the current one first
    ///     (`AccessKeyEncryption`). A node that joins by a token gets them with its certificate,
    ///     and changed ones with the next.
    package init(
        root: (id: String, secret: String)?,
        secretEncryptionKeys: @escaping @Sendable () -> [[UInt8]]
    ) {
        self.root = root.map {
            ($0.id, Entry(secret: $0.secret, isEnabled: true, isRoot: true))
        }
        self.secretEncryptionKeys = secretEncryptionKeys
    }

    package func entry(_ id: String) -> Entry? {
        if let root, root.id == id { return root.entry }
        if let entry = state.withLock({ $0.entries[id] }) { return entry }
        // Retry a secret that could not be decrypted on arrival: its encryption key may be new.
        let state = state.withLock { $0 }
        return state.stored[id].flatMap { decryptedEntry($0, in: state) }
    }

    /// It rises when the account is disabled; `nil` while that is disabled or deleted.
    func sessionGeneration(ofAccount name: String) -> UInt32? {
        if name == UserName.builtIn { return 0 }
        return state.withLock {
            $0.users[name].flatMap { $0.isEnabled ? $0.sessionGeneration : nil }
        }
    }

    /// For the status: enabled keys whose secrets this gateway cannot decrypt.
    package var problem: String? {
        let state = state.withLock { $0 }
        guard state.entries.count < state.stored.count else { return nil }
        let known = secretEncryptionKeys()
        let unreadable = state.stored.values.first {
            $0.isEnabled && state.entries[$0.id] == nil && Self.secret(of: $0, by: known) == nil
        }
        return unreadable.map {
            "it refuses access keys that were created under another CLUSTER_SECRET, such as "
                + "\($0.id): add that value after the current one on all nodes and run "
                + "`dstnode key reseal`, or delete the keys that this command lists"
        }
    }

    /// The time of the last use, by key id, of the keys that were used on this gateway.
    package var lastUses: [String: Int64] {
        state.withLock { $0.uses }.mapValues { $0.milliseconds.load(ordering: .relaxed) }
            .filter { $0.value != 0 }
    }

    /// Replaces the keys with the cluster's current ones. It is called for every change of the
    /// cluster's state, so unchanged keys are not decrypted again.
    package func update(_ keys: [String: ProtoAccessKey], users: [String: ProtoUser] = [:]) {
        let old = state.withLock { $0 }
        if old.stored == keys, old.users == users { return }
        var new = State(entries: [:], stored: keys, users: users)
        for (id, key) in keys.prefix(AccessLimits.accessKeysMax) {
            new.uses[id] = old.uses[id] ?? LastUse()
            let isSame =
                old.stored[id] == key && old.users[key.user] == new.users[key.user]
            let entry = isSame ? old.entries[id] : decryptedEntry(key, in: new)
            new.entries[id] = entry
        }
        state.withLock { [new] in $0 = new }
    }

    private func decryptedEntry(_ key: ProtoAccessKey, in state: State) -> Entry? {
        let isUserEnabled = state.isUserEnabled(of: key)
        let userGeneration = state.users[key.user]?.sessionGeneration ?? 0
        return Self.secret(of: key, by: secretEncryptionKeys()).map {
            Entry(
                secret: $0, isEnabled: key.isEnabled && isUserEnabled, isRoot: false,
                expiresMilliseconds: key.expiresMs, lastUse: state.uses[key.id],
                user: UserName.user(ofOwner: key.user), policyRevision: key.policyRevision,
                isUserDisabled: !isUserEnabled,
                sessionGeneration: UInt64(userGeneration) << 32 | UInt64(key.sessionGeneration),
                iamUser: key.iamUser.isEmpty ? nil : key.iamUser, isSelfNamed: key.isSelfNamed)
        }
    }

    // MARK: Encryption of secrets

    /// - Parameter nonce: 12 random bytes.
    /// - Returns: `nil` until the encryption keys are known.
    package func encrypt(secret: String, id: String, nonce: [UInt8]) -> Data? {
        guard let key = secretEncryptionKeys().first else { return nil }
        var cipher = BlockCipher(key: key)
        let encrypted = cipher.encrypt(
            Array(secret.utf8), nonce: nonce, authenticating: Array(id.utf8))
        return Data(nonce + encrypted)
    }

    /// Re-encrypts under the current cluster secret the keys that only an older one decrypts.
    ///
    /// - Returns: Those keys, and the ids of the keys that no cluster secret decrypts.
    package func resealed() -> (keys: [ProtoAccessKey], unreadable: [String]) {
        let known = secretEncryptionKeys()
        var resealed: [ProtoAccessKey] = []
        var unreadable: [String] = []
        for var key in state.withLock({ $0.stored }).values {
            if Self.secret(of: key, by: known.prefix(1)) != nil { continue }
            let nonce = Randomness.system.bytes(BlockCipher.nonceBytes)
            if let secret = Self.secret(of: key, by: known.dropFirst()),
                let encrypted = encrypt(secret: secret, id: key.id, nonce: nonce)
            {
                key.encryptedSecret = encrypted
                resealed.append(key)
            } else {
                unreadable.append(key.id)
            }
        }
        return (resealed, unreadable.sorted())
    }

    static func secret(
        of key: ProtoAccessKey, by secretEncryptionKeys: some Sequence<[UInt8]>
    ) -> String? {
        let bytes = Array(key.encryptedSecret)
        guard bytes.count > BlockCipher.nonceBytes + BlockCipher.tagBytes else { return nil }
        for secretEncryptionKey in secretEncryptionKeys {
            var cipher = BlockCipher(key: secretEncryptionKey)
            let plain = cipher.decrypt(
                Array(bytes[BlockCipher.nonceBytes...]),
                nonce: Array(bytes[..<BlockCipher.nonceBytes]), authenticating: Array(key.id.utf8))
            if let plain { return String(decoding: plain, as: UTF8.self) }
        }
        return nil
    }
}
