extension ProtoSettings {
    /// The coordinators' REPAIR_DELAY setting that was applied last: at formation, or later.
    package var lastConfiguredRepairDelayMs: Int64 {
        configuredRepairDelayMs == 0 ? repairDelayMs : configuredRepairDelayMs
    }
}
