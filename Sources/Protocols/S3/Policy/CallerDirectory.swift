import Core

/// The accounts, access keys and IAM entities that exist.
package struct CallerDirectory {
    /// By id, and by name in lower case.
    private var accounts: [String: [String]] = [:]
    /// By id and by name, in lower case.
    private var principals: [String: [IAMPrincipal]] = [:]
    let userOfKey: (String) -> String?

    /// - Parameter principals: The IAM users and the roles, and for each provider a federated
    ///   principal with its name.
    package init(
        users: [String], principals: [IAMPrincipal] = [], userOfKey: @escaping (String) -> String?
    ) {
        self.userOfKey = userOfKey
        for user in users {
            for key in [user.lowercased(), AccountID.of(user)] {
                accounts[key, default: []].append(user)
            }
        }
        for principal in principals {
            for key in [principal.name, principal.id] {
                self.principals[key.lowercased(), default: []].append(principal)
            }
        }
    }

    /// The accounts with this id, or this name in any case.
    func users(like name: String) -> [String] { accounts[name.lowercased()] ?? [] }

    func account(_ nameOrID: String) -> String? {
        users(like: nameOrID).first { AccountID.matches(nameOrID, account: $0) }
    }

    func principals(like name: String) -> [IAMPrincipal] { principals[name.lowercased()] ?? [] }

    /// - Parameter account: `nil` for any.
    func principal(_ kind: IAMPrincipal.Kind, like name: String, of account: String?)
        -> IAMPrincipal?
    {
        principals(like: name).first { $0.kind == kind && $0.account == account ?? $0.account }
    }
}
