import HTTPServer
import CConsole
import Core
import HTTPTypes
import NIOCore
import S3

/// The static files of the web console. They hold no secret and need no signature.
enum ConsoleSite {
    static let path = "/-/console"

    /// Two content security policies, both of which a browser enforces. The first admits only this
    /// origin. That alone would admit stored objects, so the second admits only this path, without
    /// trusting `Host`. Audio and video run no scripts, so they may be stored objects. A frame may
    /// not: it holds only the copy of a PDF that the console has made and given that type.
    static let policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' blob: data:; "
        + "media-src 'self'; frame-src blob:; "
        + "connect-src 'self'; worker-src 'none'; base-uri 'none'; form-action 'none'; "
        + "frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types xml, "
        + "script-src http://*:*/-/console/ https://*:*/-/console/; "
        + "style-src http://*:*/-/console/ https://*:*/-/console/"

    /// A file in one content coding, with an ETag of its own.
    private struct Representation {
        var fields: HTTPFields
        let bytes: ByteBuffer

        init(name: String, bytes: [UInt8]) {
            fields = ConsoleSite.fields(name: name, bytes: bytes)
            self.bytes = ByteBuffer(bytes: bytes)
        }
    }

    private struct File {
        let identity: Representation
        /// `nil` if it would be larger.
        let gzip: Representation?
    }

    private static let types: [Substring: String] = [
        "html": "text/html; charset=utf-8", "js": "text/javascript; charset=utf-8",
        "css": "text/css; charset=utf-8", "svg": "image/svg+xml",
    ]

    /// By request path. Compressed once, at the first request.
    private static let files: [String: File] = {
        var count = 0
        let assets = dst_console_assets(&count)
        var files: [String: File] = [:]
        for asset in UnsafeBufferPointer(start: assets, count: count) {
            let name = String(cString: asset.path)
            let bytes = Array(UnsafeBufferPointer(start: asset.bytes, count: asset.length))
            files["\(path)/\(name == "index.html" ? "" : name)"] = File(
                identity: Representation(name: name, bytes: bytes), gzip: gzip(asset, name: name))
        }
        return files
    }()

    private static func gzip(_ asset: dst_console_asset, name: String) -> Representation? {
        var asset = asset
        var bytes = [UInt8](repeating: 0, count: asset.length)
        let length = dst_console_gzip(&asset, &bytes)
        guard length > 0 else { return nil }
        var compressed = Representation(name: name, bytes: Array(bytes.prefix(length)))
        compressed.fields[.contentEncoding] = "gzip"
        return compressed
    }

    private static func fields(name: String, bytes: [UInt8]) -> HTTPFields {
        guard let type = name.split(separator: ".").last.flatMap({ types[$0] }),
            let frameOptions = HTTPField.Name("x-frame-options"),
            let referrerPolicy = HTTPField.Name("referrer-policy")
        else { preconditionFailure("scripts/embed-console admits only known types: \(name)") }
        let tag = Hex.encode(Digest.of(bytes, .sha256).prefix(16))
        return [
            .contentType: type, .eTag: "\"\(tag)\"", .vary: "Accept-Encoding",
            // Revalidated on every load, so that an upgrade never mixes with cached files.
            .cacheControl: "no-cache", .contentSecurityPolicy: policy,
            .xContentTypeOptions: "nosniff", .crossOriginResourcePolicy: "same-origin",
            frameOptions: "DENY", referrerPolicy: "no-referrer",
        ]
    }

    static func serves(_ requestPath: String) -> Bool {
        let bytes = requestPath.utf8
        return bytes.starts(with: path.utf8)
            && (bytes.dropFirst(path.utf8.count).first ?? UInt8(ascii: "/")) == UInt8(ascii: "/")
    }

    /// Redirects a browser from `/`, or from a bookmark of MinIO's console, to this one. The
    /// location is relative, so it survives remapped ports. `nil` for any other request.
    static func redirect(onConsolePort head: S3RequestHead) -> Reply? {
        guard ["/", "/login", "/browser"].contains(head.path), head.query.isEmpty,
            head.method == "GET" || head.method == "HEAD",
            head.headers["authorization"]?.hasPrefix("AWS") != true
        else { return nil }
        return Reply(302, fields: [.location: path + "/"])
    }

    /// Requires a request whose path ``serves(_:)`` accepts.
    ///
    /// Nothing below `/-/console/` may redirect: browsers ignore a policy's paths after a redirect.
    static func reply(to head: S3RequestHead, isEnabled: Bool) -> Reply {
        var reply: Reply
        if !isEnabled {
            reply = .text(404, "The console is turned off on this gateway: CONSOLE=false.\n")
        } else if head.method != "GET", head.method != "HEAD" {
            reply = .text(405, "The console takes only GET and HEAD.\n")
            reply.fields[.allow] = "GET, HEAD"
        } else if head.path == path {
            reply = Reply(302, fields: [.location: path + "/"])
        } else if let file = files[head.path] {
            reply = negotiate(file, head.headers)
            if reply.status == 304 { return reply }
        } else {
            reply = .text(404, "The console has no such file. It is at \(path)/.\n")
        }
        if head.method == "HEAD" { reply.body = .omitted(length: reply.contentLength ?? 0) }
        return reply
    }

    private static func negotiate(_ file: File, _ headers: S3Headers) -> Reply {
        let accepted = AcceptedEncodings(list("accept-encoding", in: headers))
        let compressed = accepted.prefersGzip ? file.gzip : nil
        guard compressed != nil || accepted.allowsIdentity else {
            return .text(406, "Accept-Encoding excludes every encoding of this file.\n")
        }
        var chosen = compressed ?? file.identity
        // The comparison is weak: proxies add `W/` to the ETag of a response that they recompress.
        let isCached = list("if-none-match", in: headers).contains { tag in
            let strong = tag.hasPrefix("W/") ? String(tag.dropFirst(2)) : tag
            return tag == "*" || strong == chosen.fields[.eTag]
        }
        guard isCached else { return Reply(200, fields: chosen.fields, body: .bytes(chosen.bytes)) }
        chosen.fields[.contentEncoding] = nil
        return Reply(304, fields: chosen.fields)
    }

    /// The comma-separated elements of all fields with that name, without white space.
    private static func list(_ name: String, in headers: S3Headers) -> [String] {
        let text = headers.filter { $0.name == name }.map(\.value).joined(separator: ",")
        return text.split(separator: ",").map { String($0).filter { !$0.isWhitespace } }
    }
}
