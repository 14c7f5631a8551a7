/// The limits of this module.
package enum MinIOLimits {
    package static let archiveBytesMax = 8 << 20
    /// One file of the archive, inflated.
    static let fileBytesMax = 16 << 20
    /// All of its files, inflated.
    static let contentBytesMax = 24 << 20
    /// One user, group, policy or mapping.
    static let entryBytesMax = 1 << 20
    static let entryValuesMax = 50_000
    /// The JSON values of all entries, and the names in mappings.
    static let valuesMax = 500_000
    /// Policies, groups or service accounts. Those that cannot be imported count too.
    static let entriesMax = 20_000
    static let mappingsMax = 100_000
    static let mappedPoliciesMax = 1_000
    /// The name of an entry. A mapping's may be an LDAP DN.
    static let nameBytesMax = 1_024
    /// See ``SourcePolicy/weight``. A policy counts once for each time that it is translated.
    static let policyWeightMax = 200_000
    static let attachmentsMax = 1_000_000
    /// What the report says about one policy, and the length of one reason.
    static let lossesMax = 20
    static let reasonLengthMax = 500
    /// What an import holds of `GATEWAY_MEMORY`.
    package static let memoryBytes = 64 << 20
    static let jsonDepthMax = 32
    static let accessKeyBytes = 3...128
    static let secretBytes = 8...200
    /// The entities of one catalogue command.
    static let batchCountMax = 1_000
    static let batchBytesMax = 768 << 10
    /// The catalogue's limits, which a plan checks before anything is changed.
    static let accessKeysMax = 10_000
    static let entityBytes = 512...(256 << 10)
    static let accountBytesMax = 8 << 20
    static let clusterBytesMax = 64 << 20
    /// A policy whose text is kept beside its translation, without white space.
    static let sourceBytesMax = 20 << 10
    static let sourceWeightMax = 2_000
    /// Of a service account, as in MinIO.
    static let keyPolicyBytesMax = 4_096
    static let keyNameBytesMax = 32
    static let keySummaryBytesMax = 256
    /// Beyond this only an administrator creates keys for a user.
    static let selfServiceKeysMax = 100
    /// Names that one message lists.
    static let namesShownMax = 5
}

extension [String] {
    /// `a, b and 3 more`
    var abridged: String {
        let rest = count - MinIOLimits.namesShownMax
        return prefix(MinIOLimits.namesShownMax).joined(separator: ", ")
            + (rest > 0 ? " and \(rest) more" : "")
    }
}

extension String {
    /// A reason may quote any text of the archive.
    var shortened: String {
        guard utf8.count > MinIOLimits.reasonLengthMax else { return self }
        return String(decoding: utf8.prefix(MinIOLimits.reasonLengthMax), as: UTF8.self) + "…"
    }
}
