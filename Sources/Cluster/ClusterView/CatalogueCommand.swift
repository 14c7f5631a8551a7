import Messages
import SwiftProtobuf

/// What all commands have that the catalogue's ledger remembers.
package protocol CatalogueCommand: SwiftProtobuf.Message {
    /// Milliseconds since 1970, by the clock of who proposes.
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
    private static var renewalMilliseconds: Int64 { 600_000 }

    /// The ledger forgets by the times of commands. Where one clock was ahead and alone for long,
    /// it takes what all others propose for old, until their clocks are there as well.
    ///
    /// - Parameter result: Of the first time that this was proposed: what may have run before is
    ///   not to be proposed as something new.
    /// - Returns: The same as new as the ledger wants it; `nil` where its age is not what is wrong.
    package func renewed(after result: some CatalogueResult) -> Self? {
        guard result.failure == .commandTooOld, result.forgottenBeforeMs > timeMs else {
            return nil
        }
        var command = self
        // Not all the same: what is to be forgotten next are those of the least time.
        command.postdate(to: result.forgottenBeforeMs + timeMs % Self.renewalMilliseconds)
        return command
    }
}
