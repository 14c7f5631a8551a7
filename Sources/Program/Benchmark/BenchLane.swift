import Core
import HTTPTransport
import NIOCore
import NIOPosix
import NIOSSL
import Wire

/// A lane: one event loop of the benchmark client with its connections, each with one request in
/// flight. It is confined to that loop, so no lock or thread switch comes between two requests.
final class BenchLane {
    typealias TLS = (context: NIOSSLContext, verifiesName: Bool)

    /// A phase is abandoned after this many consecutive reconnects.
    static let failuresInRowMax = 100

    /// How long to wait for outstanding responses after a phase has ended.
    static let responseTimeout = TimeAmount.seconds(60)

    let loop: any EventLoop
    private let address: HostPort
    private let tls: TLS?
    private var work: BenchWork
    private var phase: BenchPhase?
    private var tally = BenchTally()
    private var measuresFrom = NIODeadline.distantFuture
    private var endsAt = NIODeadline.distantPast
    private var openCount = 0
    private var startedCount = 0
    private var failuresInRow = 0
    private var promise: EventLoopPromise<BenchTally>?

    init(loop: any EventLoop, address: HostPort, tls: TLS?, work: BenchWork) {
        self.loop = loop
        self.address = address
        self.tls = tls
        self.work = work
    }

    /// Runs a phase on new connections. The future holds its counts and latencies.
    func run(_ phase: BenchPhase) -> EventLoopFuture<BenchTally> {
        loop.preconditionInEventLoop()
        precondition(promise == nil, "one phase at a time")
        let promise = loop.makePromise(of: BenchTally.self)
        self.promise = promise
        self.phase = phase
        tally = BenchTally()
        startedCount = 0
        failuresInRow = 0
        let now = NIODeadline.now()
        measuresFrom = now + .nanoseconds(phase.warmUp.wholeNanoseconds)
        endsAt = measuresFrom + .nanoseconds(phase.duration.wholeNanoseconds)
        openCount = phase.connections
        for _ in 0..<phase.connections { connect() }
        let bound = NIOLoopBound(self, eventLoop: loop)
        let timeoutTask = loop.scheduleTask(deadline: endsAt + Self.responseTimeout) {
            bound.value.abandonPhase()
        }
        promise.futureResult.whenComplete { _ in timeoutTask.cancel() }
        return promise.futureResult
    }

    /// The number of operations completed in this phase.
    var doneCount: Int { tally.done }

    func storedCount(ofSize bytes: Int) -> Int { work.storedCount(ofSize: bytes) }

    // MARK: Connections

    private func connect() {
        let bound = NIOLoopBound(self, eventLoop: loop)
        ClientBootstrap(group: loop)
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelOption(.maxMessagesPerRead, value: 16)
            .channelOption(
                .recvAllocator,
                value: AdaptiveRecvByteBufferAllocator(
                    minimum: 1024, initial: 65536, maximum: 1 << 20)
            )
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try bound.value.addHandlers(to: channel.pipeline.syncOperations)
                }
            }
            .connect(host: address.host, port: address.port)
            .whenFailure { _ in
                bound.value.failed(status: 0)
                bound.value.closed(isDone: false)
            }
    }

    private func addHandlers(to pipeline: ChannelPipeline.SynchronousOperations) throws {
        if let tls {
            try CertificateName(host: address.host).startTLS(
                on: pipeline, context: tls.context, verifiesName: tls.verifiesName)
        }
        try pipeline.addHandler(BenchConnection(lane: self))
    }

    func next() -> BenchWork.Request? {
        guard let phase, NIODeadline.now() < endsAt, failuresInRow < Self.failuresInRowMax else {
            return nil
        }
        if let countMax = phase.countMax, startedCount >= countMax { return nil }
        guard let request = work.next(phase) else { return nil }
        startedCount += 1
        return request
    }

    func recordResponse(
        _ request: BenchWork.Request, _ response: ResponseScanner.Response, since: NIODeadline
    ) {
        guard let phase else { return }
        guard (200..<300).contains(response.status) else { return failed(status: response.status) }
        failuresInRow = 0
        work.finished(request, in: phase)
        guard since >= measuresFrom || phase.warmUp == .zero else { return }
        let elapsed = UInt64((NIODeadline.now() - since).nanoseconds)
        tally.done += 1
        tally.bytes +=
            request.operation == .put ? request.body?.readableBytes ?? 0 : response.bodyBytes
        tally.nanoseconds[Self.rounded(elapsed), default: 0] += 1
    }

    func failed(status: Int) {
        failuresInRow += 1
        tally.failures[status, default: 0] += 1
    }

    /// A connection has closed. It is replaced unless it had no requests left to send.
    func closed(isDone: Bool) {
        let isOver = NIODeadline.now() >= endsAt || failuresInRow >= Self.failuresInRowMax
        if isDone || isOver || promise == nil { return ended() }
        let bound = NIOLoopBound(self, eventLoop: loop)
        loop.scheduleTask(in: .milliseconds(20)) { bound.value.connect() }
    }

    /// A connection has nothing left to do.
    private func ended() {
        guard let promise else { return }
        openCount -= 1
        guard openCount == 0 else { return }
        self.promise = nil
        promise.succeed(tally)
    }

    /// Ends a phase whose last responses are overdue, and counts them as failures.
    private func abandonPhase() {
        guard let promise else { return }
        self.promise = nil
        tally.failures[0, default: 0] += openCount
        promise.succeed(tally)
    }

    /// Rounds to three significant digits, so that the latency histogram stays small.
    private static func rounded(_ nanoseconds: UInt64) -> UInt64 {
        var unit: UInt64 = 1
        while nanoseconds / unit >= 1000 { unit *= 10 }
        return nanoseconds / unit * unit
    }
}
