import IAM
import S3Base

/// An IAM entity as `dstnode iam` prints it. What does not apply, or was not read, is `nil`.
struct IAMItem: Encodable {
    let name: String
    let arn: String
    var created: String?
    var description: String?
    var policies: [String]?
    /// JSON text by name.
    var inlinePolicies: [String: String]?
    var groups: [String]?
    var members: [String]?
    var keys: [String]?
    var maxSessionSeconds: Int?
    var trustPolicy: String?
    var document: String?
    var clientIds: [String]?
    var settings: ProviderSettings?
}

extension IAMItem {
    /// - Parameter noun: `User`, `Group`, `Role` or `Policy`.
    init(_ noun: String, _ element: XMLElement) throws {
        self.init(name: try element.field(noun + "Name").text, arn: try element.field("Arn").text)
        created = element.text(of: "CreateDate")
        description = element.text(of: "Description")
        maxSessionSeconds = element.text(of: "MaxSessionDuration").flatMap { Int($0) }
        trustPolicy = element.child("AssumeRolePolicyDocument")?.policyText
    }

    /// In the order of `show`. Lists select their columns by these labels.
    var fields: [(label: String, value: String?)] {
        func joined(_ list: [String]?) -> String? { list?.joined(separator: ",") }
        let mappings: [(String, String?)] = (settings?.mappings ?? []).map { mapping in
            let rights =
                (mapping.policies ?? []).map { "policy \($0)" }
                + (mapping.groups ?? []).map { "group \($0)" }
            return ("claim \(mapping.claim)=\(mapping.value)", rights.joined(separator: ", "))
        }
        return [
            ("name", name), ("arn", arn), ("created", created), ("description", description),
            ("policies", joined(policies)), ("inline", joined(inlinePolicies?.keys.sorted())),
            ("groups", joined(groups)), ("members", joined(members)), ("keys", joined(keys)),
            ("max session", maxSessionSeconds.map { "\($0)s" }), ("client ids", joined(clientIds)),
            ("policy claim", settings?.policyClaim), ("jwks url", settings?.jwksUrl),
            ("console client id", settings?.console?.clientId),
            ("display name", settings?.console?.displayName),
            ("scopes", joined(settings?.console?.scopes)),
        ] + mappings
    }

    var text: String {
        var table = TextTable(["name", name])
        for case (let label, let value?) in fields.dropFirst() where !value.isEmpty {
            table.append([label, value])
        }
        var documents = [
            ("document", document), ("trust policy", trustPolicy),
            ("CA certificates", settings?.caCertificates),
        ]
        documents += (inlinePolicies ?? [:]).sorted(by: <).map { ("inline policy \($0)", $1) }
        var parts = [table.text]
        for case (let title, let content?) in documents where !content.isEmpty {
            let lines = content.replacing("\t", with: "  ").split(whereSeparator: \.isNewline)
            parts.append("\(title):\n" + lines.joined(separator: "\n"))
        }
        return parts.joined(separator: "\n\n")
    }

    func printCreated(json: Bool) throws {
        if json { try Terminal.printJSON(self) } else { Terminal.print(arn) }
    }
}
