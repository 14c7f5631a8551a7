import Access
import Core
import DeliveryJobs
import Foundation
import HTTPServer
import HTTPTypes
import Messages
import NIOCore
import Notifications
import ObjectStore
import S3

/// A bucket's notification configuration, and MinIO's stream of its events.
extension S3Handler {
    func getBucketNotification(_ request: S3Request) async throws -> Reply {
        let bucket = try request.bucketAccess()
        let stored = try await request.objects.consumerDocument(.notification, of: bucket.info.id)
        return .xml(200, stored ?? NotificationConfiguration().document)
    }

    func putBucketNotification(_ request: S3Request) async throws -> Reply {
        let bucket = try request.bucketAccess()
        let sent = try await settings(of: request, bytesMax: NotificationConfiguration.bytesMax)
        let wanted = try NotificationConfiguration(document: sent) {
            UUID().uuidString.lowercased()
        }
        var consumers: [ProtoConsumerSpec] = []
        if !wanted.isEmpty {
            let targets = try await features.delivery?.targets.states().map(\.target) ?? []
            consumers = try wanted.consumers(of: bucket.info, targets: targets)
            for target in targets {
                guard let index = consumers.firstIndex(where: { $0.target == target.name })
                else { continue }
                try request.authorize(notifying: &consumers[index], target)
            }
            try await nameRequesters(request)
        }
        try await request.grant.checkBeforeCommit()
        try await request.objects.setConsumers(
            consumers, kind: .notification, document: wanted.isEmpty ? [] : wanted.document,
            of: bucket.info.id)
        return Reply(200)
    }

    /// Makes every gateway pass ``S3Request/requester(of:)`` to the bucket's change log.
    private func nameRequesters(_ request: S3Request) async throws {
        guard try request.bucketAccess().content(of: .namesRequesters) == nil else { return }
        try await changeDocuments(request) { _ in .put(.namesRequesters, [1]) }
    }

    /// Conditions see the request as a listing of its prefix, without a delimiter or a limit.
    func authorizeListening(_ request: S3Request, to bucket: BucketAccess) throws(S3Error) {
        let prefix = try ListenRequest.prefix(in: request.query)
        let query = try S3Query("prefix=" + PercentCoding.encoded(prefix))
        request.grant.changeContext { $0.query = query }
        try request.grant.require(.init(.listenBucketNotification, on: bucket))
    }

    func listenBucketNotification(_ request: S3Request) async throws -> Reply {
        guard let listeners = features.listeners else { throw S3Error(.notImplemented) }
        let stream = try await EventStream(
            try ListenRequest(request.query), on: try request.bucketAccess().info,
            for: request.user, among: listeners)
        do {
            if stream.showsRequesters { try await nameRequesters(request) }
        } catch {
            await stream.close()
            throw error
        }
        var reply = Reply(
            200, fields: [.contentType: "text/event-stream", .cacheControl: "no-cache"])
        // Keeps nginx from buffering the events.
        reply.fields[.accelBuffering] = "no"
        reply.isEndless = true
        reply.body = .stream { [grant = request.grant] write in
            do {
                try await stream.run(
                    authorize: { try await grant.checkBeforeCommit() },
                    mayRead: grant.mayRead,
                    write: { try await write([ByteBuffer(bytes: $0)]) })
            } catch {
                await stream.close()
                throw error
            }
        }
        return reply
    }
}
