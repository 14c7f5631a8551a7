import Foundation
import Synchronization
import Testing

@testable import Telemetry

struct RotatingFileTests {
    private func withPath(_ body: (String) throws -> Void) throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "audit-\(UUID())")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: false)
        defer { try? FileManager.default.removeItem(at: directory) }
        try body(directory.path + "/log")
    }

    private func append(_ text: String, to file: inout RotatingFile) throws {
        var rest = Array(text.utf8)[...]
        while !rest.isEmpty { rest = rest.dropFirst(try file.append(rest)) }
    }

    private func contents(_ path: String) -> [String?] {
        ["", ".1", ".2", ".3"].map { try? String(contentsOfFile: path + $0, encoding: .utf8) }
    }

    @Test func `rotation keeps whole lines and the newest files`() throws {
        try withPath { path in
            var file = try RotatingFile(path: path, bytesMax: 5, keep: 2)
            try append("a\nb\nc\nd\noversized\ne\n", to: &file)
            #expect(contents(path) == ["e\n", "oversized\n", "c\nd\n", nil])
        }
    }

    @Test func `two writers share a path`() throws {
        try withPath { path in
            var first = try RotatingFile(path: path, bytesMax: 4, keep: 3)
            var second = try RotatingFile(path: path, bytesMax: 4, keep: 3)
            try append("a\nb\nc\n", to: &first)
            try append("d\ne\n", to: &second)
            #expect(contents(path) == ["e\n", "c\nd\n", "a\nb\n", nil])
        }
    }

    @Test func `a cut line is ended, and a deleted file is created again`() throws {
        try withPath { path in
            try "cut".write(toFile: path, atomically: false, encoding: .utf8)
            var file = try RotatingFile(path: path, bytesMax: 100, keep: 1)
            try append("a\n", to: &file)
            #expect(contents(path)[0] == "cut\na\n")
            try FileManager.default.removeItem(atPath: path)
            try append("b\n", to: &file)
            #expect(contents(path) == ["b\n", nil, nil, nil])
        }
    }
}

struct LineStreamTests {
    @Test func `a stalled reader blocks no log line, and later gets only whole lines`() throws {
        let pipe = Pipe()
        let stream = LineStream(descriptor: pipe.fileHandleForWriting.fileDescriptor)
        let record = [UInt8](repeating: 65, count: 9_999) + [10]
        let logLine = [UInt8](repeating: 66, count: 4_999) + [10]
        var records = 0
        while try stream.write(record[...], within: .milliseconds(1)) > 0 { records += 1 }
        let reported = Mutex<[Int]>([])
        let queue = LogQueue(stream) { count in reported.withLock { $0.append(count) } }
        for _ in 0..<300 { queue.append(String(repeating: "B", count: 4_999)) }
        let logLines = 300 - queue.droppedLineCount
        #expect(!queue.flush(within: .milliseconds(1)))
        #expect(records > 0 && logLines > 0)
        #expect(logLines * logLine.count <= LogQueue.bytesMax)
        let expected = Array(
            (Array(repeating: record, count: records) + Array(repeating: logLine, count: logLines))
                .joined())
        let received = try pipe.fileHandleForReading.read(upToCount: expected.count)
        #expect(received == Data(expected))
        #expect(queue.flush(within: .seconds(60)))
        #expect(reported.withLock { $0 } == [300 - logLines])
    }

    @Test func `log lines whose write fails are counted`() {
        let queue = LogQueue(LineStream(descriptor: -1)) { _ in Issue.record("nothing resumed") }
        for _ in 0..<3 { queue.append("line") }
        #expect(queue.flush(within: .seconds(60)))
        #expect(queue.droppedLineCount == 3)
    }
}
