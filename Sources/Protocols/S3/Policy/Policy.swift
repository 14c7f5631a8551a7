import Core

/// The limits on a policy's size and on the cost of evaluating it.
package enum PolicyLimits {
    /// As in AWS.
    package static let bucketBytesMax = 20 << 10
    package static let keyBytesMax = 20 << 10
    /// Also of a trust policy.
    package static let identityBytesMax = 20 << 10
    /// As in AWS. It travels in the session token of every request.
    package static let sessionBytesMax = 2048
    /// Nested JSON objects and arrays. The grammar needs six.
    package static let depthMax = 8
    /// Bytes compared in one evaluation: enough for the largest policy to scan the longest key
    /// with each of its resources.
    package static let matchStepsMax = 1 << 20
}

/// A policy in AWS's policy language, compiled for evaluation.
package struct Policy: Sendable {
    package enum Kind: Equatable, Sendable {
        /// Of the bucket with that name. Its statements name principals.
        case bucket(String)
        case key, session
        /// Of an IAM user, a group or a role.
        case identity
        /// Of a role. Its statements name the principals that may assume it, and no resources.
        case trust

        var hasPrincipals: Bool {
            switch self {
            case .bucket, .trust: true
            case .key, .session, .identity: false
            }
        }

        package var bytesMax: Int {
            switch self {
            case .bucket: PolicyLimits.bucketBytesMax
            case .key: PolicyLimits.keyBytesMax
            case .identity, .trust: PolicyLimits.identityBytesMax
            case .session: PolicyLimits.sessionBytesMax
            }
        }
    }

    let statements: [PolicyStatement]
    private let deniedCallers: [(caller: DeniedCaller, place: PolicyPlace)]
    /// One for each statement.
    let filters: [StatementFilter]
    /// Some `Allow` statement is for everyone, and no condition limits it to named users or a
    /// bounded network. `Deny` statements are not considered.
    package let isPublic: Bool
    /// Some `Allow` statement is for everyone, whatever its conditions.
    package var allowsAnonymous: Bool {
        statements.contains { !$0.isDeny && $0.principals.contains(.everyone) }
    }
    /// The keys that its conditions name.
    package let conditionKeys: Set<ConditionKey>
    /// An upper estimate of the compiled form, for caches.
    package let memoryBytes: Int

    /// - Parameter showsPosition: Whether an error's message has the line and the column.
    /// - Throws: `MalformedPolicy` with the position and the reason.
    package init(_ document: [UInt8], kind: Kind, showsPosition: Bool = true) throws(S3Error) {
        guard document.count <= kind.bytesMax else {
            throw S3Error(
                .malformedPolicy,
                "The policy is too large: \(document.count) bytes, and the limit is "
                    + "\(kind.bytesMax).")
        }
        var parser = PolicyParser(document: document, kind: kind)
        do {
            statements = try parser.statements()
        } catch {
            throw parser.place(of: error.offset).error(error.reason, showsPosition: showsPosition)
        }
        deniedCallers = parser.deniedCallers
        isPublic = kind.hasPrincipals && statements.contains(where: \.isPublic)
        conditionKeys = Set(statements.flatMap { $0.conditions.map(\.key) })
        memoryBytes =
            256 + 2 * document.count + 128 * parser.valueCount + 512 * deniedCallers.count + 128
            * statements.count
        filters = statements.map(StatementFilter.init)
    }

    /// Whether some `Allow` of an identity policy grants an admin action, whatever its conditions.
    package var allowsAdminActions: Bool {
        statements.contains { !$0.isDeny && !$0.services.adminActions.isEmpty }
    }

    /// Its keys and variables that are ``ConditionKey/foreign``.
    var namedKeys: [String] {
        statements.flatMap {
            ($0.resources + ($0.services.resources ?? [])).flatMap(\.namedKeys)
                + $0.conditions.flatMap(\.namedKeys)
        }
    }

    /// Whether ``checkDenies(against:owner:)`` looks anything up.
    package var namesCallers: Bool { !deniedCallers.isEmpty }

    /// For a policy that is about to be stored: a misspelled name would leave a `Deny` without
    /// effect. An `Allow` may name a user that does not exist yet.
    ///
    /// - Parameter owner: The account of the bucket or the role.
    /// - Throws: `MalformedPolicy`.
    package func checkDenies(
        against directory: @autoclosure () -> CallerDirectory, owner: String? = nil
    ) throws(S3Error) {
        guard !deniedCallers.isEmpty else { return }
        let directory = directory()
        for (caller, place) in deniedCallers {
            guard let fault = caller.fault(in: directory, owner: owner) else { continue }
            throw place.error(fault)
        }
    }

    /// An applicable `Deny` wins over any `Allow`; the order of statements does not matter. A
    /// request that exceeds ``PolicyLimits/matchStepsMax`` is denied.
    package func evaluate(
        _ action: PolicyAction, on resource: PolicyResource, in context: PolicyContext
    ) -> PolicyVerdict {
        var budget = MatchBudget()
        return evaluate(action, on: resource, in: context, budget: &budget)
    }

    /// - Parameter naming: How closely an `Allow` must name the caller.
    func evaluate(
        _ action: PolicyAction, on resource: PolicyResource, in context: PolicyContext,
        naming: PrincipalPattern.Match = .account, budget: inout MatchBudget
    ) -> PolicyVerdict {
        let head = StatementFilter.head(of: resource.path)
        return verdict(budget: &budget) { index, budget in
            filters[index].mayApply(action, head: head)
                && statements[index].mismatch(
                    action, on: resource, in: context, naming: naming, budget: &budget) == nil
        }
    }

    func evaluate(
        _ request: ServiceRequest, in context: PolicyContext,
        naming: PrincipalPattern.Match = .account, budget: inout MatchBudget
    ) -> PolicyVerdict {
        verdict(budget: &budget) { index, budget in
            statements[index].mismatch(request, in: context, naming: naming, budget: &budget) == nil
        }
    }

    @inline(__always)
    private func verdict(budget: inout MatchBudget, test: (Int, inout MatchBudget) -> Bool)
        -> PolicyVerdict
    {
        var allowing: Int?
        for index in statements.indices {
            let isDeny = filters[index].isDeny
            guard isDeny || allowing == nil else { continue }
            let applies = test(index, &budget)
            if budget.isExhausted || applies && isDeny { return .deny(statements[index].label) }
            if applies { allowing = index }
        }
        return allowing.map { .allow(statements[$0].label) } ?? .noMatch
    }

    /// Whether the object's tags may change the result of ``evaluate(_:on:in:)``.
    func dependsOnTags(
        _ action: PolicyAction, on resource: PolicyResource, in context: PolicyContext
    ) -> Bool {
        guard action.seesExistingTags, conditionKeys.contains(.existingObjectTag) else {
            return false
        }
        var budget = MatchBudget()
        return statements.contains {
            $0.dependsOnTags(action, on: resource, in: context, budget: &budget)
                || budget.isExhausted
        }
    }

    /// Whether some `Allow` statement names the action and the principal, whatever its resources
    /// and conditions. If not, the policy allows the action on no resource.
    package func mayAllow(_ action: PolicyAction, to principal: PolicyPrincipal) -> Bool {
        statements.contains {
            !$0.isDeny && $0.actions.contains(action)
                && $0.selects(principal, owner: nil, naming: .account)
        }
    }

    /// For each statement, whether it applies and, if not, why.
    package func explain(
        _ action: PolicyAction, on resource: PolicyResource, in context: PolicyContext
    ) -> [StatementOutcome] {
        outcomes(for: action, in: context) {
            $0.mismatch(action, on: resource, in: context, budget: &$1)
        }
    }

    package func explain(_ request: ServiceRequest, in context: PolicyContext) -> [StatementOutcome]
    {
        outcomes(for: nil, in: context) { $0.mismatch(request, in: context, budget: &$1) }
    }

    private func outcomes(
        for action: PolicyAction?, in context: PolicyContext,
        test: (PolicyStatement, inout MatchBudget) -> PolicyStatement.Mismatch?
    ) -> [StatementOutcome] {
        var budget = MatchBudget()
        return statements.map { statement in
            let mismatch = test(statement, &budget)
            let reason: String?
            switch mismatch {
            case .action: reason = "the action does not match"
            case .principal: reason = "the principal does not match"
            case _ where budget.isExhausted: reason = "matching exceeds the work limit"
            case .resource: reason = "the resource does not match"
            case .condition(let index):
                reason = statement.conditions[index].failure(for: action, in: context)
            case nil: reason = nil
            }
            return StatementOutcome(
                statement: statement.label, isDeny: statement.isDeny, mismatch: reason)
        }
    }
}

/// The result of one policy for one request, with the statement that decided it.
package enum PolicyVerdict: Equatable, Sendable {
    case allow(StatementLabel)
    /// An explicit deny: nothing else may allow the request.
    case deny(StatementLabel)
    case noMatch
}

/// Identifies a statement in messages: `Statement[2] (PublicRead)`.
package struct StatementLabel: Equatable, Sendable, CustomStringConvertible {
    /// From 0.
    package let index: Int
    package let sid: String?

    package var description: String {
        "Statement[\(index)]"
            + (sid.map { " (\(String($0.unicodeScalars.prefix(100)).printable))" } ?? "")
    }
}

/// How one statement relates to one request.
package struct StatementOutcome: Equatable, Sendable {
    package let statement: StatementLabel
    package let isDeny: Bool
    /// Why it does not apply; `nil` if it does.
    package let mismatch: String?
}
