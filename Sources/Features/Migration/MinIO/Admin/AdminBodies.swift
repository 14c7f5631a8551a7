import Core
import S3

/// The fields of a JSON body. As in Go, names ignore case, and an empty value counts as absent.
private struct Fields {
    private var values: [String: JSONValue] = [:]

    /// Refuses a field that `parse` does not take.
    static func read(
        _ bytes: [UInt8], isOfKey: Bool = false, _ parse: (inout Fields) throws -> Void
    ) throws {
        do {
            var fields = Fields()
            for member in try JSONValue.read(bytes).members()
            where !member.value.elements.isEmpty && (try? member.value.text()) != ""
                // An empty text or list is no policy, and must not pass for the parent's.
                || ["policy", "newpolicy"].contains(member.name.lowercased())
                    && !member.value.isNull && isOfKey
            {
                fields.values[member.name.lowercased()] = member.value
            }
            try parse(&fields)
            guard let unknown = fields.values.keys.min() else { return }
            throw FormatError("the field \(unknown.prefix(64).printable) is not supported")
        } catch let error as FormatError {
            throw MinIOError.badBody(error.description)
        }
    }

    mutating func take(_ name: String) -> JSONValue? {
        values.removeValue(forKey: name.lowercased())
    }

    mutating func text(_ name: String) throws -> String? { try take(name)?.text() }

    mutating func isEnabled(_ name: String) throws -> Bool? {
        try take(name)?.choice(["enabled": true, "on": true, "disabled": false, "off": false])
    }
}

package struct UserBody: Sendable {
    private(set) var secret = ""
    package private(set) var isEnabled = false

    package init(_ bytes: [UInt8]) throws {
        try Fields.read(bytes) {
            secret = try $0.text("secretKey") ?? ""
            isEnabled = try $0.isEnabled("status") ?? false
            // Older clients send the type of the response.
            _ = $0.take("updatedAt")
        }
    }
}

package struct MembersBody: Sendable {
    package private(set) var group = ""
    package private(set) var members: [String] = []
    package private(set) var isRemoval = false
    private(set) var disables = false

    package init(_ bytes: [UInt8]) throws {
        try Fields.read(bytes) {
            group = try $0.text("group") ?? ""
            members = try $0.take("members")?.texts() ?? []
            isRemoval = try $0.take("isRemove")?.choice(["true": true, "false": false]) ?? false
            disables = try $0.isEnabled("groupStatus") == false
        }
    }
}

/// Policies, and the user or group that is to get or to lose them.
package struct AttachmentBody: Sendable {
    package private(set) var policies: [String] = []
    package private(set) var policyOwner = ""
    private(set) var isGroup = false

    /// - Parameter policies: Separated by commas.
    package init(policies: String, policyOwner: String, isGroup: Bool) {
        let names = policies.split(separator: ",").map { String($0.drop { $0 == " " }) }
        self.policies = Set(names).filter { !$0.isEmpty }.sorted()
        self.policyOwner = policyOwner
        self.isGroup = isGroup
    }

    package init(_ bytes: [UInt8]) throws {
        try Fields.read(bytes) {
            let names = try $0.take("policies")?.texts() ?? []
            let user = try $0.text("user")
            let group = try $0.text("group")
            guard !names.isEmpty, let policyOwner = user ?? group, user == nil || group == nil
            else {
                throw MinIOError.invalidArgument("Name policies, and either a user or a group.")
            }
            policies = Set(names).sorted()
            self.policyOwner = policyOwner
            isGroup = user == nil
        }
    }
}

/// A new service account, or changes to one. What is `nil` stays as it is.
package struct ServiceAccountBody: Sendable {
    package private(set) var parent: String?
    package var accessKey: String?
    package var secret: String?
    private(set) var name: String?
    private(set) var summary: String?
    private(set) var isEnabled: Bool?
    /// 0: never.
    private(set) var expiresMilliseconds: Int64?
    /// Not validated yet.
    private(set) var policy: JSONValue?
    private(set) var removesPolicy = false

    package init(_ bytes: [UInt8], isUpdate: Bool) throws {
        let prefix = isUpdate ? "new" : ""
        try Fields.read(bytes, isOfKey: true) { fields in
            if !isUpdate {
                (parent, accessKey) = (try fields.text("targetUser"), try fields.text("accessKey"))
            }
            secret = try fields.text(prefix + "secretKey")
            name = try fields.text(prefix + "name")
            let comment = try fields.text(prefix + "comment")
            summary = try fields.text(prefix + "description") ?? comment
            isEnabled = try fields.isEnabled(prefix + "status")
            expiresMilliseconds = try fields.take(prefix + "expiration").map(Self.expiry)
            guard let document = fields.take(prefix + "policy") else { return }
            // As in MinIO, only a policy without a version, an id and statements stands for none.
            removesPolicy = try document.members().allSatisfy {
                $0.value.isNull
                    || $0.name.lowercased() != "statement" && (try? $0.value.text()) == ""
            }
            if !removesPolicy { policy = document }
        }
        let nameMax = MinIOLimits.keyNameBytesMax
        let summaryMax = MinIOLimits.keySummaryBytesMax
        guard name?.utf8.count ?? 0 <= nameMax, summary?.utf8.count ?? 0 <= summaryMax,
            name == name?.printable, summary == summary?.printable
        else {
            throw MinIOError(
                400, "XMinioInvalidResource",
                "A name has at most \(nameMax) bytes and a description \(summaryMax), without "
                    + "control characters.")
        }
    }

    private static func expiry(_ value: JSONValue) throws -> Int64 {
        let text = try value.text()
        if text.hasPrefix("0001-01-01") { return 0 }
        guard let time = ISODate.parse(text) else { throw value.unexpected("a time") }
        return time.milliseconds
    }
}
