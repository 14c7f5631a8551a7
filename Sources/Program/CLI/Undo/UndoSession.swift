import AdminAPI
import ArgumentParser
import Core

/// Carries out a restore, a rewind or a purge: collects the plan, asks, and requests page after
/// page. It keeps only totals, so its memory does not depend on the number of keys.
struct UndoSession {
    /// Builds the request for one page, from whether it is a dry run and its cursor.
    typealias Request = (Bool, String?) throws -> AdminRoute<NoBody, UndoPage>

    private let scope: UndoScope
    private let verb: String
    private let to: String?
    private let request: Request

    init(_ scope: UndoScope, verb: String, to: String? = nil, request: @escaping Request) {
        self.scope = scope
        self.verb = verb
        self.to = to
        self.request = request
    }

    /// - Returns: What was done, or for a dry run what would be.
    @discardableResult
    func run() async throws -> UndoPage {
        var client = RetryingClient(client: try scope.options.client())
        let plan: UndoPage = try await pages(from: nil, of: nil, &client)
        let text: String = UndoText.plan(plan, verb: verb, prefix: scope.path.prefix, to: to)
        if scope.dryRun {
            try scope.options.show(result: plan) { _ in text }
            return plan
        }
        if scope.options.json { Terminal.printError(text) } else { Terminal.print(text) }
        // Even without objects to change, a run can create a bucket, or finish an interrupted run.
        let isEmpty: Bool =
            plan.changeCount == 0 && plan.bucket.deletedMilliseconds == nil && to == nil
            && plan.bucket.unfinished == nil && verb != "purge"
        var total: UndoPage = plan
        if !isEmpty {
            if !scope.yes { try Terminal.confirm(verb) }
            do {
                total = try await pages(from: plan.start, of: plan, &client)
            } catch {
                throw CommandFailure(
                    "the \(verb) has not finished; the same command continues it: \(error)")
            }
        }
        try scope.options.show(result: total) { UndoText.result($0, of: plan) }
        if total.failed > 0 { throw ExitCode(1) }
        return total
    }

    /// - Parameter plan: `nil` while the plan itself is collected.
    private func pages(from start: String?, of plan: UndoPage?, _ client: inout RetryingClient)
        async throws -> UndoPage
    {
        var progress = ProgressLine()
        defer { Terminal.endProgress() }
        var total: UndoPage = try await client.call(request(plan == nil, start))
        while let cursor = total.next {
            progress.show(
                plan.map {
                    "\(total.changeCount) of \($0.changeCount) objects, "
                        + "\(BucketText.size(total.bytes)) of \(BucketText.size($0.bytes))"
                } ?? "planning: \(total.changeCount) objects so far")
            total.add(try await client.call(request(plan == nil, cursor)))
        }
        return total
    }
}

extension UndoPage {
    var changeCount: UInt64 { restored + replaced + deleted + purged }
}
