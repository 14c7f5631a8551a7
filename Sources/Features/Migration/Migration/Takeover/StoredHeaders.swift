import Core
import Messages
import S3

/// Compares a copy's headers with the bytes that MinIO has stored. Pure.
///
/// It does not go through the conversion that made the copy, and names what may be dropped instead
/// of what is kept. So a header that the conversion does not know counts as lost.
enum StoredHeaders {
    /// MinIO's own records, and what is compared as tags, locks and ETags.
    private static func isNoHeader(_ name: String) -> Bool {
        // MinIO never sends these.
        if name.hasPrefix("x-amz-meta-x-amz-unencrypted-content-") { return true }
        if name.hasPrefix("x-amz-meta-") || name.hasPrefix("x-minio-meta-") { return false }
        return name.hasPrefix("x-amz-") || name.hasPrefix("x-minio-")
            || ["etag", "md5sum", "purgestatus"].contains(name)
    }

    /// - Returns: The name of a header that the copy lacks, or has with another value.
    static func firstLost(of stored: [String: [UInt8]], in copy: ProtoObjectHead) -> String? {
        stored.keys.sorted().first { name in
            guard !isNoHeader(name), let bytes = stored[name] else { return false }
            let values =
                copy.headers.filter { $0.name == name }
                + copy.userMetadata.filter {
                    "x-amz-meta-" + $0.name == name
                        || $0.name == name && name.hasPrefix("x-minio-meta-")
                }
            if values.isEmpty { return !bytes.isEmpty || name.contains("-meta-") }
            return !values.contains { matches($0.value, bytes, isDate: name == "expires") }
        }
    }

    private static func matches(_ value: String, _ stored: [UInt8], isDate: Bool) -> Bool {
        let line = stored.map { $0 == 0x0A || $0 == 0x0D ? 0x20 : $0 }
        if value.utf8.elementsEqual(line)
            || value.unicodeScalars.map(\.value).elementsEqual(line.map(UInt32.init))
        {
            return true
        }
        guard isDate, let time = ISODate.parse(String(decoding: line, as: UTF8.self)) else {
            return false
        }
        return HTTPDate.parse(value)?.milliseconds == time.milliseconds / 1_000 * 1_000
    }
}
