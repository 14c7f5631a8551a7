import Messages
import SwiftProtobuf

/// A command that the catalogue records in its ledger, the table of recent commands by which a
/// retry is applied only once.
package protocol CatalogueCommand: SwiftProtobuf.Message {
    /// Milliseconds since 1970, by the proposer's clock.
    var timeMs: Int64 { get set }
    /// Moves ``timeMs`` ahead.
    mutating func postdate(to time: Int64)
}

package protocol CatalogueResult: SwiftProtobuf.Message {
    var failure: ProtoCatalogueFailure { get }
    var forgottenBeforeMs: Int64 { get }
}

extension ProtoRangeCommand: CatalogueCommand {
    /// Keeps the proposer's real time, which object lock depends on.
    package mutating func postdate(to time: Int64) {
        postdatedMs += time - timeMs
        timeMs = time
    }
}

extension ProtoSystemCommand: CatalogueCommand {
    package mutating func postdate(to time: Int64) { timeMs = time }
}

extension ProtoRangeResult: CatalogueResult {}
extension ProtoSystemResult: CatalogueResult {}

extension CatalogueCommand {
    private static var postdateSpreadMilliseconds: Int64 { 600_000 }

    /// Postdates a command that the ledger has refused as too old. The ledger is pruned by the
    /// times in commands. If a proposer whose clock is ahead was the only one for long, the
    /// commands of all others count as too old until their clocks catch up.
    ///
    /// - Parameter result: Of the command's first attempt. A command that may already have been
    ///   applied must not be proposed as a new one.
    /// - Returns: The command with a time that the ledger accepts; `nil` if it was not refused for
    ///   its age.
    package func postdated(after result: some CatalogueResult) -> Self? {
        guard result.failure == .commandTooOld, result.forgottenBeforeMs > timeMs else {
            return nil
        }
        var command = self
        // Spreads the new times, because the ledger prunes the commands with the earliest time
        // first.
        command.postdate(to: result.forgottenBeforeMs + timeMs % Self.postdateSpreadMilliseconds)
        return command
    }
}
