import Core
import S3

/// A value with its place in the document, read as the type that the format expects there.
struct Field {
    /// What S3 and other tools call the same thing.
    private static let synonyms = [
        "secretkey": "secret", "secretaccesskey": "secret", "password": "secret",
        "secretkeyfile": "secret_file", "secretkeyenv": "secret_env", "id": "access_key",
        "accesskeyid": "access_key", "objectlock": "lock", "public": "anonymous",
        "expiration": "expire_days", "days": "expire_days", "status": "enabled",
        "filter": "prefix", "bytes": "size", "policy": "grants", "policies": "grants",
        "issuer": "url", "audiences": "client_ids", "trustpolicy": "trust",
        "assumerolepolicydocument": "trust", "maxsessionduration": "max_session",
    ]

    let value: DocumentValue
    var path = ""

    func problem(_ text: String, _ advice: String) -> ProvisionProblem {
        ProvisionProblem(text, advice, path: path, line: value.line)
    }

    /// Not for a field that may hold a secret.
    func invalid(_ kind: String, _ advice: String) -> ProvisionProblem {
        problem("'\((value.text ?? "").prefix(80))' is not \(kind)", advice)
    }

    /// Runs one of S3's parsers, and gives its error this place.
    func checked<Value>(
        _ advice: String, _ parse: () throws -> Value
    ) throws(ProvisionProblem) -> Value {
        do { return try parse() } catch {
            let text = (error as? S3Error)?.message ?? "\(error)"
            throw problem(text.hasSuffix(".") ? String(text.dropLast()) : text, advice)
        }
    }

    // MARK: Mappings and lists

    subscript(name: String) -> Field? {
        value[name].map { Field(value: $0, path: path.isEmpty ? name : "\(path).\(name)") }
    }

    func required(_ name: String) throws(ProvisionProblem) -> Field {
        guard let field = self[name] else { throw problem("has no \(name)", "add it") }
        return field
    }

    /// A field that a file may give as `NAME_file` or `NAME_env`, which its reader has replaced.
    func resolved(_ name: String) throws(ProvisionProblem) -> Field? {
        if let reference = self[name + "_file"] ?? self[name + "_env"] {
            throw reference.problem("is not resolved for a request", "send the value itself")
        }
        return self[name]
    }

    /// Refuses anything but a mapping with these fields.
    func expect(_ names: [String]) throws(ProvisionProblem) {
        let all = "the fields are \(names.joined(separator: ", "))"
        guard case .mapping(let fields) = value.content else {
            throw problem("is not a mapping", "write FIELD: VALUE with a space; \(all)")
        }
        let unknown = fields.filter { !names.contains($0.key) }
        guard let (name, child) = unknown.min(by: { ($0.1.line, $0.0) < ($1.1.line, $1.0) })
        else { return }
        let plain = name.prefix(64).lowercased()
        let synonym = Self.synonyms[plain.filter(\.isLetter)]
        let meant = names.first { $0 == synonym } ?? Suggestion.nearest(to: plain, among: names)
        // In `{secret:abc}` and `{secret: a,bc}`, YAML takes part of the secret for a name.
        let isWord = plain.allSatisfy { $0.isLetter || $0 == "_" || $0 == "-" }
        let isQuotable = meant != nil || isWord && child.content != .null
        throw ProvisionProblem(
            isQuotable ? "unknown field '\(name.prefix(64))'" : "unknown field",
            meant.map { "did you mean \($0)?" } ?? all, path: path, line: child.line)
    }

    func items() throws(ProvisionProblem) -> [Field] {
        if value.content == .null { return [] }
        guard let items = value.items else {
            throw problem("is not a list", "begin each entry with a hyphen and a space")
        }
        guard items.count <= ProvisionSpec.entriesMax else {
            throw problem("has \(items.count) entries", "use at most \(ProvisionSpec.entriesMax)")
        }
        return items.enumerated().map { Field(value: $1, path: "\(path)[\($0)]") }
    }

    // MARK: Single values

    func text() throws(ProvisionProblem) -> String {
        if let text = value.text { return text }
        throw problem(
            value.content == .null ? "is empty" : "is a list or a mapping",
            "put one value after the colon")
    }

    func secret(named name: String) throws(ProvisionProblem) -> String {
        let secret = try text()
        if secret.hasPrefix("${") && secret.hasSuffix("}")
            || secret.hasPrefix("$(") && secret.hasSuffix(")")
            || secret.hasPrefix("$")
                && secret.dropFirst().allSatisfy({ $0.isUppercase || $0 == "_" })
        {
            throw problem("is a variable, which is not expanded", "use \(name)_env: NAME")
        }
        return secret
    }

    func flag() throws(ProvisionProblem) -> Bool {
        switch try text().lowercased() {
        case "true", "yes", "on", "enabled": return true
        case "false", "no", "off", "disabled": return false
        default: throw invalid("a Boolean", "use true or false")
        }
    }

    func whole(from least: Int = 0) throws(ProvisionProblem) -> Int {
        let text = try text()
        guard let number = Int(text) ?? Self.exponential(text), number >= least else {
            throw invalid("a whole number from \(least)", "use digits only")
        }
        return number
    }

    func size() throws(ProvisionProblem) -> Int {
        let text = try text()
        guard let bytes = ByteSize.parse(text) ?? Self.exponential(text), bytes >= 0 else {
            throw invalid("a size", "use a number with a unit, such as 10GiB")
        }
        return bytes
    }

    /// Helm templates write a million as `1e+06`.
    private static func exponential(_ text: String) -> Int? {
        text.contains("e+") ? Double(text).flatMap { Int(exactly: $0) } : nil
    }

    func choice<Value>(_ choices: KeyValuePairs<String, Value>) throws(ProvisionProblem) -> Value {
        let word = try text().lowercased()
        if let match = choices.first(where: { $0.key == word }) { return match.value }
        throw invalid("a valid value", "use one of \(choices.map(\.key).joined(separator: ", "))")
    }

    func bucketName() throws(ProvisionProblem) -> String {
        let name = try text()
        guard BucketName.isValid(name) else {
            throw invalid(
                "a valid bucket name",
                "use 3 to 63 lower-case letters, digits, hyphens and single dots, with a letter "
                    + "or digit at both ends, and no IP address or name that S3 reserves")
        }
        return name
    }

    func anonymousAccess() throws(ProvisionProblem) -> AnonymousAccess {
        guard try text().lowercased() != "upload" else {
            throw problem(
                "'upload' is not supported",
                "anonymous writes need an explicit bucket policy in the provisioning file")
        }
        return try choice([
            "none": .denied, "private": .denied, "public": .objects, "download": .objectsAndListing,
        ])
    }
}
