/// A request to the Security Token Service, in AWS's query protocol.
package struct STSRequest: Equatable, Sendable {
    package enum Action: String, Sendable {
        case assumeRole = "AssumeRole"
        case assumeRoleWithWebIdentity = "AssumeRoleWithWebIdentity"
        case getSessionToken = "GetSessionToken"
        case getCallerIdentity = "GetCallerIdentity"
    }

    static let version = "2011-06-15"

    package let action: Action
    /// How long the credentials are to last; 0 for an action that issues none.
    package let seconds: Int
    /// A valid session policy, or empty.
    package let policy: [UInt8]
    package let sessionName: String
    private let parameters: [String: String]

    package var roleARN: String { parameters["RoleArn"] ?? "" }
    package var externalID: String? { parameters["ExternalId"] }
    package var webIdentityToken: String { parameters["WebIdentityToken"] ?? "" }

    /// Session tags, not validated.
    package var tags: [(key: String, value: String)] {
        (1...STSLimits.tagsMax).compactMap { number in
            parameters["Tags.member.\(number).Key"].map {
                ($0, parameters["Tags.member.\(number).Value"] ?? "")
            }
        }
    }

    /// Whether it names the one action that needs no signature. The body may be cut short.
    package static func isWebIdentity(query: S3Query, body: [UInt8]) -> Bool {
        let name = Action.assumeRoleWithWebIdentity.rawValue
        let fields = body.split(separator: UInt8(ascii: "&"), maxSplits: STSLimits.parametersMax)
        return query["Action"] == name || fields.contains(ArraySlice("Action=\(name)".utf8))
    }

    /// - Parameter body: `application/x-www-form-urlencoded`. A parameter may be in either place.
    package init(query: S3Query, body: [UInt8]) throws(S3Error) {
        let parameters = try Self.parameters(query, body)
        guard let name = parameters["Action"] else { throw S3Error(.missingAction) }
        guard let action = Action(rawValue: name) else {
            throw S3Error(
                .invalidAction,
                "The supported actions are AssumeRole, AssumeRoleWithWebIdentity, GetSessionToken "
                    + "and GetCallerIdentity.")
        }
        guard parameters["Version"] == Self.version else {
            throw S3Error(.invalidAction, "Version must be \(Self.version).")
        }
        // Ignoring PolicyArns or TokenCode would issue more than the caller meant.
        if let other = parameters.filter({ !Self.takes($0.key, $0.value, action) }).keys.min() {
            throw S3Error(
                .invalidParameterValue,
                "\(name) does not support the parameter \(other.prefix(100)) here.")
        }
        self.action = action
        self.parameters = parameters
        seconds = try Self.seconds(parameters["DurationSeconds"], action)
        policy = try parameters["Policy"].map(Self.policy) ?? []
        sessionName = try parameters["RoleSessionName"].map(Self.sessionName) ?? "session"
    }

    private static func parameters(
        _ query: S3Query, _ body: [UInt8]
    ) throws(S3Error) -> [String: String] {
        guard let text = String(validating: body, as: UTF8.self),
            let form = try? S3Query(text, countMax: STSLimits.parametersMax)
        else { throw S3Error(.invalidParameterValue, "The body is not a URL-encoded form.") }
        var parameters: [String: String] = [:]
        for parameter in query.parameters + form.parameters
        where !parameter.name.hasPrefix("X-Amz-") {
            guard parameters.updateValue(parameter.value, forKey: parameter.name) == nil else {
                throw S3Error(.invalidParameterValue, "\(parameter.name) is repeated.")
            }
        }
        return parameters
    }

    /// `SourceIdentity` and `TransitiveTagKeys` have no effect, but clients send them.
    private static func takes(_ parameter: String, _ value: String, _ action: Action) -> Bool {
        let isRole = action == .assumeRole || action == .assumeRoleWithWebIdentity
        return switch parameter {
        case "Action", "Version": true
        case "DurationSeconds": action != .getCallerIdentity
        case "Policy", "RoleArn", "RoleSessionName": isRole
        case "ExternalId", "SourceIdentity": action == .assumeRole
        case "WebIdentityToken": action == .assumeRoleWithWebIdentity
        // An empty list is sent as its name without a value.
        case "Tags", "TransitiveTagKeys", "PolicyArns", "ProvidedContexts": isRole && value.isEmpty
        default: action == .assumeRole && isTag(parameter)
        }
    }

    /// `Tags.member.1.Key`, `Tags.member.1.Value` or `TransitiveTagKeys.member.1`.
    private static func isTag(_ parameter: String) -> Bool {
        var parts = parameter.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count >= 3, let number = Int(parts.remove(at: 2)),
            (1...STSLimits.tagsMax).contains(number)
        else { return false }
        return ["Tags.member.Key", "Tags.member.Value", "TransitiveTagKeys.member"]
            .contains(parts.joined(separator: "."))
    }

    private static func seconds(_ text: String?, _ action: Action) throws(S3Error) -> Int {
        guard action != .getCallerIdentity else { return 0 }
        let isRole = action != .getSessionToken
        guard let text else {
            return isRole ? STSLimits.roleSecondsDefault : STSLimits.sessionSecondsDefault
        }
        var range = isRole ? STSLimits.roleSeconds : STSLimits.sessionSeconds
        if action == .assumeRoleWithWebIdentity {
            range = range.lowerBound...STSLimits.roleSessionSecondsMax
        }
        guard let seconds = Int(text), range.contains(seconds) else {
            throw S3Error(
                .validationError,
                "DurationSeconds must be from \(range.lowerBound) to \(range.upperBound).")
        }
        return seconds
    }

    private static func policy(_ text: String) throws(S3Error) -> [UInt8] {
        let document = Array(text.utf8)
        do {
            _ = try Policy(document, kind: .session)
        } catch {
            throw S3Error(.malformedPolicyDocument, error.message)
        }
        return document
    }

    private static func sessionName(_ text: String) throws(S3Error) -> String {
        guard text.utf8.count <= 64,
            text.utf8.allSatisfy({ PercentCoding.isUnreserved($0) || "+=,@".utf8.contains($0) })
        else {
            throw S3Error(
                .validationError,
                "RoleSessionName has at most 64 letters, digits and the characters +=,.@_-")
        }
        return text
    }
}
