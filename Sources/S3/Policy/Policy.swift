import Core

/// What a policy may be, at most.
package enum PolicyLimits {
    /// As in AWS.
    package static let bucketBytesMax = 20 << 10
    package static let keyBytesMax = 20 << 10
    /// As in AWS. It travels in the session token of every request.
    package static let sessionBytesMax = 2048
    /// Nested JSON objects and arrays. The grammar needs six.
    package static let depthMax = 8
    /// Bytes compared in one evaluation: enough for the largest policy to scan the longest key
    /// with each of its resources.
    package static let matchStepsMax = 1 << 20
}

/// A bucket, key or session policy in AWS's policy language, compiled for evaluation.
package struct Policy: Sendable {
    package enum Kind: Equatable, Sendable {
        /// Of the bucket with that name. Its statements name principals.
        case bucket(String)
        case key, session

        package var bytesMax: Int {
            switch self {
            case .bucket: PolicyLimits.bucketBytesMax
            case .key: PolicyLimits.keyBytesMax
            case .session: PolicyLimits.sessionBytesMax
            }
        }
    }

    private let statements: [PolicyStatement]
    private let deniedCallers: [(caller: DeniedCaller, place: PolicyPlace)]
    /// The first element that a gateway of feature version 3 cannot parse, for messages.
    package let firstVersion4Element: String?
    /// Some `Allow` statement is for everyone, and no condition limits it to named users or a
    /// bounded network. `Deny` statements are not considered.
    package let isPublic: Bool
    /// The keys that its conditions name.
    package let conditionKeys: Set<ConditionKey>
    /// An upper estimate of the compiled form, for caches.
    package let memoryBytes: Int

    /// - Throws: `MalformedPolicy` with the position and the reason.
    package init(_ document: [UInt8], kind: Kind) throws(S3Error) {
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
            throw parser.place(of: error.offset).error(error.reason)
        }
        deniedCallers = parser.deniedCallers
        firstVersion4Element = parser.firstVersion4Element
        isPublic = kind != .key && kind != .session && statements.contains(where: \.isPublic)
        conditionKeys = Set(statements.flatMap { $0.conditions.map(\.key) })
        memoryBytes = 256 + 2 * document.count + 128 * parser.valueCount + 512 * deniedCallers.count
    }

    /// For a policy that is about to be stored: a misspelled name would leave a `Deny` without
    /// effect. An `Allow` may name a user that does not exist yet.
    ///
    /// - Throws: `MalformedPolicy`.
    package func checkDenies(against directory: @autoclosure () -> CallerDirectory) throws(S3Error)
    {
        guard !deniedCallers.isEmpty else { return }
        let directory = directory()
        for (caller, place) in deniedCallers {
            guard let fault = caller.fault(in: directory) else { continue }
            throw place.error(fault)
        }
    }

    /// An applicable `Deny` wins over any `Allow`; the order of statements does not matter. A
    /// request that exceeds ``PolicyLimits/matchStepsMax`` is denied.
    package func evaluate(
        _ action: PolicyAction, on resource: PolicyResource, in context: PolicyContext
    ) -> PolicyVerdict {
        var budget = MatchBudget()
        var allowing: Int?
        for index in statements.indices where statements[index].actions.contains(action) {
            let isDeny = statements[index].isDeny
            guard isDeny || allowing == nil else { continue }
            let applies =
                statements[index].mismatch(action, on: resource, in: context, budget: &budget)
                == nil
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
                && $0.principals.contains { $0.matches(principal) }
        }
    }

    /// For each statement, whether it applies and, if not, why.
    package func explain(
        _ action: PolicyAction, on resource: PolicyResource, in context: PolicyContext
    ) -> [StatementOutcome] {
        var budget = MatchBudget()
        return statements.map { statement in
            let mismatch = statement.mismatch(action, on: resource, in: context, budget: &budget)
            let reason: String?
            switch mismatch {
            case .action: reason = "the action does not match"
            case .principal: reason = "the principal does not match"
            case _ where budget.isExhausted: reason = "matching exceeds the work limit"
            case .resource: reason = "the resource does not match"
            case .condition(let index):
                let condition = statement.conditions[index]
                let value = context.value(of: condition.key, tag: condition.tag, for: action)
                reason =
                    "the condition \(condition.test.name) is false: \(condition.keyName) is "
                    + (value?.excerpt ?? "absent")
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
