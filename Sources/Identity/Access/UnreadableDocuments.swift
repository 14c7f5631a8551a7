import ClusterView
import Messages
import Synchronization

/// The stored documents that this gateway failed to parse, until they are replaced.
package final class UnreadableDocuments: Sendable {
    enum Subject: Hashable, Sendable {
        case bucket(String)
        case accessKey(String)
    }

    /// The most that the status reports at once. Others appear when these are replaced.
    private static let reportedMax = 4
    private static let subjectsMax = 1_000

    private let found = Mutex<[Subject: (kind: ProtoDocumentKind, version: DocumentVersion)]>([:])

    func add(_ kind: ProtoDocumentKind, of subject: Subject, at version: DocumentVersion) {
        found.withLock { if $0.count < Self.subjectsMax { $0[subject] = (kind, version) } }
    }

    package func problems(in state: ClusterState) -> [String] {
        let current = found.withLock { found in
            found = found.filter { subject, document in
                let revision: UInt64? =
                    switch subject {
                    case .bucket(let name): state.bucketsByName[name]?.documentsRevision
                    case .accessKey(let id): state.accessKeys[id]?.policyRevision
                    }
                guard let revision else { return false }
                return DocumentVersion(timeline: state.timeline, revision: revision)
                    <= document.version
            }
            return found
        }
        let lines = current.map { subject, document -> String in
            let (name, remedy) =
                switch subject {
                case .bucket(let name): ("bucket \(name)", "replace or delete it with the root key")
                case .accessKey(let id):
                    ("access key \(id)", "create a new key and delete this one")
                }
            return "the stored \(document.kind) of \(name) cannot be parsed, so requests that "
                + "need it are refused: \(remedy)"
        }
        return Array(lines.sorted().prefix(Self.reportedMax))
    }
}
