import Messages
import S3

extension IAMDirectory {
    /// All that a policy can name, for a `CallerDirectory`.
    package var principals: [IAMPrincipal] {
        let kinds: [(ProtoEntityKind, IAMPrincipal.Kind)] = [
            (.user, .user), (.role, .role), (.provider, .federated),
        ]
        return accounts.values.flatMap { account in
            kinds.flatMap { stored, kind in
                account.all(stored).map {
                    IAMPrincipal(
                        kind: kind, account: $0.account, id: $0.id, name: $0.name, path: $0.path)
                }
            }
        }
    }
}
