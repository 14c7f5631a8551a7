/// The Content-Type of a file that has none stored, by its extension.
enum MediaType {
    private static let office = "application/vnd.openxmlformats-officedocument."
    private static let extensions: [String: String] = [
        "text/plain": "txt text log conf ini", "text/html": "html htm", "text/css": "css",
        "text/csv": "csv", "text/tab-separated-values": "tsv", "text/markdown": "md markdown",
        "text/yaml": "yaml yml", "text/calendar": "ics", "text/vtt": "vtt",
        "application/javascript": "js mjs", "application/json": "json map",
        "application/manifest+json": "webmanifest", "application/xml": "xml",
        "application/xhtml+xml": "xhtml", "application/rss+xml": "rss",
        "application/atom+xml": "atom", "application/wasm": "wasm", "application/pdf": "pdf",
        "application/rtf": "rtf", "application/epub+zip": "epub", "message/rfc822": "eml",
        "application/zip": "zip", "application/gzip": "gz", "application/x-tar": "tar",
        "application/x-bzip2": "bz2", "application/x-xz": "xz", "application/x-7z-compressed": "7z",
        "application/java-archive": "jar", "application/vnd.android.package-archive": "apk",
        "application/msword": "doc", "application/vnd.ms-excel": "xls",
        "application/vnd.ms-powerpoint": "ppt", office + "wordprocessingml.document": "docx",
        office + "spreadsheetml.sheet": "xlsx", office + "presentationml.presentation": "pptx",
        "application/vnd.oasis.opendocument.text": "odt",
        "application/vnd.oasis.opendocument.spreadsheet": "ods",
        "image/jpeg": "jpg jpeg", "image/png": "png", "image/gif": "gif", "image/webp": "webp",
        "image/avif": "avif", "image/heic": "heic", "image/svg+xml": "svg", "image/x-icon": "ico",
        "image/bmp": "bmp", "image/tiff": "tif tiff", "audio/mpeg": "mp3", "audio/x-wav": "wav",
        "audio/ogg": "ogg oga opus", "audio/x-flac": "flac", "audio/x-m4a": "m4a",
        "audio/x-aac": "aac", "video/mp4": "mp4", "video/x-m4v": "m4v", "video/webm": "webm",
        "video/quicktime": "mov", "video/x-msvideo": "avi", "video/x-matroska": "mkv",
        "video/mpeg": "mpeg mpg", "video/ogg": "ogv", "video/mp2t": "ts",
        "application/vnd.apple.mpegurl": "m3u8", "application/dash+xml": "mpd",
        "font/woff": "woff", "font/woff2": "woff2", "font/ttf": "ttf", "font/otf": "otf",
    ]

    private static let types: [String: String] = extensions.reduce(into: [:]) { types, entry in
        for name in entry.value.split(separator: " ") { types[String(name)] = entry.key }
    }

    static func of(key: [UInt8]) -> String {
        let suffix = key.lastIndex(of: UInt8(ascii: ".")).map { key[($0 + 1)...].text.lowercased() }
        return suffix.flatMap { types[$0] } ?? "application/octet-stream"
    }
}
