import Core
import Foundation
import Messages
import NIOCore
import NIOSSL
import Testing

@testable import Wire

@Suite struct LibraryErrorTests {
    private func text(of body: () throws -> Void) -> String {
        do { try body() } catch { return "\(error)" }
        return "no error"
    }

    @Test func `an enum without a description is not shown as Swift source`() {
        enum Failure: Error {
            case slowDown(String)
            case nested(any Error, attempts: Int)
            case bare
        }
        #expect(text { throw Failure.slowDown("no 'n3'") } == "slow down: no 'n3'")
        #expect(
            text { throw Failure.nested(ChannelError.eof, attempts: 2) }
                == "nested: the connection was closed, 2")
        #expect(text { throw Failure.bare } == "bare")
    }

    @Test func `errors of libraries are interpolated as words`() {
        struct Document: Decodable { let name: String }
        let texts = [
            text { throw IOError(errnoCode: ECONNREFUSED, reason: "connect(descriptor:addr:)") },
            text { throw ChannelError.ioOnClosedChannel },
            text { throw NIOSSLError.uncleanShutdown },
            text { throw CancellationError() },
            text { _ = try JSONDecoder().decode(Document.self, from: Data("{}".utf8)) },
            text { _ = try FileManager.default.contentsOfDirectory(atPath: "/no/such") },
            text { _ = try ProtoProbeRequest(serializedBytes: [0x0A, 0x7F] as [UInt8]) },
        ]
        #expect(
            texts == [
                "connection refused", "the connection was closed", "the connection was closed",
                "the operation was cancelled", "name is missing",
                "/no/such: No such file or directory", "the message is truncated or malformed",
            ])
    }
}
