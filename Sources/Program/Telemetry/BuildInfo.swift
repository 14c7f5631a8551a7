import Synchronization

/// The release and the commit that this binary reports.
package enum BuildInfo {
    package static let version = "0.6.0"

    private static let storedCommit: Mutex<String> = Mutex("unknown")

    /// Set once, by the entry point.
    package static var commit: String {
        get { storedCommit.withLock { $0 } }
        set { storedCommit.withLock { $0 = newValue } }
    }
}
