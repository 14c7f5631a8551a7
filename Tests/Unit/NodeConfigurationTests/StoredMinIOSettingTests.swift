import Testing

@testable import NodeConfiguration

struct StoredMinIOSettingTests {
    /// `line` is as for `mc admin config set`, and `variables` are `NAME=value` words.
    private func settings(_ line: String, _ variables: String = "") -> StoredMinIOSettings {
        func pairs(_ words: some Sequence<Substring>) -> [String: String] {
            Dictionary(
                uniqueKeysWithValues: words.map {
                    (String($0.prefix { $0 != "=" }), String($0.drop { $0 != "=" }.dropFirst()))
                })
        }
        let words = line.split(separator: " ")
        let names = words[0].split(separator: ":").map(String.init) + ["_"]
        return StoredMinIOSettings(
            [names[0]: [names[1]: pairs(words.dropFirst())]],
            environment: pairs(variables.split(separator: " ")), service: MinIOService())
    }

    @Test(arguments: [
        "identity_ldap enable= server_addr=a:1", "identity_openid:Sso config_url=u",
        "identity_plugin url=u", "policy_plugin url=u", "policy_opa url=u", "etcd endpoints=u",
        "audit_webhook:a enable=on endpoint=u", "audit_kafka enable=on", "kms_kes endpoint=u",
        "api root_access=off",
    ])
    func `a protection is refused until the variable that the refusal names is set`(line: String)
        throws
    {
        let text = try #require(settings(line).refusals.first).text
        let variable = try #require(text.firstMatch(of: /set (MINIO_\w+=\w+)/)).1
        #expect(settings(line, String(variable)).refusals.isEmpty)
    }

    @Test(arguments: [
        "identity_ldap enable=off server_addr=a:1", "identity_openid enable= claim_name=policy",
        "audit_webhook endpoint=u", "api root_access=on requests_max=0",
        "notify_amqp enable=off url=u",
    ])
    func `defaults and disabled settings are not reported`(line: String) {
        #expect(settings(line).refusals.isEmpty && settings(line).ignored.isEmpty)
    }

    @Test(arguments: [
        "site region=secret", "future key=secret", "notify_amqp enable=on url=secret",
    ])
    func `any other setting is reported without its value`(line: String) {
        let text = "\(settings(line).ignored)"
        #expect(text.contains(line.prefix { $0 != " " }) && !text.contains("secret"))
    }

    @Test func `a variable overrides one key of a stored target`() throws {
        let found = settings(
            "notify_kafka:Main enable=on brokers=a:1,b:2 topic=old sasl=on sasl_mechanism=sha512 "
                + "sasl_username=u sasl_password=p tls=on compression_codec=zstd",
            "MINIO_NOTIFY_KAFKA_TOPIC_Main=new")
        let target = try #require(found.targets["minio-kafka-Main"] ?? nil)
        #expect(target.url == "kafkas://a:1,b:2" && target.secrets == ["password": "p"])
        #expect(
            target.options == [
                "topic": "new", "user": "u", "sasl-mechanism": "scram-sha-512",
                "compression": "zstd",
            ])
        #expect(found.ignored.isEmpty)
    }

    @Test func `the stored part of a target that variables declare is reported`() {
        let found = settings(
            "notify_webhook:a auth_token=t",
            "MINIO_NOTIFY_WEBHOOK_ENABLE_a=on MINIO_NOTIFY_WEBHOOK_ENDPOINT_a=http://a")
        #expect(found.ignored.map(\.setting) == ["notify_webhook:a auth_token"])
        #expect(found.ignored.first?.advice.hasSuffix("MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN_a") == true)
    }
}
