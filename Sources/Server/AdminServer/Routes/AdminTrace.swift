import Access
import AdminAPI
import HTTPServer
import RequestTrace
import S3

/// Starts the traces of `dstnode trace` and `mc admin trace`.
struct AdminTrace: AdminHandlers {
    let context: AdminContext
    let tracer: RequestTracer

    func register(in router: inout AdminRouter) {
        router.add(adminAPI.trace.stream) { call in
            try await trace(TraceFilter(call.request), for: call.caller) { $0 }
        }
        router.minIO("GET /trace", .serverTrace, traits: [.duringOutage]) { call in
            try await trace(TraceFilter(minIO: call.query()), for: call.caller) {
                MinIOTraceEntry($0, now: context.clocks.wall)
            }
        }
    }

    private func trace(
        _ filter: TraceFilter, for caller: AdminCaller, as format: @escaping TraceSession.Format
    ) async throws -> Reply {
        let session = try TraceSession(
            filter, tracer: tracer, pool: context.pool, follower: context.follower)
        return try await session.reply(as: format) {
            if caller.identity.hasExpired(at: context.clocks.wall) { throw S3Error(.expiredToken) }
            try await caller.require(.serverTrace)
        }
    }
}
