import Core
import Foundation
import S3Base

/// An error response of another store.
package struct RemoteFault: Sendable {
    package let status: Int
    package let headers: S3Headers
    /// Empty unless the response is an S3 error. A proxy's error page is not.
    package let code: String
    package let hasBody: Bool
    /// The region that the request should have been signed for.
    package let region: String?
    private let message: String

    package init(status: Int, headers: S3Headers, body: [UInt8]) {
        self.status = status
        self.headers = headers
        hasBody = !body.isEmpty
        let root = (try? XMLReader.read(body)).flatMap { $0.name == "Error" ? $0 : nil }
        code = (root?.text(of: "Code") ?? headers["x-minio-error-code"] ?? "").prefix(64).printable
        message = root?.text(of: "Message") ?? String(decoding: body.prefix(512), as: UTF8.self)
        let isMisdirected =
            [301, 307].contains(status)
            || [
                "AuthorizationHeaderMalformed", "InvalidRegion",
                "IllegalLocationConstraintException",
            ]
            .contains(code)
        region = isMisdirected ? root?.text(of: "Region") ?? headers["x-amz-bucket-region"] : nil
    }

    package var summary: String {
        code.isEmpty
            ? "HTTP \(status) without an S3 error document"
            : "\(status) \(code): \(message.prefix(200).printable)"
    }

    package var isDenied: Bool { status == 403 && !code.isEmpty }
    package var isDeleteMarker: Bool {
        [404, 405].contains(status) && headers["x-amz-delete-marker"] == "true"
    }
    package var isMissingObject: Bool { code == "NoSuchKey" || code == "NoSuchVersion" }

    package var isUnsupported: Bool {
        ["NotImplemented", "XNotImplemented", "MethodNotAllowed", "UnsupportedOperation"]
            .contains(code) && !isDeleteMarker
    }

    package var isTransient: Bool {
        status >= 500 && !isUnsupported || [408, 429].contains(status) || code == "RequestTimeout"
    }

    /// The store cannot have an object with such a key or version id.
    package var isInvalidName: Bool {
        ["XMinioInvalidObjectName", "XMinioInvalidResourceName", "KeyTooLongError"].contains(code)
            || code == "InvalidArgument" && mentions("version id")
    }

    package func mentions(_ words: String) -> Bool { message.lowercased().contains(words) }
}

extension S3Headers {
    /// Whether these are the headers of a response from Google Cloud Storage.
    package var isFromCloudStorage: Bool {
        has("x-guploader-uploadid") || self["server"] == "UploadServer"
    }
}
