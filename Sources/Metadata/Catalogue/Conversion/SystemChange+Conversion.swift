import Core
import Foundation
import Messages
import SQLite

/// Pause, rate and lease of the conversion job. They take no revision: gateways poll them.
extension SystemChange {
    func controlConversion(_ command: ProtoControlConversion) -> [UInt8] {
        let leaseOwner = NodeID(
            registers: writer.registers[.conversionLeaseOwnerHigh],
            writer.registers[.conversionLeaseOwnerLow])
        switch command.change {
        case .isPaused(let isPaused):
            writer.registers[.isConversionPaused] = isPaused ? 1 : 0
            if !isPaused { writer.registers[.conversionResumed] = time }
        case .bytesPerSecond(let rate): writer.registers[.conversionRate] = Int64(rate)
        case .lease(let lease):
            let gateway = NodeID(bytes: lease.gateway)
            let hasExpired = lease.expiredRenewals == writer.registers[.conversionRenewals]
            guard leaseOwner == nil || leaseOwner == gateway || hasExpired else {
                return result(.preconditionFailed, "another gateway holds the conversion lease")
            }
            setConversionLeaseOwner(gateway)
            writer.registers[.conversionRenewals] += 1
        case .release(let gateway):
            if leaseOwner == NodeID(bytes: gateway) { setConversionLeaseOwner(nil) }
        case nil: return result(.invalidCommand)
        }
        return result(.none)
    }

    private func setConversionLeaseOwner(_ gateway: NodeID?) {
        writer.registers[.conversionLeaseOwnerHigh] = Int64(bitPattern: gateway?.high ?? 0)
        writer.registers[.conversionLeaseOwnerLow] = Int64(bitPattern: gateway?.low ?? 0)
    }
}

extension SystemReader {
    func conversionControl() throws(SQLiteError) -> ProtoConversionControl {
        let registers = try Registers(from: connection)
        var control = ProtoConversionControl()
        control.isPaused = registers[.isConversionPaused] != 0
        control.bytesPerSecond = UInt64(clamping: registers[.conversionRate])
        control.resumedMs = registers[.conversionResumed]
        control.renewals = UInt64(clamping: registers[.conversionRenewals])
        control.revision = UInt64(clamping: registers[.revision])
        let leaseOwner = NodeID(
            registers: registers[.conversionLeaseOwnerHigh], registers[.conversionLeaseOwnerLow])
        if let leaseOwner { control.owner = Data(leaseOwner.bytes) }
        return control
    }
}

extension NodeID {
    fileprivate init?(registers high: Int64, _ low: Int64) {
        if high == 0, low == 0 { return nil }
        self.init(high: UInt64(bitPattern: high), low: UInt64(bitPattern: low))
    }
}
