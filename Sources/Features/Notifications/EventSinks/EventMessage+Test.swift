import Core

extension EventMessage {
    /// S3's test event. With empty `Records`, a receiver needs no special case for it.
    static func test() -> EventMessage {
        EventMessage(
            id: "test-" + Hex.encode(Randomness.system.bytes(16)), key: "",
            body: Array(#"{"Service":"dstorage","Event":"s3:TestEvent","Records":[]}"#.utf8))
    }
}
