import S3

/// Reads the files of an IAM archive entry by entry, and stops at the first limit that it exceeds.
struct ArchiveReader {
    private let zip: ZipArchive
    private var byteCount = 0
    private var valueCount = 0

    init(zip: ZipArchive) { self.zip = zip }

    /// - Parameter weight: The values that a parsed entry has besides those of its JSON.
    mutating func read<Value>(
        _ name: String, isRequired: Bool = true, atMost countMax: Int = MinIOLimits.entriesMax,
        weight: (Value) -> Int = { _ in 0 }, _ parse: (JSONValue) throws -> Value
    ) throws(FormatError) -> [String: Value] {
        let path = "iam-assets/\(name).json"
        var entries: [String: Value] = [:]
        do {
            guard let content = try zip.file(path) else {
                // A missing file could have held a Deny, so it is not taken for an empty one.
                if isRequired { throw FormatError("the file is missing") }
                return [:]
            }
            byteCount += content.count
            try Self.check(byteCount, "bytes in all files", MinIOLimits.contentBytesMax)
            try JSONValue.forEachMember(
                of: content, depthMax: MinIOLimits.jsonDepthMax,
                memberBytesMax: MinIOLimits.entryBytesMax, valuesMax: MinIOLimits.entryValuesMax
            ) { member, count in
                try Self.check(entries.count + 1, "entries", countMax)
                try Self.check(member.name.utf8.count, "bytes in a name", MinIOLimits.nameBytesMax)
                let entry = try parse(member.value)
                valueCount += count + weight(entry)
                try Self.check(valueCount, "values in all files", MinIOLimits.valuesMax)
                entries[member.name] = entry
            }
        } catch let error as JSONError {
            // Other reasons may quote the file, which holds secrets.
            let reason = error.isLimit ? error.reason : "invalid JSON"
            throw FormatError("\(path): \(reason) at byte \(error.offset)")
        } catch {
            throw FormatError("\(path): \(error)")
        }
        return entries
    }

    /// The names of policies, by user or group.
    mutating func mappings(
        _ name: String, isRequired: Bool = true
    ) throws(FormatError) -> [String: [String]] {
        try read(
            name, isRequired: isRequired, atMost: MinIOLimits.mappingsMax,
            weight: { (names: [String]) in names.count }, Self.policyNames)
    }

    static func policyNames(_ mapping: JSONValue) throws -> [String] {
        let limit = MinIOLimits.mappedPoliciesMax
        let names = try mapping.required("policy").text().split(separator: ",", maxSplits: limit)
        try check(names.count, "policies in a mapping", limit)
        return Set(names.map(String.init)).sorted()
    }

    static func check(_ count: Int, _ things: String, _ limit: Int) throws(FormatError) {
        guard count <= limit else {
            throw FormatError("it exceeds the limit of \(limit) \(things)")
        }
    }
}
