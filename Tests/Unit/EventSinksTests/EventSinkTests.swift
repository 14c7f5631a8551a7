import Delivery
import Messages
import Testing

@testable import EventSinks

@Suite struct EventSinkTests {
    private static let secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"

    /// `URL|OPTION=VALUE|!SECRET=VALUE`.
    private func definition(_ text: String) -> TargetDefinition {
        let words = text.split(separator: "|")
        let types: [Substring: ProtoTargetType] = ["n": .nats, "r": .redis, "k": .kafka]
        var record = ProtoTarget()
        record.url = String(words[0])
        record.type = types[text.prefix(1)] ?? .webhook
        var secrets = record.type == .webhook ? ["signing-secret": Self.secret] : [:]
        for word in words.dropFirst() {
            var pair = ProtoNameValue()
            pair.name = String(word.prefix { $0 != "=" })
            pair.value = String(word.dropFirst(pair.name.count + 1))
            if word.first == "!" {
                secrets[String(pair.name.dropFirst())] = pair.value
            } else {
                record.options.append(pair)
            }
        }
        return TargetDefinition(record, secrets: secrets)
    }

    @Test(
        arguments: [
            ("ftp://h/hunter2", "must have the form"),
            ("http://u:hunter2@h", "contains credentials"),
            ("http://h|token=hunter2", "is a secret"),
            ("http://h|!token=hunter2\r\nx: y", "one line"),
            ("http://h|!signing-secret=hunter2", "whsec_"), ("http://h|concurrency=0", "1 to 128"),
            ("http://h|timeout=1h", "1s to 2m"), ("http://h|timeout=1s|timeout=2s", "twice"),
            ("http://h|!client-key=hunter2", "does not use TLS"),
            ("https://h|!client-key=k", "both"),
            ("https://h|!client-key=k|!client-certificate=hunter2", "no valid PEM"),
            ("nats://h", "subject is required"), ("nats://h|subject=a.>", "wildcards"),
            ("nats://h|subject=a b", "spaces"), ("nats://h|subject=a.", "dots"),
            ("nats://h|subject=a\r\nPUB", "printable"), ("nats://h,|subject=a", "form"),
            ("nats://h,tls://i|subject=a", "form"), ("nats://h|subject=a|user=u", "both"),
            ("nats://h|subject=a|!token=t|!password=p", "only one"),
            ("nats://h|subject=a|!credentials=SU" + String(repeating: "A", count: 56), "NKey"),
            ("redis://:hunter2@h|stream=s", "credentials"), ("redis://h/x|stream=s", "form"),
            ("redis://h,i|stream=s", "form"), ("redis://h|stream=", "empty"),
            ("redis://h|stream=s|!token=t", "unknown secret"), ("kafka://h|topic=a/b", "249"),
            ("kafka://h|topic=t|plugin.library.paths=x", "unknown option"),
            ("kafka://h|topic=t|sasl-mechanism=gssapi", "one of"),
            ("kafka://h|topic=t|sasl-mechanism=plain", "needs"),
            ("kafka://h|topic=t|user=u|!password=hunter2\0debug\0all", "NUL"),
        ] as [(String, String)])
    func `a bad definition is refused without repeating a secret`(text: String, reason: String) {
        let error = #expect(throws: InvalidTarget.self) {
            try EventSinkFactory.make(definition(text))
        }
        let message = error?.description ?? ""
        #expect(message.contains(reason) && !message.contains("hunter2"))
    }

    @Test func `a signature matches the example of the Standard Webhooks libraries`() throws {
        let message = EventMessage(
            id: "msg_p5jXN8AQM9LWM0D4loKWxJek", key: "", body: Array(#"{"test": 2432232314}"#.utf8))
        let rotating = try WebhookSignature(
            secrets: "\(WebhookSignature.newSecret()) \(Self.secret)")
        let header = try #require(rotating.headers(for: message, unixSeconds: 1_614_265_330).last).1
        #expect(header.hasPrefix("v1,"))
        #expect(header.hasSuffix("= v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="))
    }

    @Test func `a Kafka target becomes librdkafka's properties`() throws {
        let target = definition("kafkas://a,[::1]:9093|topic=t|user=u|!password=hunter2\n")
        let properties = try KafkaConfiguration(SinkSettings(target, .kafka)).properties
        let expected = [
            "bootstrap.servers": "a:9092,[::1]:9093", "security.protocol": "sasl_ssl",
            "sasl.mechanisms": "PLAIN", "sasl.username": "u", "sasl.password": "hunter2",
        ]
        #expect(properties.filter { expected[$0.key] != nil } == expected)
    }

    @Test func `a server's error text is redacted, escaped and truncated`() throws {
        let settings = try SinkSettings(definition("redis://h|stream=s|!password=hunter2"), .redis)
        #expect(settings.sanitized("bad hunter2\u{1B}[2J\n") == #"bad [secret]\u001b[2J\n"#)
        #expect(settings.sanitized(String(repeating: "x", count: 9000)).count == 400)
    }
}
