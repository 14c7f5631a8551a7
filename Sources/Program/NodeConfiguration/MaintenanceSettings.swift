/// The schedules and rates of verification and repair.
package struct MaintenanceSettings: Sendable, Equatable {
    package var repairBytesPerSecond: Int
    /// `nil`: only on request.
    package var scrubInterval: Duration?
    package var scrubBytesPerSecond: Int
    /// `nil`: only on request.
    package var fsckInterval: Duration?

    private static let rateMin = 64 << 10
    private static let intervals = Duration.seconds(1)...Duration.seconds(365 * 24 * 3600)

    init(_ reader: inout SettingReader) {
        func interval(_ setting: Setting) -> Duration? {
            guard reader.text(setting)?.lowercased() != "off" else { return nil }
            return reader.duration(setting, in: Self.intervals)
        }
        scrubInterval = interval(.scrubInterval)
        fsckInterval = interval(.fsckInterval)
        repairBytesPerSecond = reader.size(.repairRate, min: Self.rateMin) ?? Self.rateMin
        scrubBytesPerSecond = reader.size(.scrubRate, min: Self.rateMin) ?? Self.rateMin
    }
}
