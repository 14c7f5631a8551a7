import ChunkStore
import Cloud
import ClusterView
import Coordinator
import Core
import Foundation
import MigrationJobs
import StorageNode
import Wire

/// Why a node exits: the last line of its log, and the exit code by which a service manager decides
/// whether to restart it.
package struct ExitReason: Error, Equatable, CustomStringConvertible {
    enum Kind: Sendable, Equatable {
        /// An operator must first change the settings, the disk or the data. Exit code 78.
        case configuration
        /// The cause may be transient. Exit code 75.
        case transient
        /// The node failed while running, and a restart may help. Exit code 1.
        case failure

        var code: Int32 {
            switch self {
            case .configuration: EX_CONFIG
            case .transient: EX_TEMPFAIL
            case .failure: EXIT_FAILURE
            }
        }
    }

    let kind: Kind
    package let description: String

    package var code: Int32 { kind.code }

    package init(_ error: any Error) {
        switch error {
        case let error as ExplainedError:
            (kind, description) = (ExitReason(error.cause).kind, "\(error)")
        // Transient: a killed process that hangs on its disk keeps the lock until the disk
        // responds.
        case DataDirectoryError.locked: (kind, description) = (.transient, "\(error)")
        case let error as DataDirectoryError: (kind, description) = (.configuration, "\(error)")
        case let error as PortListenerError:
            (kind, description) = (error.isTransient ? .transient : .configuration, "\(error)")
        case let error as AllInOneDirectory.Refusal:
            (kind, description) = (.configuration, "\(error)")
        case is DataPathCheck.Refusal, is ConsolePort.Failure, is DiskProblem,
            is UnsupportedLibrary:
            (kind, description) = (.configuration, "\(error)")
        case let error as TakeoverRefusal:
            (kind, description) = (error.isInUse ? .transient : .configuration, "\(error)")
        case let error as NoDiskLeft:
            (kind, description) = (error.needsOperator ? .configuration : .transient, "\(error)")
        case let error as MissingVolume: (kind, description) = (.configuration, "\(error)")
        case let error as InsufficientDiskSpace: (kind, description) = (.configuration, "\(error)")
        case let error as CertificateFileError: (kind, description) = (.configuration, "\(error)")
        case let error as AuditSetupError: (kind, description) = (.configuration, "\(error)")
        case TrustError.badSecret(let what): (kind, description) = (.configuration, what)
        case FormationError.unreadable(let what): (kind, description) = (.configuration, what)
        case FormationError.notSaved(let what): (kind, description) = (.failure, what)
        case let error as HeartbeatRefused:
            (kind, description) = (error.isFinal ? .configuration : .transient, "\(error)")
        case let error as DuplicateNode: (kind, description) = (.configuration, "\(error)")
        case let error as CoordinatorSuperseded: (kind, description) = (.configuration, "\(error)")
        case let error as RaftHostError: (kind, description) = Self.reason(error)
        case ChunkStoreError.full:
            kind = .configuration
            description =
                "no space to open the chunks in DATA_PATH: free up space, and keep the disk"
        case ChunkStoreError.unusable(let what):
            (kind, description) = (
                .configuration,
                "the chunks in DATA_PATH can't be used: \(what): \(Self.replaceStorageNode)"
            )
        case let error as UnmountedDisk: (kind, description) = (.transient, "\(error)")
        case let error as UnknownZone: (kind, description) = (.transient, "\(error)")
        case let error as MissingNetwork: (kind, description) = (.transient, "\(error)")
        case let error as CloudError:
            (kind, description) = (error.isTransient ? .transient : .configuration, "\(error)")
        case is CancellationError:
            kind = .failure
            description = "the node was stopped before its in-flight requests and writes completed"
        default: (kind, description) = (.failure, "the node failed: \(error)")
        }
    }

    private static let replaceStorageNode =
        "check the disk. To replace the node, start it with a new, empty DATA_PATH, and keep this "
        + "one until `dstnode status` reports no problem: it may hold the only copy of some data"

    private static let replaceCoordinator =
        "check the disk. If `dstnode status` shows a quorum without this coordinator, start it with "
        + "a new, empty DATA_PATH. Otherwise keep this one, which may hold the last catalogue, and "
        + "see `dstnode recover --help`"

    private static func reason(_ error: RaftHostError) -> (Kind, String) {
        switch error {
        case .catalogue(_, .unsupportedFeatureVersion), .aheadOfLeader: (.configuration, "\(error)")
        case .logLost, .damaged, .logRolledBack, .log(.corrupt), .log(.unsupportedVersion),
            .catalogue(_, .damaged), .catalogue(_, .gap), .catalogue(_, .foreign),
            .catalogue(_, .unknownSchema):
            (.configuration, "\(error): \(replaceCoordinator)")
        case .log, .catalogue, .directory, .stopped: (.failure, "the node failed: \(error)")
        }
    }
}
