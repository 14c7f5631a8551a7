import Core
import ObjectStore

/// Conditional reads (RFC 9110 section 13), in which the ETag condition alone must decide.
extension SoleClient {
    private enum Response: Equatable {
        case bytes(Range<Int>)
        case notModified, refused
    }

    /// Reads with a condition on the object's current ETag, or on its previous one.
    func readConditionally(_ key: String, _ gateway: ObjectService) async {
        guard let content = bucket.objects[key], content.size > 1, let etag = content.etag
        else { return }
        let asked = draw(0...1) == 0 ? etag : content.formerETag ?? "another"
        let isSame = asked == etag
        do {
            var request = GetRequest(try address(key))
            let expected: Response
            switch draw(0...2) {
            case 0:
                request.conditions.ifMatch = [asked]
                // This must be ignored beside `If-Match`.
                request.conditions.ifUnmodifiedSince = WallTime(milliseconds: 0)
                expected = isSame ? .bytes(0..<content.size) : .refused
            case 1:
                request.conditions.ifNoneMatch = [asked]
                request.conditions.ifModifiedSince = WallTime(milliseconds: .max)
                expected = isSame ? .notModified : .bytes(0..<content.size)
            default:
                request.conditions.ifRange = .etag(asked)
                request.range = .from(1)
                expected = .bytes(isSame ? 1..<content.size : 0..<content.size)
            }
            let (response, bytes) = try await handle(to: request, gateway)
            if response != expected {
                reportProblem("\(key): \(response) instead of \(expected) by \(request.conditions)")
            } else if case .bytes(let range) = response, bytes != Array(content.bytes[range]) {
                reportProblem("\(key): other bytes than \(range), by \(request.conditions)")
            }
        } catch {
            recordError(error, "reading \(key) on conditions")
        }
    }

    private func handle(
        to request: GetRequest, _ gateway: ObjectService
    ) async throws -> (answer: Response, bytes: [UInt8]) {
        let found: GetResult
        do {
            found = try await gateway.get(request)
        } catch {
            switch error {
            case .notModified: return (.notModified, [])
            case .preconditionFailed: return (.refused, [])
            default: throw error
            }
        }
        var bytes: [UInt8] = []
        for try await piece in found.body { bytes.append(contentsOf: piece.readableBytesView) }
        return (.bytes(found.range), bytes)
    }
}
