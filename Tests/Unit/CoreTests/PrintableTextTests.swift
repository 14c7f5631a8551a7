import Core
import Testing

struct PrintableTextTests {
    @Test func `each form escapes its own characters`() {
        let text = "é\"\\\n\u{1B}\u{7F}\u{2028}"
        #expect(text.printable == #"é"\\n\u001b\u007f\u2028"#)
        #expect(text.jsonEscaped == #"é\"\\\n\u001b\u007f\#u{2028}"#)
        #expect(text.printableJSONEscaped == #"é\"\\\n\u001b\u007f\u2028"#)
    }
}
