import Core
import Foundation
import Messages
import ObjectStore
import S3

/// The response to ListenBucketNotification: one line of JSON for each event. It has every change
/// from its creation on, or else ends with an error.
package struct EventStream: Sendable {
    private let slot: Listeners.Slot
    private let request: ListenRequest
    private let timeline: UInt64
    private let encoder: EventEncoder
    private var watch: BucketWatch
    /// Only the bucket's own account learns who made a change, and from where.
    package let showsRequesters: Bool

    /// Creates the queue. Call ``close()`` to remove it before it expires.
    ///
    /// - Parameter account: `nil` for an anonymous listener.
    package init(
        _ request: ListenRequest, on bucket: BucketInfo, for account: String?,
        among listeners: Listeners
    ) async throws {
        var spec = ProtoConsumerSpec()
        (spec.id, spec.kind, spec.rules) = (.random(in: 1 ... .max), .watch, [request.rule])
        (spec.bucketName, spec.bucketOwner) = (bucket.name, bucket.user)
        spec.options = Data([EventFormat.listen.rawValue])
        spec.queueBytesMax = ChangeLogLimits.watchQueueBytes
        // `run` decides for each event whether the listener sees its metadata.
        spec.isAuthorized = true
        slot = try listeners.admit(account)
        self.request = request
        timeline = listeners.timeline()
        encoder = EventEncoder(spec, region: listeners.region, timeline: timeline)
        showsRequesters = account == bucket.user
        watch = BucketWatch(spec, on: bucket.id, log: listeners.log, clocks: listeners.clocks)
        do {
            try await watch.renew()
        } catch {
            await close()
            throw error
        }
    }

    /// Ends only by an error, which the caller passes on by closing the connection: after a
    /// complete response, MinIO's clients reconnect without reporting the gap.
    ///
    /// - Parameters:
    ///   - authorize: Throws once the listener has lost its permission.
    ///   - mayRead: Whether the listener may read the changed version, and so its metadata.
    package func run(
        authorize: () async throws -> Void, mayRead: (ProtoChangeRecord) throws -> Bool,
        write: ([UInt8]) async throws -> Void
    ) async throws {
        do {
            try await send(authorize, mayRead, write)
        } catch let error as S3Error {
            let line = """
                {"Records":null,\
                "Error":{"Code":"\(error.code.rawValue)","Message":\(json: error.message)}}\n
                """
            try await write(Array(line.utf8))
            throw error
        }
    }

    package func close() async { await watch.drop() }

    private func send(
        _ authorize: () async throws -> Void, _ mayRead: (ProtoChangeRecord) throws -> Bool,
        _ write: ([UInt8]) async throws -> Void
    ) async throws {
        let (listeners, keepAlive) = (slot.listeners, request.keepAlive)
        var watch = watch
        var written = listeners.clocks.monotonic.milliseconds
        while true {
            try Task.checkCancellation()
            try listeners.requireRunning()
            let records = try await watch.next()
            guard listeners.timeline() == timeline else { throw S3Error.watchLost }
            try await authorize()
            let now = listeners.clocks.monotonic.milliseconds
            guard !records.isEmpty || now - written >= keepAlive.seconds * 1000 else { continue }
            var lines = records.isEmpty ? Array(keepAlive.text.utf8) : []
            for var record in records {
                if lines.count >= ListenLimits.writeBytes {
                    try await write(lines)
                    lines.removeAll()
                }
                if !showsRequesters { record.clearRequester() }
                if record.hasMetadata, try !mayRead(record) { record.clearMetadata() }
                guard let message = encoder.message(record) else { throw S3Error(.internalError) }
                lines += message.body
                lines.append(UInt8(ascii: "\n"))
            }
            try await write(lines)
            written = now
        }
    }
}
