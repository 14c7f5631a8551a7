import HTTPServer
import ObjectStore
import S3

/// Documents count against `GATEWAY_MEMORY` as the bytes of objects do.
extension S3Handler {
    /// Reads the request's document. Its memory reservation also covers the response.
    ///
    /// - Parameter checksumCoversBody: Whether a checksum header covers this body.
    func document(
        of request: S3Request, checksumCoversBody: Bool = true,
        bytesMax: Int = S3Limits.xmlBytesMax,
        tooLarge: S3ErrorCode = .malformedXML
    ) async throws -> [UInt8] {
        let exchange = request.exchange
        return try await exchange.collect(
            request.proof, bytesMax: bytesMax, checksumCoversBody: checksumCoversBody,
            tooLarge: tooLarge
        ) { bytes in
            // A revocation must not wait for memory, because other users can hold all of it.
            if bytes <= PolicyLimits.bucketBytesMax, request.grant.isRevocation(request.query) {
                return
            }
            exchange.reservation = try await request.objects.reserveMemory(
                ObjectStoreLimits.smallStreamBytesMin + bytes * GatewayLimits.documentMemoryFactor)
        }
    }

    /// Thrown before a page is written that needs more than the request's reservation.
    private struct ListingTooLarge: Error { let bytes: Int }

    /// Builds a listing, whose size is known only afterwards. One that outgrows its reservation is
    /// dropped and built again under a larger one: keeping it while waiting would hold uncounted
    /// memory.
    func listing(
        _ request: S3Request, _ make: (S3Request) async throws -> Reply
    ) async throws -> Reply {
        let exchange = request.exchange
        var bytes = 0
        for _ in 0..<GatewayLimits.listingAttemptsMax {
            exchange.reservation = nil
            let reservation = try await request.objects.reserveMemory(
                GatewayLimits.listingBytes + bytes, isBrief: bytes == 0)
            exchange.reservation = reservation
            do {
                let reply = try await make(request)
                try requireReserved(reply.bufferedBytes, for: request)
                reservation.shrink(to: reply.bufferedBytes)
                return reply
            } catch let large as ListingTooLarge {
                bytes = large.bytes
            } catch {
                exchange.reservation = nil
                throw error
            }
        }
        exchange.reservation = nil
        throw ObjectStoreError.slowDown("a listing kept outgrowing its memory reservation")
    }

    /// Call it only within ``listing(_:_:)``, which starts again if this throws.
    func requireReserved(_ bytes: Int, for request: S3Request) throws {
        if bytes > request.exchange.reservation?.bytes ?? 0 { throw ListingTooLarge(bytes: bytes) }
    }

    /// Call before a page with these keys is written, and shrink the result to nothing afterwards.
    ///
    /// Long keys that need escaping take tens of milliseconds. Such pages are written one at a
    /// time, because many would keep the gateway's heartbeats from running.
    func lockForLongListing(keys: [[UInt8]], for request: S3Request) async throws
        -> MemoryBudget.Reservation?
    {
        let length: Int = keys.reduce(0) { $0 + $1.count }
        guard length > GatewayLimits.quickListingKeyBytes else { return nil }
        // An escape has up to six bytes in XML, and three in a URL.
        let isURLEncoded: Bool = request.query.has("encoding-type")
        let extra: Int = keys.joined().reduce(0) { sum, byte in
            let isMarkup: Bool =
                byte < 0x20 || byte == 0x7F || byte == 0x22 || byte == 0x26 || byte | 2 == 0x3E
            return sum + (isMarkup ? 5 : isURLEncoded && !PercentCoding.isUnreserved(byte) ? 2 : 0)
        }
        try requireReserved(length + extra, for: request)
        return try await longListingLock.reserve(1, for: request.objects.caller)
    }
}
