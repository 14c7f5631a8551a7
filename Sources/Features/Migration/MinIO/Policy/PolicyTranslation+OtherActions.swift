import Core
import S3

/// The actions outside S3.
extension PolicyTranslation {
    /// MinIO's names for routes that need an administrator, and that no policy here can name.
    private static let unmapped = [
        "admin:EnableGroup", "admin:DisableGroup", "admin:GetBucketTarget", "admin:ImportIAM",
    ]

    /// Keeps each `Deny` of an action that needs no `Allow` in this policy: self-service, STS,
    /// and the admin actions of another policy.
    mutating func addOtherActions(of policy: SourcePolicy, in account: String) {
        addScraping(of: policy, isPossible: account == UserName.builtIn)
        for source in policy.statements where source.isDeny && source.reachesBeyondBuckets {
            let names = source.actionMatcher
            var actions = SelfService.allCases.filter { names("admin:" + $0.rawValue) }.map(
                \.action)
            let named = source.serviceActions
            if named.isEmpty, !actions.isEmpty { actions += ["admin:*", "iam:*"] }
            actions += ["sts:AssumeRole", AdminAction.prometheus.name].filter(names)
            if Self.unmapped.contains(where: names) { actions.append(AdminAction.administer.name) }
            actions += named.map { ActionTable.meaning(of: $0).problem == nil ? $0 : "admin:*" }
            add(Set(actions).sorted(), of: source)
        }
        for source in policy.statements where source.isDeny { addServiceDenials(of: source) }
    }

    /// Of the keys of SSE-KMS, and of single sign-on.
    private mutating func addServiceDenials(of source: SourcePolicy.Statement) {
        let named: Set<String> = Set(
            Set(source.actions).filter { $0.hasPrefix("kms:") || $0.hasPrefix("sts:") }.flatMap {
                ActionTable.meaning(of: $0).services
            })
        if named.contains(ActionTable.signIn) { add([ActionTable.signIn], of: source) }
        let actions: [String] = named.filter { $0.hasPrefix("kms:") }.sorted()
        guard !actions.isEmpty else { return }
        note("a Deny of \(actions.abridged) applies to objects with SSE-KMS, unlike in MinIO")
        let isExcepted: Bool = !source.notResources.isEmpty
        var keys: [String] = []
        for arn in source.resources + source.notResources {
            if let key = Self.keyARN(arn) {
                keys.append(key)
            } else if source.actions.allSatisfy({ $0.hasPrefix("kms:") }) {
                note(unsupported: "the resource \(arn) with kms: actions", isDeny: true)
                if !isExcepted { keys.append("*") }
            }
        }
        // The resources of a statement that also has S3 actions may be for those alone.
        guard !keys.isEmpty || source.resources.isEmpty else { return }
        add(
            actions, of: source, on: keys.isEmpty ? ["*"] : keys,
            isNotResource: isExcepted && !keys.isEmpty)
    }

    /// - Returns: `nil` unless the resource stands for keys of SSE-KMS.
    private static func keyARN(_ arn: String) -> String? {
        if arn == "*" || arn == Statement.arnPrefix + "*" { return "*" }
        guard !arn.contains("$") else { return nil }
        if arn.hasPrefix("arn:aws:kms:") { return arn }
        let name: Substring = arn.trimmingPrefix("arn:minio:kms:::")
        return name.count < arn.count ? "arn:aws:kms:*:*:key/\(name)" : nil
    }

    /// `admin:Prometheus` is the one admin action that means exactly the same here.
    private mutating func addScraping(of policy: SourcePolicy, isPossible: Bool) {
        let action = AdminAction.prometheus.name
        for source in policy.statements
        where !source.isDeny && !source.actions.isEmpty && source.reachesBeyondBuckets
            && source.actionMatcher(action) && !(isForeign && source.serviceActions.isEmpty)
        {
            if isPossible, source.unknownElement == nil, source.notResources.isEmpty {
                add([action], of: source)
            } else {
                note("\(action) is dropped")
            }
        }
    }

    private mutating func add(
        _ actions: [String], of source: SourcePolicy.Statement, on arns: [String] = ["*"],
        isNotResource: Bool = false
    ) {
        guard !actions.isEmpty, let conditions = conditions(of: source, tags: .request) else {
            return
        }
        statements.append(
            Statement(
                isDeny: source.isDeny, actions: [], resources: [], isNotResource: isNotResource,
                conditions: conditions,
                otherActions: actions, otherResources: arns))
    }
}

extension SourcePolicy.Statement {
    fileprivate var serviceActions: [String] {
        actions.filter { $0.hasPrefix("admin:") || $0.hasPrefix("sts:") }
    }

    /// MinIO ignores the resources of a statement that names such actions.
    fileprivate var reachesBeyondBuckets: Bool {
        !serviceActions.isEmpty || resources.isEmpty
            || resources.contains { $0 == "*" || $0 == "arn:aws:s3:::*" }
    }
}
