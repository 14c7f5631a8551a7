import S3

extension Translation {
    init(cors source: [UInt8]) throws(S3Error) {
        self.init()
        let root = try XMLElement(source: source, root: "CORSConfiguration")
        guard !root.isBlank else { return }
        var xml = XMLWriter()
        xml.open(root.name)
        for rule in root.children {
            xml.open(rule.name)
            for child in rule.children where !child.isBlank {
                switch (child.name, child.trimmedText) {
                case ("AllowedMethod", "*"):
                    for method in ["GET", "PUT", "HEAD", "POST", "DELETE"] {
                        xml.element(child.name, method)
                    }
                // A preflight needs no rule of its own.
                case ("AllowedMethod", "OPTIONS"): continue
                case ("ExposeHeader", let name) where name.contains("*"):
                    omissions.append("ExposeHeader \(name) is left out. List each header by name.")
                default: child.write(to: &xml)
                }
            }
            xml.close(rule.name)
        }
        xml.close(root.name)
        document = try Self.stored(
            try CORSConfiguration(document: xml.bytes).document, CORSConfiguration.bytesMax)
    }

    init(website source: [UInt8]) throws(S3Error) {
        self.init()
        let root = try XMLElement(source: source, root: "WebsiteConfiguration")
        guard !root.isBlank else { return }
        let optional = ["ErrorDocument", "IndexDocument", "RedirectAllRequestsTo", "RoutingRules"]
        let cleaned = root.document { optional.contains($0.name) && $0.isBlank }
        document = try Self.stored(
            try WebsiteConfiguration(document: cleaned).document, WebsiteConfiguration.bytesMax)
    }

    init(tags source: [UInt8]) throws(S3Error) {
        self.init()
        var kept: [TagSet.Tag] = []
        let root = try XMLElement(source: source, root: "Tagging")
        // Before MinIO had tags, it reported one that is empty.
        for element in root.child("TagSet")?.children ?? [] where !element.isBlank {
            let tag = TagSet.Tag(
                key: element.text(of: "Key") ?? "", value: element.text(of: "Value") ?? "")
            do {
                kept += try TagSet([tag], of: .bucket).tags
            } catch {
                omissions.append(
                    "The tag \(tag.key) is left out (\(error.message)). Add a valid one here.")
            }
        }
        if !kept.isEmpty { document = try TagSet(kept, of: .bucket).document }
    }

    init(encryption source: [UInt8], kms: KMSKeyRules?) throws(S3Error) {
        self.init()
        var encryption = try BucketEncryption(document: source)
        if let options = encryption.kms {
            do throws(S3Error) {
                guard let kms else { throw .kmsNotConfigured }
                _ = try kms.name(of: options.keyID)
            } catch {
                omissions = ["New objects get SSE-S3 instead of SSE-KMS. \(error.message)"]
                encryption.method = .s3
            }
        }
        if encryption != .standard { document = encryption.document }
    }

    /// A stored document is parsed under the same limit.
    private static func stored(_ document: [UInt8], _ bytesMax: Int) throws(S3Error) -> [UInt8] {
        guard document.count <= bytesMax else {
            throw S3Error(
                .maxMessageLengthExceeded,
                "The document has \(document.count) bytes, and the limit is \(bytesMax).")
        }
        return document
    }
}
