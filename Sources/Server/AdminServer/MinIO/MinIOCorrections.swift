import Access
import Core
import IAM
import Messages
import MinIO
import Synchronization

/// Corrects policies that an earlier release translated wrongly from MinIO's language, with
/// `StoredTranslation`. It caches the results, which are slow to compute.
package final class MinIOCorrections: PolicyCorrections {
    private struct Entry {
        let versions: [ProtoPolicyVersion]
        let documents: [String]?
    }

    /// More than a cluster can have, so the cache is emptied only after many have been deleted.
    private static let entriesMax: Int = 100_000

    private let rootName: String
    /// By the id of a policy's first part.
    private let entries: Mutex<[String: Entry]> = Mutex([:])

    package init(rootName: String?) { self.rootName = rootName ?? UserName.builtIn }

    /// The first part of a policy gets all its statements, and the others keep only their denials.
    package func documents(for policy: IAMEntity, in account: IAMAccount) -> [String]? {
        guard policy.hasMinio || !policy.minIOSource.isEmpty else { return nil }
        let all: [IAMEntity] = account.importedPolicies(named: policy.minIOName)
        let parts: [IAMEntity] = all.contains { $0.id == policy.id } ? all : [policy]
        guard let corrected = corrected(parts) else { return nil }
        if parts[0].id == policy.id { return corrected }
        return policy.defaultDocument.map { [StoredTranslation.denials(in: $0)] }
    }

    private func corrected(_ parts: [IAMEntity]) -> [String]? {
        let versions: [ProtoPolicyVersion] = parts.flatMap { part in
            part.versions.filter { $0.number == part.defaultVersion }
        }
        if let known = entries.withLock({ $0[parts[0].id] }), known.versions == versions {
            return known.documents
        }
        let entry: Entry = Entry(versions: versions, documents: StoredTranslation.corrected(parts))
        entries.withLock { entries in
            if entries.count >= Self.entriesMax { entries = [:] }
            entries[parts[0].id] = entry
        }
        return entry.documents
    }

    package func document(forKeyPolicy stored: [UInt8], of user: IAMEntity?) -> [UInt8]? {
        StoredTranslation.corrected(keyPolicy: stored, of: user, rootName: rootName)
    }
}
