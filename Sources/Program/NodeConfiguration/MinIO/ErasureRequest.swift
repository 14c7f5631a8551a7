import Core

/// Chooses the erasure profile that is closest to what MinIO would use. Pure.
struct ErasureRequest: Sendable, Equatable {
    /// `MINIO_STORAGE_CLASS_STANDARD`; `nil`: as much as fits, which is MinIO's default.
    var parity: Int?
    /// `MINIO_ERASURE_SET_DRIVE_COUNT`.
    var widthMax = ErasureProfile.widthMax

    /// The widest profile with the wanted parity, or else with more, that survives the loss of
    /// any one of several servers.
    ///
    /// - Parameter drives: How many each server has.
    func profile(drives: [Int], copies: Int) -> ErasureProfile? {
        let fitting = ErasureProfile.all.filter { profile in
            let usable = drives.map { drives.count == 1 ? $0 : min($0, profile.parityCount) }
            return profile.width <= min(widthMax, usable.reduce(0, +))
                && profile.copiesNeeded <= copies && profile.parityCount >= parity ?? 0
        }
        let parities = fitting.map(\.parityCount)
        let chosen = parity == nil ? parities.max() : parities.min()
        return fitting.filter { $0.parityCount == chosen }.max()
    }
}
