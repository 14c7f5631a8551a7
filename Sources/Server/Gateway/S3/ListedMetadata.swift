import Access
import Messages
import ObjectStore
import S3

/// What MinIO's `metadata=true` adds to an entry of a listing.
struct ListedMetadata {
    /// Empty unless the caller could read the object's headers.
    var fields: [(name: String, value: String)] = []
    var tags = TagSet.empty

    /// Named as MinIO names them, since its clients compare names exactly.
    static func fields(of info: ObjectInfo) -> [(name: String, value: String)] {
        var fields = info.headers.map { (name: $0.name, value: $0.value) }
        if !fields.contains(where: { $0.name == "content-type" }) {
            fields.append(("content-type", "binary/octet-stream"))
        }
        for item in info.userMetadata {
            let words = item.name.split(separator: "-", omittingEmptySubsequences: false)
                .map { "\($0.prefix(1).uppercased())\($0.dropFirst())" }
            fields.append(("X-Amz-Meta-" + words.joined(separator: "-"), item.value))
        }
        return fields
    }

    func write(to xml: inout XMLWriter) {
        if !fields.isEmpty {
            xml.open("UserMetadata")
            for (name, value) in fields {
                // Go's parser refuses a whole page for one control character.
                let isText = value.utf8.allSatisfy { $0 >= 0x20 }
                xml.element(
                    Self.elementName(name), isText ? value : EncodedWords.encodeIfNeeded(value))
            }
            xml.close("UserMetadata")
        }
        if !tags.isEmpty { xml.element("UserTags", tags.header) }
    }

    /// Writes a byte that an element's name cannot have as `_x00HH_`.
    private static func elementName(_ name: String) -> String {
        name.utf8.map { byte in
            PercentCoding.isUnreserved(byte) && byte != UInt8(ascii: "~")
                ? String(Unicode.Scalar(byte))
                : "_x00\(byte < 16 ? "0" : "")\(String(byte, radix: 16, uppercase: true))_"
        }.joined()
    }
}

extension S3Application {
    /// For each address, what the caller could learn by HeadObject and GetObjectTagging.
    ///
    /// - Returns: Nothing unless the request asks for it.
    func metadata(
        of addresses: @autoclosure () -> [ObjectAddress], for request: S3Request
    ) async throws -> [ObjectAddress: ListedMetadata] {
        guard request.query["metadata"] == "true" else { return [:] }
        let bucket = try request.bucketAccess()
        func decide(
            _ action: PolicyAction, _ address: ObjectAddress, _ object: ObjectFacts
        ) throws(S3Error) -> Bool? {
            try request.grant.decide(
                .init(
                    action, on: address.key.bytes, version: address.version?.description,
                    in: bucket,
                    object))?.isAllowed
        }
        let wanted = try addresses().filter {
            try decide(.getObject, $0, .unknown) != false
                || decide(.getObjectTagging, $0, .unknown) != false
        }
        var found: [ObjectAddress: ListedMetadata] = [:]
        for (address, info) in zip(wanted, try await lookUp(wanted)) {
            guard let info else { continue }
            var metadata = ListedMetadata()
            if !info.hasCustomerKey, try decide(.getObject, address, ObjectFacts(info)) == true {
                metadata.fields = ListedMetadata.fields(of: info)
            }
            if try decide(.getObjectTagging, address, ObjectFacts(info)) == true {
                metadata.tags = TagSet(info.tags ?? [])
            }
            found[address] = metadata
        }
        return found
    }

    /// Reads heads and tags without authorizing.
    ///
    /// - Returns: In the same order; `nil` for a version that has been deleted.
    func lookUp(_ addresses: [ObjectAddress]) async throws -> [ObjectInfo?] {
        try await withThrowingTaskGroup(of: (Int, ObjectInfo?).self) { [objects] group in
            var found = [ObjectInfo?](repeating: nil, count: addresses.count)
            for (index, address) in addresses.enumerated() {
                if index >= GatewayLimits.listingLookupsMax,
                    let (done, info) = try await group.next()
                {
                    found[done] = info
                }
                group.addTask {
                    do throws(ObjectStoreError) {
                        let info = try await objects.info(of: address, authorize: nil)
                        return (index, info)
                    } catch {
                        guard error.isAbsence else { throw error }
                        return (index, nil)
                    }
                }
            }
            for try await (done, info) in group { found[done] = info }
            return found
        }
    }
}
