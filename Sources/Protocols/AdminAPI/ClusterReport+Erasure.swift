extension ClusterReport {
    /// How large chunks are stored. A profile is `K+M`, or `off` for copies.
    package struct Erasure: Codable, Sendable, Equatable {
        /// The cluster's.
        package var profile: String
        /// By profile, how many buckets override the cluster's with it.
        package var bucketOverrides: [String: Int] = [:]
        /// The profiles that have partitions, including those that data is converted from.
        package var pools: [String] = []
        /// The profiles whose new chunks are stored as copies for now.
        package var fallbackProfiles: [String] = []
        /// What `auto` would choose now, if that is wider than the cluster's profile.
        package var widerProfile: String?

        package init(profile: String) { self.profile = profile }
    }
}
