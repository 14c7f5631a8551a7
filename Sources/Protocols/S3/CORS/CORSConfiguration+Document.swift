/// The document of PutBucketCors and GetBucketCors.
extension CORSConfiguration {
    private static let root = "CORSConfiguration"
    private static let methods = ["GET", "PUT", "HEAD", "POST", "DELETE"]

    /// - Throws: `MalformedXML` or `InvalidRequest`, with the reason.
    package init(document: [UInt8]) throws(S3Error) {
        let root = try XMLElement(settings: document, root: Self.root, bytesMax: Self.bytesMax)
        try root.expect(repeated: ["CORSRule"])
        guard (1...Self.rulesMax).contains(root.children.count) else {
            throw S3Error(
                .malformedXML,
                "A CORS configuration has 1 to \(Self.rulesMax) rules, not \(root.children.count).")
        }
        rules = try root.children.map(Self.rule)
    }

    private static func rule(_ element: XMLElement) throws(S3Error) -> Rule {
        try element.expect(
            single: ["ID", "MaxAgeSeconds"],
            repeated: ["AllowedOrigin", "AllowedMethod", "AllowedHeader", "ExposeHeader"])
        var rule = Rule()
        for child in element.children {
            try child.expect()
            let text = child.trimmedText
            switch child.name {
            case "ID": rule.id = try id(child.text)
            case "MaxAgeSeconds": rule.maxAgeSeconds = try seconds(text)
            case "AllowedOrigin": rule.origins.append(try pattern(child, isLowercased: false))
            case "AllowedHeader": rule.headers.append(try pattern(child, isLowercased: true))
            case "AllowedMethod": rule.methods.append(try method(text))
            default: rule.exposedHeaders.append(try exposedHeader(text))
            }
        }
        guard !rule.origins.isEmpty, !rule.methods.isEmpty else {
            throw S3Error(.malformedXML, "A CORSRule needs an AllowedOrigin and an AllowedMethod.")
        }
        return rule
    }

    private static func id(_ text: String) throws(S3Error) -> String {
        guard text.unicodeScalars.count <= idCharactersMax else {
            throw S3Error(
                .invalidRequest, "The ID of a CORSRule has at most \(idCharactersMax) characters.")
        }
        return text
    }

    private static func seconds(_ text: String) throws(S3Error) -> Int {
        guard let seconds = Int32(text), seconds >= 0 else {
            throw S3Error(
                .malformedXML, "MaxAgeSeconds must be an integer from 0 to \(Int32.max).")
        }
        return Int(seconds)
    }

    private static func pattern(
        _ element: XMLElement, isLowercased: Bool
    ) throws(S3Error) -> Pattern {
        let text = element.trimmedText
        guard let pattern = Pattern(text, isLowercased: isLowercased) else {
            throw S3Error(
                .invalidRequest, "\(element.name) \"\(text)\" can not have more than one wildcard.")
        }
        return pattern
    }

    private static func method(_ text: String) throws(S3Error) -> String {
        guard methods.contains(text) else {
            throw S3Error(
                .invalidRequest,
                "Found unsupported HTTP method in CORS config. Unsupported method is \(text)")
        }
        return text
    }

    private static func exposedHeader(_ text: String) throws(S3Error) -> String {
        guard !text.utf8.contains(UInt8(ascii: "*")) else {
            throw S3Error(
                .invalidRequest,
                "ExposeHeader \"\(text)\" contains a wildcard. List each header by name.")
        }
        guard text.utf8.allSatisfy({ (0x20...0x7E).contains($0) }) else {
            throw S3Error(.invalidRequest, "ExposeHeader \"\(text)\" is not a header name.")
        }
        return text
    }

    package var document: [UInt8] {
        var xml = XMLWriter()
        xml.openRoot(Self.root)
        for rule in rules {
            xml.open("CORSRule")
            if let id = rule.id { xml.element("ID", id) }
            for origin in rule.origins { xml.element("AllowedOrigin", origin.text) }
            for method in rule.methods { xml.element("AllowedMethod", method) }
            if let seconds = rule.maxAgeSeconds { xml.element("MaxAgeSeconds", seconds) }
            for name in rule.exposedHeaders { xml.element("ExposeHeader", name) }
            for header in rule.headers { xml.element("AllowedHeader", header.text) }
            xml.close("CORSRule")
        }
        xml.close(Self.root)
        return xml.bytes
    }
}
