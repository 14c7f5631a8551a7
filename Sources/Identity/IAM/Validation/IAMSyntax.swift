import Core
import Foundation
import Messages
import S3

/// Checks of single values, by AWS's rules.
package enum IAMSyntax {
    /// Inline policies are named like managed ones.
    package static func check(name: String, of kind: ProtoEntityKind) throws(S3Error) {
        let bytesMax = IAMLimits.nameBytesMax(of: kind)
        guard (1...bytesMax).contains(name.utf8.count),
            consists(name, ofAlphanumericsAnd: "+=,.@_-")
        else {
            throw S3Error(
                .validationError,
                "The \(kind.arnType) name \(quoted(name)) is invalid: use 1 to \(bytesMax) "
                    + "letters, digits and the characters +=,.@_-")
        }
        // An account key has the ARN of a user whose name is the key's id.
        if kind == .user, name.hasPrefix("DSTK") {
            throw S3Error(
                .validationError, "User names that begin with DSTK are reserved for keys.")
        }
    }

    /// Unlike in AWS it has no wildcards, because its ARN gets copied into policies.
    package static func check(path: String) throws(S3Error) {
        guard path.utf8.count <= IAMLimits.pathBytesMax, path.hasPrefix("/"), path.hasSuffix("/"),
            path.utf8.allSatisfy({ (0x21...0x7E).contains($0) && !"*?".utf8.contains($0) })
        else {
            throw S3Error(
                .validationError,
                "The path \(quoted(path)) is invalid: it must begin and end with / and have at "
                    + "most \(IAMLimits.pathBytesMax) ASCII characters, without spaces, * and ?.")
        }
    }

    package static func check(description: String) throws(S3Error) {
        let scalars = description.unicodeScalars
        guard scalars.count <= IAMLimits.descriptionLengthMax,
            scalars.allSatisfy({ isText($0) || "\t\n\r".unicodeScalars.contains($0) })
        else {
            throw S3Error(
                .validationError,
                "A description has at most \(IAMLimits.descriptionLengthMax) characters, and no "
                    + "control characters.")
        }
    }

    package static func check(tags: [ProtoIAMTag]) throws(S3Error) {
        try check(count: tags.count, of: "tags", atMost: IAMLimits.tagsMax)
        guard Set(tags.map { $0.key.lowercased() }).count == tags.count else {
            throw S3Error(.invalidInput, "A tag key is repeated. Tag keys ignore case.")
        }
        for tag in tags
        where (try? TagSet([.init(key: tag.key, value: tag.value)], of: .bucket)) == nil {
            throw S3Error(
                .validationError,
                "The tag \(quoted(tag.key)) is invalid: a key has 1 to \(TagSet.keyLengthMax) and "
                    + "a value up to \(TagSet.valueLengthMax) letters, digits, spaces and the "
                    + "characters _.:/=+-@, and no key begins with aws:")
        }
    }

    /// - Returns: The name of the provider with this issuer: the URL without its scheme.
    package static func providerName(ofURL url: String) throws(S3Error) -> String {
        try check(url: url, allowsQuery: false)
        return String(url.drop { $0 != "/" }.dropFirst(2))
    }

    static func check(url: String, allowsQuery: Bool) throws(S3Error) {
        guard url.utf8.count <= IAMLimits.providerTextBytesMax,
            consists(url, ofAlphanumericsAnd: "-._~:/[]%+=,@" + (allowsQuery ? "?&" : "")),
            let parts = URLComponents(string: url), parts.user == nil,
            let host = parts.percentEncodedHost, !host.isEmpty, !host.contains("%"),
            (1...65_535).contains(parts.port ?? 443)
        else {
            throw S3Error(
                .validationError,
                "The URL must be https://HOST[:PORT][/PATH], in at most "
                    + "\(IAMLimits.providerTextBytesMax) characters.")
        }
        guard parts.scheme == "https" || parts.scheme == "http" && isLoopback(host) else {
            throw S3Error(
                .validationError,
                "The URL must begin with https://. Only a loopback address may use http://.")
        }
    }

    private static func isLoopback(_ host: String) -> Bool {
        host == "localhost" || host == "[::1]" || host.hasPrefix("127.") && IPAddress(host) != nil
    }

    static func check(
        text: String, as subject: String, bytesMax: Int = IAMLimits.providerTextBytesMax
    ) throws(S3Error) {
        guard (1...bytesMax).contains(text.utf8.count), text.unicodeScalars.allSatisfy(isText)
        else {
            throw S3Error(
                .validationError,
                "\(subject) must have 1 to \(bytesMax) bytes, and no control characters.")
        }
    }

    /// - Parameter things: A plural, such as "tags".
    package static func check(count: Int, of things: String, atMost limit: Int) throws(S3Error) {
        guard count > limit else { return }
        throw S3Error(
            .limitExceeded, "That would be \(count) \(things), and the limit is \(limit).")
    }

    /// A client's text, for a message.
    package static func quoted(_ text: String) -> String {
        let scalars = text.excerpt(ifOver: IAMLimits.pathBytesMax).unicodeScalars
        return "'\(String(String.UnicodeScalarView(scalars.map { isText($0) ? $0 : "?" })))'"
    }

    /// XML cannot carry other characters, so one of them would break every listing.
    private static func isText(_ scalar: Unicode.Scalar) -> Bool {
        scalar.properties.generalCategory != .control && !scalar.properties.isNoncharacterCodePoint
    }

    static func consists(_ text: String, ofAlphanumericsAnd others: String) -> Bool {
        text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || others.contains($0)) }
    }
}
