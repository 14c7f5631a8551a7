import Core
import IAM
import Messages
import S3

/// A declared IAM entity. A setting that is `nil` stays as it is; a list replaces the stored one.
package struct EntitySpec: Sendable, Equatable {
    package let kind: ProtoEntityKind
    package let account: String
    package let name: String
    var path: String?
    var summary: String?
    var tags: [ProtoIAMTag]?
    /// Names or ARNs.
    var policies: [String]?
    var groups: [String]?
    var inlinePolicies: [ProtoInlinePolicy]?
    var document: String?
    var trustPolicy: String?
    var maxSessionSeconds: UInt32?
    var url = ""
    var clientIDs: [String]?
    /// Without the client secret.
    var settings = ProviderSettings()
    var removesConsole = false
    var clientSecret: String?

    /// The characters of an id that its kind, account and name determine.
    package static let idPrefixCount = 13

    /// The catalogue remembers only the id of a deleted entity, so part of the id is a hash of the
    /// name. The rest is random: sessions of a deleted role must not work for its successor.
    package var idPrefix: String {
        let hash = Digest.of(Array("\(account)/\(name.lowercased())".utf8), .sha256)
        let digits = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZ234567")
        let id = kind.idPrefix + String(hash.map { digits[Int($0 & 31)] })
        return String(id.prefix(Self.idPrefixCount))
    }

    func newEntity(now: WallTime) -> IAMEntity {
        var entity = IAMEntity(kind, named: name, account: account, now: now)
        entity.id = "\(idPrefix)\(entity.id.dropFirst(Self.idPrefixCount))"
        if kind == .role { entity.maxSessionSeconds = IAMLimits.sessionSeconds.lowerBound }
        if kind == .provider { entity.provider.url = url }
        return entity
    }

    /// - Returns: The names of the settings that differed.
    func apply(
        to entity: inout IAMEntity, in account: IAMAccount, now: WallTime
    ) throws(S3Error) -> [String] {
        var changed: [String] = []
        func set<Value, Form: Equatable>(
            _ name: String, _ field: WritableKeyPath<IAMEntity, Value>, _ value: Value?,
            comparing form: (Value) -> Form
        ) {
            guard let value, form(value) != form(entity[keyPath: field]) else { return }
            entity[keyPath: field] = value
            changed.append(name)
        }
        set("path", \.path, path) { $0 }
        set("description", \.summary, summary) { $0 }
        set("tags", \.tags, tags) { Set($0) }
        set("policies", \.attachedPolicies, try account.ids(policies, .policy)) { Set($0) }
        set("groups", \.groups, try account.ids(groups, .group)) { Set($0) }
        // What `mc admin` has disabled stays disabled.
        let kept = entity.inlinePolicies.filter(IAMEntity.disables)
        let inline = inlinePolicies?.filter { !kept.map(\.name).contains($0.name) }
        set("inline_policies", \.inlinePolicies, inline.map { $0 + kept }) { list in
            Set(list.map { [Array($0.name.utf8), Self.canonical($0.document)] })
        }
        set("trust", \.trustPolicy, trustPolicy, comparing: Self.canonical)
        set("max_session", \.maxSessionSeconds, maxSessionSeconds) { $0 }
        set("client_ids", \.provider.clientIds, clientIDs) { Set($0) }
        if let document, Self.canonical(document) != entity.defaultDocument.map(Self.canonical) {
            entity.addDefaultVersion(document, now: now)
            changed.append("document")
        }
        guard kind == .provider else { return changed }
        let new = try provider(of: entity, in: account)
        set("policy_claim", \.provider.policyClaim, settings.policyClaim) { $0 }
        set("ca_certificates", \.provider.caCertificates, settings.caCertificates) { $0 }
        set("jwks_url", \.provider.jwksURL, settings.jwksUrl) { $0 }
        if settings.mappings != nil {
            set("mappings", \.provider.mappings, new.mappings) { Set($0) }
        }
        if settings.console != nil || removesConsole {
            set("console", \.provider.console, new.console) { $0 }
            if removesConsole { entity.provider.clearConsole() }
        }
        return changed
    }

    /// With only the declared settings.
    private func provider(
        of entity: IAMEntity, in account: IAMAccount
    ) throws(S3Error) -> ProtoOIDCProvider {
        var entity = entity
        try settings.apply(to: &entity, in: account) { _, _ in
            preconditionFailure("the settings hold no secret")
        }
        return entity.provider
    }

    private static func canonical(_ document: String) -> [UInt8] {
        Array(((try? DocumentValue(json: Array(document.utf8)).json) ?? document).utf8)
    }
}

extension IAMEntity {
    /// Drops the oldest version at the limit.
    fileprivate mutating func addDefaultVersion(_ document: String, now: WallTime) {
        lastVersion += 1
        defaultVersion = lastVersion
        var version = ProtoPolicyVersion()
        (version.number, version.document) = (lastVersion, document)
        version.createdMs = now.milliseconds
        versions = versions.sorted { $0.number < $1.number }.suffix(IAMLimits.versionsMax - 1)
        versions.append(version)
    }
}

extension IAMAccount {
    fileprivate func ids(_ names: [String]?, _ kind: ProtoEntityKind) throws(S3Error) -> [String]? {
        names == nil ? nil : try ProviderSettings.ids(of: names, kind, in: self)
    }
}
