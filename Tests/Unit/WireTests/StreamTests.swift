import Core
import NIOCore
import Synchronization
import Testing

@testable import Wire

@Suite(.timeLimit(.minutes(2))) struct StreamTests {
    /// Takes a body and answers with its length and CRC-32C.
    static func digesting() -> WireRoutes {
        var routes = WireRoutes()
        routes.on(.chunkWrite) { call in
            call.run { call in
                var count = 0
                var sum = CRC32C()
                while let bytes = try await call.nextBody() {
                    count += bytes.readableBytes
                    bytes.withUnsafeReadableBytes { sum.update($0) }
                }
                var reply = ByteBuffer(integer: count)
                reply.writeInteger(sum.value)
                call.reply(reply)
            }
        }
        return routes
    }

    /// Sends as many bytes as the request asks for.
    static func sending(pieceBytes: Int = 65_552) -> WireRoutes {
        var routes = WireRoutes()
        routes.on(.chunkRead) { call in
            call.run { call in
                let total = call.message.getInteger(at: call.message.readerIndex, as: Int.self) ?? 0
                call.startReply(ByteBuffer(string: "head"))
                var sent = 0
                while sent < total {
                    let count = min(pieceBytes, total - sent)
                    try await call.send(Self.pattern(sent..<sent + count))
                    sent += count
                }
                call.finish()
            }
        }
        return routes
    }

    /// Bytes that depend on their offset; quick to generate, also in a debug build.
    static func pattern(_ range: Range<Int>) -> ByteBuffer {
        var bytes = ByteBuffer()
        bytes.reserveCapacity(range.count)
        var place = range.lowerBound
        while place < range.upperBound {
            let begin = place % period
            let count = min(period - begin, range.upperBound - place)
            bytes.writeImmutableBuffer(block.getSlice(at: begin, length: count) ?? ByteBuffer())
            place += count
        }
        return bytes
    }

    private static let period = 65_521
    private static let block = ByteBuffer(
        bytes: (0..<period).map { UInt8(truncatingIfNeeded: $0 &* 31 &+ $0 >> 8) })

    @Test(arguments: [0, 1, 65_552, 1 << 20, 3_000_001])
    func `a body of any size arrives whole`(bytes: Int) async throws {
        try await withPair(routes: Self.digesting()) { server, client in
            let stream = client.pool.open(
                .chunkWrite, to: server.id, ByteBuffer(string: "request"), deadline: .seconds(60))
            var sum = CRC32C()
            var sent = 0
            while sent < bytes {
                let piece = Self.pattern(sent..<min(sent + 70_001, bytes))
                piece.withUnsafeReadableBytes { sum.update($0) }
                sent += piece.readableBytes
                try await stream.write(piece)
            }
            stream.finish()
            var reply = try await stream.reply()
            #expect(reply.readInteger(as: Int.self) == bytes)
            #expect(reply.readInteger(as: UInt32.self) == sum.value)
            #expect(try await stream.next() == nil)
        }
    }

    @Test(arguments: [0, 1, 65_552, 3_000_001])
    func `a response of any size arrives whole`(bytes: Int) async throws {
        try await withPair(routes: Self.sending()) { server, client in
            let stream = client.pool.open(
                .chunkRead, to: server.id, ByteBuffer(integer: bytes), deadline: .seconds(60))
            stream.finish()
            #expect(String(buffer: try await stream.reply()) == "head")
            var got = ByteBuffer()
            while var piece = try await stream.next() { got.writeBuffer(&piece) }
            #expect(got == Self.pattern(0..<bytes))
        }
    }

    @Test func `three replicas are written by callbacks, without a task for each`() async throws {
        let addresses = AddressTable()
        var replicas: [LoopbackNode] = []
        for number in 1...3 as ClosedRange<UInt64> {
            replicas.append(
                try await LoopbackNode(
                    number, role: .storage, addresses: addresses, routes: Self.digesting()))
        }
        let client = try await LoopbackNode(9, role: .gateway, addresses: addresses)
        let responses: Mutex<[StreamEvent]> = Mutex([])
        let streams = replicas.map { replica in
            client.pool.open(
                .chunkWrite, to: replica.id, ByteBuffer(), deadline: .seconds(60)
            ) { event in responses.withLock { $0.append(event) } }
        }
        for number in 0..<32 {
            let piece = Self.pattern(number * 65_552..<(number + 1) * 65_552)
            for stream in streams { stream.enqueue(piece, end: number == 31) }
        }
        try await eventually { responses.withLock { $0.count } == 6 }
        for response in responses.withLock({ $0 }) {
            if case .reply(let message) = response {
                #expect(message.getInteger(at: message.readerIndex, as: Int.self) == 32 * 65_552)
            } else {
                #expect(response == .end)
            }
        }
        await client.stop()
        for replica in replicas { await replica.stop() }
    }

    @Test func `a reader that stops makes the writer wait, and memory stays bounded`() async throws
    {
        let held: Mutex<ServerCall?> = Mutex(nil)
        var routes = WireRoutes()
        routes.on(.chunkWrite) { call in held.withLock { $0 = call } }
        var settings = WireSettings()
        settings.streamWindowBytes = 64 << 10
        settings.queuedBytesHigh = 64 << 10
        try await withPair(
            routes: routes, serverSettings: settings, clientSettings: settings
        ) { server, client in
            let stream = client.pool.open(
                .chunkWrite, to: server.id, ByteBuffer(), deadline: .seconds(60))
            let written = Tally()
            let total = 8 << 20
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask {
                    while written.value < total {
                        try await stream.write(ByteBuffer(repeating: 1, count: 32 << 10))
                        written.add(32 << 10)
                    }
                    stream.finish()
                }
                try await eventually { held.withLock { $0 != nil } }
                try await eventually { written.value >= 64 << 10 }
                // Once these calls have completed, all data that the windows allow has been sent.
                for _ in 0..<20 {
                    _ = await failure { () async throws(WireError) in
                        try await client.pool.call(
                            .chunkList, to: server.id, ByteBuffer(), deadline: .seconds(10))
                    }
                }
                #expect(written.value <= 256 << 10)
                let call = try #require(held.withLock { $0 })
                var got = 0
                while let bytes = try await call.nextBody() { got += bytes.readableBytes }
                #expect(got == total)
                call.reply(ByteBuffer())
                try await group.waitForAll()
            }
            _ = try await stream.reply()
        }
    }

    @Test func `a client that stops reading does not stop others on its connection`() async throws {
        var settings = WireSettings()
        settings.streamWindowBytes = 64 << 10
        try await withPair(
            routes: Self.sending(), serverSettings: settings, clientSettings: settings
        ) { server, client in
            let stuck = client.pool.open(
                .chunkRead, to: server.id, ByteBuffer(integer: 8 << 20), deadline: .seconds(60))
            stuck.finish()
            _ = try await stuck.reply()
            for _ in 0..<4 {
                let stream = client.pool.read(
                    .chunkRead, to: server.id, ByteBuffer(integer: 1 << 20), deadline: .seconds(60))
                var count = 0
                while let piece = try await stream.next() { count += piece.readableBytes }
                #expect(count == 1 << 20)
            }
            var count = 0
            while let piece = try await stuck.next() { count += piece.readableBytes }
            #expect(count == 8 << 20)
        }
    }

    @Test(arguments: [64 << 10, (64 << 10) + 1, 1 << 20])
    func `a reply of a known size arrives whether or not it fits the window`(size: Int) async throws
    {
        var settings = WireSettings()
        settings.streamWindowBytes = 64 << 10
        try await withPair(
            routes: Self.sending(), serverSettings: settings, clientSettings: settings
        ) { server, client in
            let (events, continuation) = AsyncStream.makeStream(
                of: StreamEvent.self, bufferingPolicy: .bufferingOldest(4096))
            let stream = client.pool.read(
                .chunkRead, to: server.id, ByteBuffer(integer: size), deadline: .seconds(60),
                bodyBytesMax: size
            ) { continuation.yield($0) }
            var count = 0
            for await event in events {
                switch event {
                case .reply: break
                case .bytes(let bytes):
                    count += bytes.readableBytes
                    stream.consumed(bytes.readableBytes)
                case .end: continuation.finish()
                case .failed(let error): throw error
                }
            }
            #expect(count == size)
        }
    }

    @Test func `a cancelled stream ends at the server, and the connection stays usable`()
        async throws
    {
        let journal = Journal()
        var routes = Self.sending()
        routes.on(.chunkWrite) { call in
            call.readBody { event in
                switch event {
                case .bytes(let bytes): call.consumed(bytes.readableBytes)
                case .end: journal.note("end")
                case .failed(let error): journal.note("\(error)")
                }
            }
        }
        try await withPair(routes: routes) { server, client in
            let stream = client.pool.open(
                .chunkWrite, to: server.id, ByteBuffer(), deadline: .seconds(60))
            try await stream.write(ByteBuffer(repeating: 1, count: 1 << 20))
            stream.cancel()
            try await eventually { !journal.all.isEmpty }
            #expect(journal.all == ["\(WireError.cancelled(mayHaveRun: true))"])
            #expect(
                await failure { () async throws(WireError) in try await stream.reply() }
                    == .cancelled(mayHaveRun: true))
            let next = client.pool.read(
                .chunkRead, to: server.id, ByteBuffer(integer: 100_000), deadline: .seconds(60))
            var count = 0
            while let piece = try await next.next() { count += piece.readableBytes }
            #expect(count == 100_000)
        }
    }

    @Test func `a stream is cancelled when its last reference is released`() async throws {
        let journal = Journal()
        var routes = WireRoutes()
        routes.on(.chunkRead) { call in
            call.startReply(ByteBuffer())
            call.onCancel { journal.note("over") }
        }
        try await withPair(routes: routes) { server, client in
            do {
                let stream = client.pool.read(
                    .chunkRead, to: server.id, ByteBuffer(), deadline: .seconds(60))
                _ = try await stream.reply()
            }
            try await eventually { journal.all == ["over"] }
        }
    }

    @Test func `a server that responds early stops the writer`() async throws {
        var routes = WireRoutes()
        routes.on(.chunkWrite) { $0.fail(WireFailure(.overloaded, "full")) }
        try await withPair(routes: routes) { server, client in
            let stream = client.pool.open(
                .chunkWrite, to: server.id, ByteBuffer(), deadline: .seconds(60))
            let error = await failure { () async throws(WireError) in
                for _ in 0..<10_000 {
                    try await stream.write(ByteBuffer(repeating: 1, count: 64 << 10))
                }
            }
            #expect(error == .remote(WireFailure(.overloaded, "full")))
        }
    }

    @Test func `a response that is interrupted ends with an error`() async throws {
        var routes = WireRoutes()
        routes.on(.chunkRead) { call in
            call.run { call in
                call.startReply(ByteBuffer())
                try await call.send(ByteBuffer(repeating: 1, count: 1000))
                throw WireFailure(.internalError, "disk")
            }
        }
        try await withPair(routes: routes) { server, client in
            let stream = client.pool.read(
                .chunkRead, to: server.id, ByteBuffer(), deadline: .seconds(60))
            _ = try await stream.reply()
            let error = await failure { () async throws(WireError) in
                while try await stream.next() != nil {}
            }
            #expect(error == .remote(WireFailure(.internalError, "disk")))
        }
    }

    @Test func `control calls are served while the bulk lane is saturated`() async throws {
        var routes = Self.sending()
        routes.on(.query) { $0.reply($0.message) }
        try await withPair(routes: routes) { server, client in
            // Unread streams fill their windows on both bulk connections.
            let bytes = 16 << 20
            var streams: [ClientStream] = []
            for _ in 0..<2 {
                let stream = client.pool.read(
                    .chunkRead, to: server.id, ByteBuffer(integer: bytes), deadline: .seconds(100))
                _ = try await stream.reply()
                streams.append(stream)
            }
            #expect(client.pool.counters.connectionsMade.load(ordering: .relaxed) == 2)
            for _ in 0..<30 {
                _ = try await client.pool.call(
                    .query, to: server.id, ByteBuffer(), deadline: .seconds(60))
            }
            // Control has its own connection, so it never queues behind bulk data.
            #expect(client.pool.counters.connectionsMade.load(ordering: .relaxed) == 3)
            for stream in streams {
                var received = 0
                while let piece = try await stream.next() { received += piece.readableBytes }
                #expect(received == bytes)
            }
        }
    }
}

extension WirePool {
    /// For tests: a request without a body that is no protobuf.
    func read(
        _ method: Wire.Method, to node: NodeID, _ message: ByteBuffer, deadline: NIODeadline
    ) -> ClientStream {
        let stream = open(method, to: node, message, deadline: deadline)
        stream.finish()
        return stream
    }
}
