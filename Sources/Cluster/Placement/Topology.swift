import Core

/// Decides which erasure profiles (K data + M parity fragments) a set of disks can hold, and which
/// one the setting `ERASURE_CODING=auto` selects. Each storage node is one disk.
package struct Topology: Sendable {
    package enum Domain: String, Sendable {
        case zone, machine
    }

    /// Why a profile cannot be used.
    package enum Refusal: Equatable, Sendable, CustomStringConvertible {
        case tooFewDisks(ErasureProfile, disks: Int)
        /// Small chunks stay replicated, and would be less safe than large ones.
        case tooFewCopies(ErasureProfile, copies: Int)
        /// One of `count` zones or machines would hold `fragments` of a chunk, more than M.
        case crowded(ErasureProfile, Domain, count: Int, fragments: Int)

        /// Whether an operator may accept the risk with `--force`.
        package var isOverridable: Bool { if case .crowded = self { true } else { false } }

        package var description: String {
            switch self {
            case .tooFewDisks(let profile, let disks):
                "\(profile) needs \(profile.width) disks, and the cluster has \(disks): add "
                    + "\(profile.width - disks) more, as storage nodes or in DATA_PATHS"
            case .tooFewCopies(let profile, let copies):
                "\(profile) needs a REPLICATION_FACTOR of \(profile.copiesNeeded) for small "
                    + "chunks, and it is \(copies): run `dstnode settings set REPLICATION_FACTOR "
                    + "\(profile.copiesNeeded)`"
            case .crowded(let profile, let domain, let count, let fragments):
                "\(profile) may lose \(profile.parityCount) of \(profile.width) fragments, and one "
                    + "of the \(count) \(domain)s would hold \(fragments), whereas copies survive "
                    + "its loss: spread the disks over more \(domain)s, or choose another profile"
            }
        }
    }

    /// The profiles that `auto` chooses from, the narrowest first.
    package static let autoProfiles = ["2+2", "3+2", "4+2", "6+3", "8+4"].compactMap {
        ErasureProfile($0)
    }

    package let diskCount: Int
    private let domains: FailureDomains
    private let replicationFactor: Int

    package init(nodes: [LayoutNode], replicationFactor: Int) {
        diskCount = nodes.count
        domains = FailureDomains(nodes)
        self.replicationFactor = replicationFactor
    }

    package var machineCount: Int { domains.machines.count }

    /// The widest of ``autoProfiles`` that is not refused; `nil` means replication.
    package var auto: ErasureProfile? { Self.autoProfiles.last { refusal(of: $0) == nil } }

    /// Why `auto` falls back to replication; `nil` if it does not.
    package var autoRefusal: Refusal? { auto == nil ? refusal(of: Self.autoProfiles[0]) : nil }

    /// The profile that the setting selects; `nil` means replication. An explicit profile is
    /// returned unchecked: see ``refusal(of:)``.
    package func resolve(_ setting: ErasureSetting) -> ErasureProfile? {
        switch setting {
        case .off: nil
        case .auto: auto
        case .profile(let profile): profile
        }
    }

    /// `nil` if the profile is usable. An overridable refusal is returned only if no other applies.
    package func refusal(of profile: ErasureProfile) -> Refusal? {
        if diskCount < profile.width { return .tooFewDisks(profile, disks: diskCount) }
        if replicationFactor < profile.copiesNeeded {
            return .tooFewCopies(profile, copies: replicationFactor)
        }
        for (domain, disks) in [(Domain.machine, domains.machineSizes), (.zone, domains.zoneSizes)]
        {
            let most = Quota.minimumLimit(of: profile.width, caps: disks)
            if disks.count > 1, most > profile.parityCount {
                return .crowded(profile, domain, count: disks.count, fragments: most)
            }
        }
        return nil
    }
}
