import Foundation
import Messages

/// Recognizes a write of new chunks that a data range has refused.
///
/// The gateway deletes those chunks after a refusal. A replica without page checksums may have
/// refused, because of undetected corruption, a write that the others accepted. So `RaftHost` first
/// has a second replica confirm that one of the chunks is unreferenced (decision 61).
enum RefusedWrite {
    /// One of the new chunks of a range's command, if the command was refused and has any.
    static func chunk(of command: Data, result: [UInt8]) -> Data? {
        guard let result = try? ProtoRangeResult(serializedBytes: result), result.failure != .none,
            let command = try? ProtoRangeCommand(serializedBytes: command)
        else { return nil }
        let body: ProtoBody
        switch command.kind {
        case .swapChunk(let swap): return swap.newChunk
        case .putObject(let put): body = put.body
        case .putPart(let put): body = put.part.body
        case .importVersion(let imported): body = imported.body
        case .storeReplica(let replica): body = replica.version.body
        case .commitCopy(let copy): body = copy.step.body
        default: return nil
        }
        return body.chunked.chunks.first?.id
    }
}
