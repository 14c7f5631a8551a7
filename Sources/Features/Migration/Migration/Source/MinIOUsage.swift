import Foundation

/// The counts in MinIO's responses to `datausageinfo` and `accountinfo`. Pure.
enum MinIOUsage {
    private struct Document: Decodable {
        struct Usage: Decodable { let objectsCount, versionsCount: UInt64? }

        struct Bucket: Decodable {
            let name: String
            let objects: UInt64?
        }

        enum CodingKeys: String, CodingKey {
            case bucketsUsageInfo
            case buckets = "Buckets"
        }

        let bucketsUsageInfo: [String: Usage]?
        let buckets: [Bucket]?
    }

    /// The least number of versions and delete markers in each bucket. Empty for another document.
    static func counts(in body: [UInt8]) -> [String: UInt64] {
        guard let document = try? JSONDecoder().decode(Document.self, from: Data(body)) else {
            return [:]
        }
        // Null versions count only as objects.
        return document.bucketsUsageInfo?.mapValues {
            max($0.objectsCount ?? 0, $0.versionsCount ?? 0)
        }
            ?? Dictionary(
                (document.buckets ?? []).map { ($0.name, $0.objects ?? 0) }, uniquingKeysWith: max)
    }
}
