import Foundation
import ObjectStore
import S3

/// What a listing covers.
package struct ListingScope: Sendable {
    package var withVersions: Bool
    package let prefix: [UInt8]
    package let delimiter: [UInt8]
    package let limit: Int

    package init(_ request: SourceListRequest) {
        withVersions = request.withVersions
        prefix = request.prefix
        delimiter = request.delimiter
        limit = min(max(request.limit, 1), S3Limits.pageMax)
    }

    package func ends(before name: [UInt8]) -> Bool { !name.precedes(prefix.prefixEnd) }

    package func commonPrefix(of name: [UInt8]) -> [UInt8]? {
        guard !delimiter.isEmpty, name.starts(with: prefix) else { return nil }
        return name[prefix.count...].firstRange(of: delimiter).map { Array(name[..<$0.upperBound]) }
    }

    /// The position after a key, or after the common prefix that it belongs to.
    package func position(after name: [UInt8]) -> [UInt8] {
        commonPrefix(of: name)?.prefixEnd ?? name
    }
}

/// The content of a `SourcePage.continuation`.
package struct ListingCursor: Codable, Equatable {
    /// Everything up to here has been returned.
    package var position: [UInt8]
    /// If more versions of the key at `position` may follow: the last one returned.
    package var version: Data?
    /// Where the next request starts, if not at `position`.
    package var marker: [UInt8]?
    package var versionMarker: String?
    package var token: String?

    func encoded() throws(SourceError) -> [UInt8] {
        guard let data = try? JSONEncoder().encode(self) else {
            throw .malformedListing("continuation")
        }
        return Array(data)
    }
}

extension ListingCursor {
    package init(_ start: SourceListRequest.Start, in scope: ListingScope) throws(SourceError) {
        switch start {
        case .after(let name): self.init(position: scope.position(after: name))
        case .continuing(let bytes):
            guard let cursor = try? JSONDecoder().decode(Self.self, from: Data(bytes)) else {
                throw .malformedListing("continuation")
            }
            self = cursor
        }
    }
}
