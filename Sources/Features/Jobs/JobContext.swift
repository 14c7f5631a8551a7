import Access
import ClusterClient
import ClusterView
import Core
import Logging
import ObjectStore
import Wire

/// The parts of a gateway that background jobs work with.
package protocol JobContext: Sendable {
    var pool: WirePool { get }
    var follower: ClusterFollower { get }
    var catalogue: any CatalogueClient { get }
    var objects: ObjectService { get }
    var system: AdminCatalogue { get }
    var access: AccessStore { get }
    var ring: KeyRing { get }
    var clocks: any Clocks { get }
    var logger: Logger { get }
    var region: String { get }
}
