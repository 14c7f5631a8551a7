import NIOCore
import NIOPosix
import S3
import Testing

@testable import HTTPServer
@testable import Gateway

@Suite(.timeLimit(.minutes(2))) struct EventLoopExecutorTests {
    @Test func `a task stays on its event loop except for work that it offloads`() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let task = Task(executorPreference: EventLoopExecutor(loop)) {
            var isOnLoop = [loop.inEventLoop]
            try await Task.sleep(for: .milliseconds(1))
            isOnLoop.append(loop.inEventLoop)
            isOnLoop.append(await offEventLoop { loop.inEventLoop })
            isOnLoop.append(await offEventLoop(if: false) { loop.inEventLoop })
            return isOnLoop
        }
        #expect(try await task.value == [true, true, false, true])
    }

    @Test func `only operations of bounded cost run on the loop`() {
        func length(_ bytes: Int) -> S3Headers { S3Headers([("content-length", "\(bytes)")]) }
        let limit = GatewayLimits.eventLoopBodyBytesMax
        #expect(S3Operation.headObject.isBrief(S3Headers()))
        #expect(S3Operation.putObject.isBrief(length(limit)))
        #expect(!S3Operation.putObject.isBrief(length(limit + 1)))
        #expect(!S3Operation.putObject.isBrief(S3Headers([("transfer-encoding", "chunked")])))
        #expect(!S3Operation.copyObject.isBrief(length(0)))
        #expect(!S3Operation.listObjectsV2.isBrief(S3Headers()))
    }
}
