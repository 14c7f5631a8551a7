import ClusterClient
import ClusterView
import Core
import Jobs
import Messages
import NIOCore
import S3

/// The control record in the system range, and the task queues of the data ranges.
struct ConversionCatalogue: Sendable {
    private static let rangesAtOnce = 16

    let context: any JobContext
    var timeoutSeconds: Int64 = 10

    private var client: LeaderClient { context.follower.client() }
    private var deadline: NIODeadline { context.pool.now + .seconds(timeoutSeconds) }

    func control() async throws -> ProtoConversionControl {
        let response: ProtoSystemResponse = try await client.query(
            ProtoSystemQuery.with { $0.getConversionControl = .init() }, of: .system,
            deadline: deadline)
        try AdminCatalogue.check(response.failure, response.detail)
        return response.conversionControl
    }

    /// - Returns: `false` if another gateway holds the lease.
    @discardableResult
    func change(_ change: ProtoControlConversion.OneOf_Change) async throws -> Bool {
        var command = ProtoSystemCommand()
        command.id = Randomness.system.identifier(CommandID.self).data
        command.timeMs = context.clocks.wall.milliseconds
        command.controlConversion.change = change
        let result: ProtoSystemResult = try await client.propose(
            command, to: .system, deadline: deadline)
        if result.failure == .preconditionFailed { return false }
        try AdminCatalogue.check(result.failure, result.detail)
        return true
    }

    /// A command that another gateway has overtaken is no error: the next survey shows the result.
    func propose(_ kind: ProtoRangeCommand.OneOf_Kind, to range: RangeID) async throws {
        var command = ProtoRangeCommand()
        command.id = Randomness.system.identifier(CommandID.self).data
        command.timeMs = context.clocks.wall.milliseconds
        command.kind = kind
        let result: ProtoRangeResult = try await client.propose(
            command, to: range, deadline: deadline)
        if result.failure != .preconditionFailed {
            try AdminCatalogue.check(result.failure, result.detail)
        }
    }

    /// Reflects every policy change that was acknowledged before the call.
    func survey() async throws -> ConversionSurvey {
        let control = try await control()
        let isCurrent = await context.follower.wait(atMost: .seconds(timeoutSeconds)) {
            $0.revision >= control.revision
        }
        guard isCurrent else {
            throw S3Error(.serviceUnavailable, "This gateway's view of the cluster is out of date.")
        }
        var survey = ConversionSurvey(state: context.follower.state, control: control)
        let query = ProtoRangeQuery.with {
            $0.getConversionQueue = survey.query(at: context.clocks.wall)
        }
        let ranges = survey.state.ranges.map(\.range)
        let queues = try await ranges.concurrentMap(Self.rangesAtOnce) { range in
            let response: ProtoRangeResponse = try await client.query(
                query, of: range, deadline: deadline)
            try AdminCatalogue.check(response.failure, response.detail)
            return response.conversionQueue
        }
        for (range, queue) in zip(ranges, queues) { survey.queues[range] = queue }
        return survey
    }

    /// A survey, after each range has received the current policy.
    func synchronize() async throws -> ConversionSurvey {
        let first = try await survey()
        let outdated = first.outdatedPolicies
        for (range, policy) in outdated {
            try await propose(.setConversionPolicy(policy), to: range)
        }
        return try await outdated.isEmpty ? first : survey()
    }
}
