import Core
import Messages

extension ClusterState {
    /// How the bucket's large chunks should be stored; `nil`: as copies.
    package func erasureProfile(of bucket: ProtoBucket) -> ErasureProfile? {
        bucket.hasErasureProfile ? ErasureProfile(code: bucket.erasureProfile) : erasureProfile
    }

    /// The profiles that the cluster or a bucket asks for. Goes through all buckets.
    package var activeProfiles: Set<ErasureProfile> {
        Set((bucketsByName.values.map(erasureProfile(of:)) + [erasureProfile]).compactMap { $0 })
    }
}
