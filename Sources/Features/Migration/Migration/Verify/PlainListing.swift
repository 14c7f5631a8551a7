import Core
import ObjectStore
import S3

/// Lists a bucket's current objects as any S3 client would: without a prefix, a delimiter or an
/// extension, and from the place that the store itself names.
///
/// It checks the listing of a pass, so it must share no code with that, and assume no order.
package struct PlainListing: Sendable {
    /// Where a page begins.
    package struct Position: Codable, Equatable, Sendable {
        var token: String?
        /// For a store that has only the first version of ListObjects.
        var marker: [UInt8]?
        private var pages: UInt64 = 0
        private var emptyPages: UInt64 = 0
        /// The place after the last page whose number was a power of two. A listing that goes in
        /// a circle returns to it (Brent's algorithm).
        private var landmark: [UInt8]?

        package init() {}

        /// - Throws: If the listing would never end.
        func advanced(to next: Position, isEmpty: Bool) throws(SourceError) -> Position {
            let place = next.token.map { Array($0.utf8) } ?? next.marker
            var next = next
            next.pages = pages &+ 1
            next.emptyPages = isEmpty ? emptyPages &+ 1 : 0
            next.landmark = next.pages.nonzeroBitCount == 1 ? place : landmark
            guard place != landmark, next.emptyPages <= SourceLimits.emptyPages else {
                throw .listingStuck
            }
            return next
        }
    }

    struct Entry: Equatable, Sendable {
        let key: [UInt8]
        let etag: String
    }

    let bucket: String
    let connection: SourceConnection

    /// - Returns: No position after the last page.
    func page(at position: Position) async throws(SourceError) -> (
        entries: [Entry], next: Position?
    ) {
        var request = SourceRequest(bucket: bucket, idleLimit: SourceLimits.listing)
        request.add("encoding-type", "url")
        if position.marker == nil { request.add("list-type", "2") }
        if let token = position.token { request.add("continuation-token", token) }
        if let marker = position.marker, !marker.isEmpty {
            request.query.append(("marker", marker))
        }
        switch try await connection.document(request, bytesMax: SourceLimits.listingBytes) {
        case .success(let body):
            let (entries, next) = try Self.page(in: body)
            guard let next else { return (entries, nil) }
            return (entries, try position.advanced(to: next, isEmpty: entries.isEmpty))
        case .fault(let fault) where fault.isUnsupported && position == Position():
            var first = Position()
            first.marker = []
            return ([], first)
        case .fault(let fault):
            throw fault.error(of: "list bucket \(bucket.printable)", needing: "s3:ListBucket")
        }
    }

    static func page(in body: [UInt8]) throws(SourceError) -> (entries: [Entry], next: Position?) {
        let bounds = XMLReader.Bounds(
            bytesMax: SourceLimits.listingBytes, elementsMax: SourceLimits.listingElements)
        guard let root = try? XMLReader.read(body, within: bounds), root.name == "ListBucketResult",
            let isTruncated = Bool(root.text(of: "IsTruncated") ?? "")
        else { throw .notAListing }
        func decoded(_ text: String?) -> [UInt8]? {
            guard let text, !text.isEmpty else { return nil }
            return root.text(of: "EncodingType") == "url"
                ? PercentCoding.decode(text.utf8, plusIsSpace: true) : Array(text.utf8)
        }
        var entries: [Entry] = []
        for element in root.children where element.name == "Contents" {
            guard let key = decoded(element.text(of: "Key")) else { throw .malformedListing("Key") }
            entries.append(
                Entry(key: key, etag: ETag.withoutQuotes(element.text(of: "ETag") ?? "")))
        }
        guard isTruncated else { return (entries, nil) }
        var next = Position()
        next.token = root.text(of: "NextContinuationToken").flatMap { $0.isEmpty ? nil : $0 }
        if next.token == nil {
            next.marker = decoded(root.text(of: "NextMarker")) ?? entries.last?.key
        }
        guard next != Position() else { throw .listingStuck }
        return (entries, next)
    }
}
