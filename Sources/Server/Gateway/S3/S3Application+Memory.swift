import HTTPServer
import ObjectStore
import S3

/// Documents count against `GATEWAY_MEMORY` as the bytes of objects do.
extension S3Application {
    /// The request's document. Its reservation also covers the response.
    ///
    /// - Parameter isSummed: A checksum header is about this body.
    func document(
        of request: S3Request, isSummed: Bool = true, bytesMax: Int = S3Limits.xmlBytesMax,
        tooLarge: S3ErrorCode = .malformedXML
    ) async throws -> [UInt8] {
        let exchange = request.exchange
        return try await exchange.collect(
            request.proof, bytesMax: bytesMax, isSummed: isSummed, tooLarge: tooLarge
        ) { bytes in
            // Other users can hold all of the budget.
            if bytes <= PolicyLimits.bucketBytesMax, request.grant.isRevocation(request.query) {
                return
            }
            exchange.reservation = try await objects.reserveMemory(
                ObjectStoreLimits.smallStreamBytesMin + bytes * GatewayLimits.documentMemoryFactor)
        }
    }

    /// Counts the response to a read until it is sent, unless the request has a reservation.
    ///
    /// - Throws: `SlowDown`, which drops the response.
    func count(_ bytes: Int, for exchange: Exchange) throws(ObjectStoreError) {
        guard
            bytes > max(GatewayLimits.uncountedResponseBytesMax, exchange.reservation?.bytes ?? 0),
            exchange.grant?.authorizer.mayRevoke != true || bytes > 2 * PolicyLimits.bucketBytesMax
        else { return }
        exchange.reservation = try objects.reserveMemoryNow(bytes)
    }

    /// Makes a listing, whose size is known only afterwards. One that outgrows its reservation is
    /// dropped and made again under a larger one: waiting with it would hold uncounted memory.
    func listing(
        _ request: S3Request, _ make: (S3Request) async throws -> Reply
    ) async throws -> Reply {
        var bytes = 0
        for _ in 0..<GatewayLimits.listingAttemptsMax {
            let reservation = try await objects.reserveMemory(
                GatewayLimits.listingBytes + bytes, isBrief: bytes == 0)
            let reply = try await make(request)
            bytes = reply.bufferedBytes
            guard bytes <= reservation.bytes else { continue }
            reservation.shrink(to: bytes)
            request.exchange.reservation = reservation
            return reply
        }
        throw ObjectStoreError.slowDown("a listing kept outgrowing its memory reservation")
    }
}
