import Core
import Foundation
import Messages
import S3

extension IAMEntity {
    /// `user alice`, for messages.
    package var title: String { "\(kind.arnType) \(name)" }

    /// The ids of the policies and groups that it uses.
    package var references: [String] {
        attachedPolicies + groups + provider.mappings.flatMap { $0.policies + $0.groups }
    }

    /// Its own identity policies.
    var documents: [String] { inlinePolicies.map(\.document) + versions.map(\.document) }

    /// Checks what depends on no other entity, except the content of policies.
    func checkFields() throws(S3Error) {
        if kind == .provider {
            try provider.check(isRegistration: account == UserName.builtIn)
        } else {
            try IAMSyntax.check(name: name, of: kind)
        }
        try IAMSyntax.check(path: path)
        try IAMSyntax.check(description: summary)
        try IAMSyntax.check(tags: tags)
        for policy in inlinePolicies { try IAMSyntax.check(name: policy.name, of: .policy) }
        let seconds = IAMLimits.sessionSeconds
        guard kind != .role || seconds.contains(maxSessionSeconds) else {
            throw S3Error(
                .validationError,
                "MaxSessionDuration must be from \(seconds.lowerBound) to \(seconds.upperBound).")
        }
        let inlineSize = inlinePolicies.reduce(0) { $0 + Self.size(of: $1.document) }
        let versionSize = versions.map { Self.size(of: $0.document) }.max() ?? 0
        let characters = "characters besides white space in"
        let factor = isImported ? IAMLimits.importedFactor : 1
        let counts: [(Int, String, Int)] = [
            (groups.count, "groups", IAMLimits.groupsPerUserMax * factor),
            (attachedPolicies.count, "attached policies", IAMLimits.attachedPoliciesMax * factor),
            (versions.count, "versions", IAMLimits.versionsMax),
            (
                inlineSize, "\(characters) the inline policies",
                IAMLimits.inlinePoliciesSizeMax * factor
            ),
            (versionSize, "\(characters) a version", IAMLimits.managedPolicySizeMax * factor),
            (
                Self.size(of: trustPolicy), "\(characters) the trust policy",
                IAMLimits.trustPolicySizeMax
            ),
        ]
        for (count, things, limit) in counts {
            try IAMSyntax.check(count: count, of: "\(things) of \(title)", atMost: limit)
        }
    }

    private static func size(of document: String) -> Int {
        document.utf8.count { $0 > UInt8(ascii: " ") && !UTF8.isContinuation($0) }
    }
}

extension ProtoOIDCProvider {
    fileprivate func check(isRegistration: Bool) throws(S3Error) {
        try IAMSyntax.check(url: url, allowsQuery: false)
        let counts: [(Int, String, Int)] = [
            (clientIds.count, "client ids", IAMLimits.clientIDsMax),
            (thumbprints.count, "thumbprints", IAMLimits.thumbprintsMax),
            (mappings.count, "claim mappings", IAMLimits.mappingsMax),
            (console.scopes.count, "scopes", IAMLimits.scopesMax),
            (caCertificates.utf8.count, "bytes of certificates", IAMLimits.certificatesBytesMax),
        ]
        for (count, things, limit) in counts {
            try IAMSyntax.check(count: count, of: things, atMost: limit)
        }
        for id in clientIds { try IAMSyntax.check(text: id, as: "A client id") }
        for thumbprint in thumbprints
        where thumbprint.utf8.count != IAMLimits.thumbprintBytes
            || !IAMSyntax.consists(thumbprint, ofAlphanumericsAnd: "")
        {
            throw S3Error(
                .invalidInput, "A thumbprint has \(IAMLimits.thumbprintBytes) letters and digits.")
        }
        if !policyClaim.isEmpty { try IAMSyntax.check(text: policyClaim, as: "policyClaim") }
        for mapping in mappings { try mapping.check() }
        guard isRegistration || !hasConsole && caCertificates.isEmpty && jwksURL.isEmpty else {
            throw S3Error(
                .invalidInput,
                "Set console, caCertificates and jwksUrl on the provider of the built-in account.")
        }
        if hasConsole { try console.check() }
        if !jwksURL.isEmpty { try IAMSyntax.check(url: jwksURL, allowsQuery: true) }
        guard caCertificates.isEmpty || hasOnlyCertificates else {
            throw S3Error(
                .invalidInput, "caCertificates must be PEM certificates and nothing else.")
        }
    }

    /// A private key that was pasted along would be shown to every reader of the settings.
    private var hasOnlyCertificates: Bool {
        var content: String?
        var count = 0
        for line in caCertificates.split(whereSeparator: \.isNewline) {
            switch (line.trimmingCharacters(in: .whitespaces), content) {
            case ("", _): continue
            case ("-----BEGIN CERTIFICATE-----", nil): content = ""
            case ("-----END CERTIFICATE-----", let text?):
                // The tag of a DER sequence.
                guard Base64.decode(text)?.first == 0x30 else { return false }
                (content, count) = (nil, count + 1)
            case (let line, let text?): content = text + line
            default: return false
            }
        }
        return content == nil && count > 0
    }
}

extension ProtoClaimMapping {
    fileprivate func check() throws(S3Error) {
        try IAMSyntax.check(text: claim, as: "A mapping's claim")
        try IAMSyntax.check(text: value, as: "A mapping's value")
        try IAMSyntax.check(
            count: policies.count, of: "policies of a mapping",
            atMost: IAMLimits.attachedPoliciesMax)
        try IAMSyntax.check(
            count: groups.count, of: "groups of a mapping", atMost: IAMLimits.groupsPerUserMax)
        guard !policies.isEmpty || !groups.isEmpty else {
            throw S3Error(
                .invalidInput,
                "The mapping of \(IAMSyntax.quoted(value)) needs a policy or a group.")
        }
    }
}

extension ProtoConsoleSignIn {
    fileprivate func check() throws(S3Error) {
        try IAMSyntax.check(text: clientID, as: "console.clientId")
        if !displayName.isEmpty {
            try IAMSyntax.check(text: displayName, as: "console.displayName")
        }
        for scope in scopes { try IAMSyntax.check(text: scope, as: "A scope") }
    }
}
