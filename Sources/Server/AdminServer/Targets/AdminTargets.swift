import Access
import AdminAPI
import ClusterView
import Core
import Delivery
import DeliveryJobs
import EventSinks
import Logging
import Messages
import Replication
import S3

/// Defines, tests, pauses and removes the targets of notifications and bucket replication.
struct AdminTargets: AdminHandlers {
    private static let attemptsMax = 4

    let context: AdminContext
    let monitor: DeliveryMonitor

    private var directory: TargetDirectory { monitor.delivery.targets }

    func register(in router: inout AdminRouter) {
        func on<Request, Response: Encodable>(
            _ route: AdminRoute<Request, Response>,
            _ handler: @escaping AdminRouter.Handler<Request, Response, Response>
        ) {
            router.on(route) {
                do { return try await handler($0) } catch let error as InvalidTarget {
                    throw S3Error(.invalidRequest, error.description)
                }
            }
        }
        on(adminAPI.targets.list) { _ in TargetList(targets: try await reports()) }
        on(adminAPI.targets.show) { call in
            guard let report = try await reports().first(where: { $0.name == call.name }) else {
                throw Self.unknown(call.name)
            }
            return report
        }
        on(adminAPI.targets.add) { try await add($0.name, $0.body()) }
        on(adminAPI.targets.update) { try await update($0.name, $0.body()) }
        on(adminAPI.targets.test) { TargetResult(name: $0.name, failure: try await test($0.name)) }
        on(adminAPI.targets.pause) { try await setPaused($0.name, true) }
        on(adminAPI.targets.resume) { try await setPaused($0.name, false) }
        on(adminAPI.targets.remove) {
            try await remove($0.name, force: $0.request.isForced)
            return TargetResult(name: $0.name)
        }
    }

    /// A probe cannot try everything that a delivery needs, so deliveries must not be failing
    /// either.
    ///
    /// - Returns: Why the target does not work.
    private func test(_ name: String) async throws -> String? {
        let definition = try await directory.decrypt(stored(name))
        if let failure = try await check(definition, connects: true) { return failure }
        var failure = ""
        // The cause may just have been removed, which the next retry shows.
        for _ in 0..<AdminLimits.targetRecoveryPolls {
            guard let state = try await directory.states().first(where: { $0.target.name == name }),
                !state.target.isPaused, !state.health.failure.isEmpty
            else { return nil }
            failure = state.health.failure
            try await context.clocks.sleep(for: AdminLimits.targetRecoveryPoll)
        }
        return "it accepts connections, but deliveries to it fail: \(failure.printable)"
    }

    private func setPaused(_ name: String, _ isPaused: Bool) async throws -> TargetResult {
        try await edit(name, request: isPaused ? "pause" : "resume") { $0.isPaused = isPaused }
        return TargetResult(name: name)
    }

    static func unknown(_ name: String, as noun: String = "target") -> S3Error {
        S3Error(
            .invalidRequest,
            "There is no \(noun) '\(name.prefix(64).printable)'. See `dstnode target list`.")
    }

    // MARK: Reading

    private func stored(_ name: String) async throws -> ProtoTarget {
        guard let state = try await directory.states().first(where: { $0.target.name == name })
        else { throw Self.unknown(name) }
        return state.target
    }

    private func reports() async throws -> [TargetReport] {
        let survey = try await monitor.survey()
        let statuses = survey.status.targets
        return try survey.targets.map(\.target).sorted { $0.name < $1.name }.map { target in
            var report = try report(of: target)
            report.status = statuses.first { $0.name == target.name }
            return report
        }
    }

    private func report(of target: ProtoTarget) throws -> TargetReport {
        guard let type = TargetType.allCases.first(where: { $0.stored == target.type }) else {
            throw InvalidTarget(
                "This gateway does not know the type of \(target.name). Upgrade it.")
        }
        var report = TargetReport(name: target.name, type: type, url: target.url)
        report.options = target.optionsByName
        report.secretNames = (try? directory.decrypt(target))?.secrets.keys.sorted()
        report.hasPrivateCA = !target.caCertificates.isEmpty
        report.accounts = target.accounts
        report.bytesPerSecond = target.bytesPerSecond
        report.queueLimitBytes = target.queueLimit
        report.createdMilliseconds = target.createdMs
        return report
    }

    // MARK: Changes

    func add(_ name: String, _ change: TargetChange) async throws -> TargetReport {
        let exists = S3Error(
            .invalidRequest, "The target exists already. Change it with `dstnode target update`.")
        if try await directory.states().contains(where: { $0.target.name == name }) { throw exists }
        var target = ProtoTarget()
        (target.name, target.createdMs) = (name, context.clocks.wall.milliseconds)
        let secret = try await apply(change, to: &target)
        guard try await commit(target, request: "add") else { throw exists }
        var report = try report(of: target)
        report.signingSecret = secret
        return report
    }

    func update(_ name: String, _ change: TargetChange) async throws -> TargetReport {
        var secret: String?
        var oldURL = ""
        let target = try await edit(name, request: "update") {
            oldURL = $0.url
            secret = try await apply(change, to: &$0)
        }
        if target.url != oldURL { try await monitor.recheck(target: name) }
        var report = try report(of: target)
        report.signingSecret = secret
        return report
    }

    /// - Returns: The signing secret, if one was generated.
    private func apply(_ change: TargetChange, to target: inout ProtoTarget) async throws -> String?
    {
        for account in change.accounts ?? []
        where account != "*" && !context.access.userExists(account) {
            throw S3Error(.noSuchUser, "There is no account '\(account.prefix(64).printable)'.")
        }
        var before = TargetDefinition(target, secrets: [:])
        do {
            before = try directory.decrypt(target)
        } catch {
            // New secrets replace all that cannot be decrypted.
            if change.secrets?.isEmpty != false { throw error }
        }
        let edit = try TargetEdit(change, to: before) { WebhookSignature.newSecret() }
        target = try directory.encrypt(edit.definition)
        guard try target.serializedData().count <= AdminLimits.targetBytesMax else {
            throw InvalidTarget(
                "The definition exceeds \(ByteSize.format(AdminLimits.targetBytesMax)). Give only "
                    + "the target's own CA, and not a bundle.")
        }
        let connects = edit.changesConnection && change.check != false
        if let failure = try await check(edit.definition, connects: connects) {
            throw InvalidTarget(
                "The target failed its test (\(failure)). Nothing was changed. Fix the cause, or "
                    + "add --no-check.")
        }
        return edit.generatedSecret
    }

    /// Throws if the definition is invalid.
    ///
    /// - Returns: Why the target does not work.
    func check(
        _ definition: TargetDefinition, connects: Bool,
        within timeout: Duration = AdminLimits.targetProbeTimeout
    ) async throws -> String? {
        let handler = try monitor.delivery.handler(for: definition)
        let failure = connects ? await probe(handler, within: timeout) : nil
        await handler.close()
        return failure?.printable
    }

    private func probe(_ handler: any ChangeHandler, within timeout: Duration) async -> String? {
        await withTaskGroup(of: String?.self) { group in
            group.addTask { await handler.probe() }
            group.addTask {
                try? await context.clocks.sleep(for: timeout)
                return "no response within \(DurationText.format(timeout))"
            }
            defer { group.cancelAll() }
            return await group.next().flatMap { $0 }
        }
    }

    /// `change` runs again after a concurrent change.
    @discardableResult
    private func edit(
        _ name: String, request: String, _ change: (inout ProtoTarget) async throws -> Void
    ) async throws -> ProtoTarget {
        for _ in 0..<Self.attemptsMax {
            let before = try await stored(name)
            var target = before
            try await change(&target)
            if target == before { return target }
            if try await commit(target, request: request) { return target }
        }
        throw S3Error(.operationAborted, "Other requests keep changing the target. Try again.")
    }

    private func commit(_ target: ProtoTarget, request: String) async throws -> Bool {
        guard let revision = try await directory.put(target) else { return false }
        context.logger.notice(
            "target changed", metadata: ["target": "\(target.name)", "request": "\(request)"])
        try await context.follower.waitForGateways(toApply: revision)
        return true
    }

    func remove(_ name: String, force: Bool) async throws {
        _ = try await stored(name)
        let users = try await monitor.survey().consumers.filter { $0.spec.target == name }
        let active = users.filter { !$0.progress.isClosed }
        if let first = active.first {
            throw InvalidTarget(
                "The target is in use. First remove it from the \(first.deliveryKind.rawValue) "
                    + "configuration of \(DeliverySurvey.list(active.map(\.spec.bucketName))).")
        }
        guard users.isEmpty || force else {
            throw InvalidTarget(
                "Changes of deleted buckets (\(DeliverySurvey.list(users.map(\.spec.bucketName)))) "
                    + "have not reached the target. Deliver them, or discard them with --force.")
        }
        try await monitor.control(users, .drop)
        let revision = try await directory.delete(name)
        context.logger.notice("target removed", metadata: ["target": "\(name)"])
        try await context.follower.waitForGateways(toApply: revision)
    }

    /// Encrypts all secrets under the current cluster secret.
    func reseal() async throws -> ResealedAccessKeys {
        var report = ResealedAccessKeys(count: 0, unreadable: [])
        for target in try await directory.states().map(\.target) where !directory.isCurrent(target)
        {
            do {
                try await edit(target.name, request: "reseal") {
                    $0 = try directory.encrypt(directory.decrypt($0))
                }
                report.count += 1
            } catch is InvalidTarget {
                report.unreadable.append("the secrets of target \(target.name)")
            }
        }
        return report
    }
}
