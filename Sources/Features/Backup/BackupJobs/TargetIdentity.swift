import Backup

/// Ties one backup to the target that its record names.
struct TargetIdentity: Sendable {
    let monitor: TargetMonitor
    /// `nil` if the target could not be read when the backup began.
    let marker: TargetMarker?
    /// The operator has accepted the target as it is.
    var isAccepted: Bool = false

    private var target: any BackupTarget { monitor.target }

    /// Throws if the target is absent, and otherwise gives it its marker.
    func establish() async throws {
        guard !isAccepted else { return try await confirm() }
        let inspection: TargetInspection = try await monitor.inspect()
        if let absence = inspection.absence { throw BackupError.notFound(absence) }
        if let marker, inspection.marker != marker.id { try await marker.write(to: target) }
    }

    /// Throws if the target was unmounted or replaced since it got its marker.
    func confirm() async throws {
        guard let marker,
            try await TargetMarker.read(of: marker.cluster, in: target.list(""), from: target)
                != marker
        else { return }
        throw BackupError.notFound(
            "\(target.location) was unmounted or replaced while the backup was written")
    }
}
