import Messages

/// The limits of IAM entities. None that AWS also has is below its default there.
package enum IAMLimits {
    /// In one account.
    package static func countMax(of kind: ProtoEntityKind) -> Int {
        switch kind {
        case .user: 5_000
        case .group: 500
        case .role: 1_000
        case .policy: 1_500
        case .provider: 100
        case .unknown, .UNRECOGNIZED: 0
        }
    }

    package static func nameBytesMax(of kind: ProtoEntityKind) -> Int {
        kind == .user || kind == .role ? 64 : 128
    }

    package static let pathBytesMax = 512
    package static let descriptionLengthMax = 1_000
    package static let tagsMax = 50
    package static let groupsPerUserMax = 10
    package static let attachedPoliciesMax = 20
    package static let versionsMax = 5
    /// Characters other than white space. The inline policies of an entity count together.
    package static let managedPolicySizeMax = 6_144
    package static let inlinePoliciesSizeMax = 10_240
    package static let trustPolicySizeMax = 4_096
    /// MinIO has no such limits, so an imported entity may have this many times the groups,
    /// attached policies and policy text. ``countMax(of:)`` does not count it.
    static let importedFactor = 50
    /// A role's `MaxSessionDuration`. The lower bound is the default.
    package static let sessionSeconds: ClosedRange<UInt32> = 3_600...43_200

    package static let keysPerUserMax = 2
    /// Beyond these only an administrator creates keys, so tenants cannot use up the cluster's.
    package static let keysPerAccountMax = 1_000
    package static let selfServiceKeysMax = 9_000

    /// A provider's URL, and each client id, claim, value and scope.
    package static let providerTextBytesMax = 255
    package static let clientIDsMax = 100
    package static let thumbprintsMax = 5
    package static let thumbprintBytes = 40
    package static let mappingsMax = 100
    package static let scopesMax = 20
    package static let clientSecretBytesMax = 1_024
    package static let certificatesBytesMax = 16 << 10
    package static let settingsBytesMax = 64 << 10
}
