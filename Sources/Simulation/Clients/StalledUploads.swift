import Core
import NIOCore
import ObjectStore

/// Starts more uploads than a gateway has memory for, none of which ever sends a byte, to check
/// that some are refused.
enum StalledUploads {
    /// Longer than any of them waits for memory.
    private static let pause = Duration.milliseconds(2 * ObjectStoreLimits.memoryWaitTimeout)

    /// - Returns: How many of them were refused.
    static func refusals(
        by gateway: ObjectService, memoryBytes: Int, _ clocks: SimulatedClocks
    ) async -> Int {
        let count = memoryBytes / ObjectStoreLimits.putStreamBytes + 1
        return await withTaskGroup(of: Bool.self) { group in
            for number in 0..<count {
                group.addTask { await isRefused(number, by: gateway, clocks) }
            }
            return await group.reduce(0) { $0 + ($1 ? 1 : 0) }
        }
    }

    private static func isRefused(
        _ number: Int, by gateway: ObjectService, _ clocks: SimulatedClocks
    ) async -> Bool {
        do {
            let address = ObjectAddress(
                bucket: SimulatedClients.bucket, key: try ObjectKey("stalled-\(number)"))
            _ = try await gateway.put(
                PutRequest(address, length: ObjectStoreLimits.putStreamBytes),
                body: Source(clocks: clocks))
        } catch ObjectStoreError.slowDown {
            return true
        } catch {
            // The client has disconnected.
        }
        return false
    }

    private struct Source: ByteSource {
        let clocks: SimulatedClocks

        mutating func next() async throws -> ByteBuffer? {
            try await clocks.sleep(for: pause)
            throw CancellationError()
        }
    }
}
