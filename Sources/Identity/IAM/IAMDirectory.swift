import Core
import Messages

/// The entities of all accounts, at one revision of the catalogue.
package struct IAMDirectory: Sendable {
    package internal(set) var timeline: UInt64
    package internal(set) var revision: UInt64 = 0
    /// By name; only those that have entities.
    package private(set) var accounts: [String: IAMAccount] = [:]

    package init(timeline: UInt64 = 0) { self.timeline = timeline }

    package subscript(account name: String) -> IAMAccount {
        accounts[name] ?? IAMAccount(name: name)
    }

    /// The cluster's registration of a provider's issuer. Without it, the provider has no effect.
    package func registration(of provider: IAMEntity) -> IAMEntity? {
        let found = self[account: UserName.builtIn].entity(.provider, named: provider.name)
        return found?.provider.url == provider.provider.url ? found : nil
    }

    package mutating func apply(_ change: IAMChange, to account: String) {
        accounts[account, default: IAMAccount(name: account)].apply(change)
        if accounts[account]?.isEmpty == true { accounts[account] = nil }
    }
}

/// Brings a directory up to date from pages of the catalogue's feed. Between pages it may hold half
/// of a change, so only the last page yields a directory.
package struct IAMDirectoryUpdate: Sendable {
    private var directory: IAMDirectory
    /// The revision from which to request the next page.
    package private(set) var since: UInt64

    package init(from directory: IAMDirectory) {
        self.directory = directory
        since = directory.revision
    }

    /// - Returns: `nil` if another page is needed.
    package mutating func add(_ page: ProtoIAMChanges) -> IAMDirectory? {
        if since == 0 {
            (directory.timeline, directory.revision) = (page.timeline, page.revision)
        }
        let known = max(directory.revision, since)
        guard page.timeline == directory.timeline, page.prunedRevision <= known,
            known <= page.revision
        else {
            self = Self(from: IAMDirectory())
            return nil
        }
        for entity in page.deleted {
            directory.apply(.init(delete: [entity.id]), to: entity.account)
        }
        for entity in page.entities { directory.apply(.init(put: [entity]), to: entity.account) }
        since = page.next
        guard page.next == 0 else { return nil }
        directory.revision = page.revision
        return directory
    }
}
