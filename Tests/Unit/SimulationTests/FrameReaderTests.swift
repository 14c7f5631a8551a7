import NIOCore
import Testing

@testable import Simulation
@testable import Wire

@Suite struct FrameReaderTests {
    @Test(arguments: [1, 2, 7, 12, 13, 1_000])
    func `frames that Wire writes are parsed however they are split`(pieceBytes: Int) {
        let written: [(type: FrameType, kind: FrameReader.Kind?, text: String)] = [
            (.hello, nil, "who"), (.request, .request, "what"), (.data, .data, "many raw bytes"),
            (.ping, nil, "12345678"), (.reply, .reply, ""), (.failure, .failure, "no"),
            (.message, .message, "news"), (.cancel, .cancel, ""),
        ]
        var bytes = ByteBuffer()
        Preface.write(into: &bytes)
        var expected: [FrameReader.Frame] = []
        for (stream, frame) in zip(UInt32(1)..., written) {
            let isEnd = stream.isMultiple(of: 2)
            FrameHeader(length: frame.text.count, type: frame.type, isEnd: isEnd, stream: stream)
                .write(into: &bytes)
            bytes.writeString(frame.text)
            guard let kind = frame.kind else { continue }
            let payload = ByteBuffer(string: kind == .data ? "" : frame.text)
            expected.append(.init(kind: kind, stream: stream, isEnd: isEnd, payload: payload))
        }
        var reader = FrameReader()
        var found: [FrameReader.Frame] = []
        while let piece = bytes.readSlice(length: max(1, min(pieceBytes, bytes.readableBytes))) {
            reader.read(piece) { found.append($0) }
        }
        #expect(found == expected)
    }
}
