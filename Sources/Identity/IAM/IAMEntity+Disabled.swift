import Messages

/// MinIO can disable a user or a group. Here that is an inline policy which denies everything to
/// the user's keys, or to the group's members.
extension IAMEntity {
    private static let disabledHere = "minio-disabled"
    /// An import manages the inline policies with this prefix.
    private static let disabledInArchive = "minio-import-disabled"
    private static let denyEverything =
        #"{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"*","Resource":"*"}]}"#

    package var isDisabled: Bool { inlinePolicies.contains(where: Self.disables) }

    package static func disables(_ policy: ProtoInlinePolicy) -> Bool {
        [disabledHere, disabledInArchive].contains(policy.name) && policy.document == denyEverything
    }

    package mutating func enable() { inlinePolicies.removeAll(where: Self.disables) }

    /// - Parameter byArchive: The next import may undo it.
    package mutating func disable(byArchive: Bool = false) {
        let name = byArchive ? Self.disabledInArchive : Self.disabledHere
        inlinePolicies.removeAll { $0.name == name }
        inlinePolicies.append(.with { ($0.name, $0.document) = (name, Self.denyEverything) })
    }

    /// For a user that owns a root key's service accounts: the id of that key. `nil` for users that
    /// were imported from a MinIO with another root user.
    package var rootKeyID: String? { minio.isRoot && !minio.name.isEmpty ? minio.name : nil }
}

extension IAMAccount {
    /// Why neither the user's keys nor the role sessions that they have started may be used.
    package func suspension(ofUser id: String, rootKeyID: String?) -> String? {
        guard let user = self[id: id] else { return nil }
        if let parent = user.rootKeyID, let rootKeyID, parent != rootKeyID {
            return "This service account belongs to a former root key."
        }
        let isDisabled =
            user.isDisabled || user.groups.contains { self[id: $0]?.isDisabled == true }
        return isDisabled
            ? "The user of these credentials, or one of its groups, is disabled." : nil
    }
}
