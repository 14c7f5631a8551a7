import Core
import S3

/// The actions outside S3.
extension PolicyTranslation {
    /// MinIO's names for routes that need an administrator, and that no policy here can name.
    private static let unmapped = [
        "admin:EnableGroup", "admin:DisableGroup", "admin:GetBucketTarget",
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
            actions += named.map { SourcePolicy.problem(withAction: $0) == nil ? $0 : "admin:*" }
            add(Set(actions).sorted(), of: source)
        }
    }

    /// `admin:Prometheus` is the one admin action that means exactly the same here.
    mutating func addScraping(of policy: SourcePolicy, isPossible: Bool) {
        let action = AdminAction.prometheus.name
        for source in policy.statements
        where !source.isDeny && !source.actions.isEmpty && source.reachesBeyondBuckets
            && source.actionMatcher(action)
        {
            if isPossible, source.unknownElement == nil, source.notResources.isEmpty {
                add([action], of: source)
            } else {
                note("\(action) is dropped")
            }
        }
    }

    private mutating func add(_ actions: [String], of source: SourcePolicy.Statement) {
        guard !actions.isEmpty, let conditions = conditions(of: source, tags: .request) else {
            return
        }
        statements.append(
            Statement(
                isDeny: source.isDeny, actions: [], resources: [], conditions: conditions,
                otherActions: actions))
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
