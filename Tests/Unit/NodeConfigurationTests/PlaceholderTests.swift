import NodeSettings
import Testing

struct PlaceholderTests {
    @Test(arguments: [
        "${ROOT_SECRET_KEY}", "${password:-changeme}", "\"${SECRET}\"", "$${SECRET}", "$SECRET_2",
        "$minio_password", "$(cat /run/secrets/root)", "{{ root_password }}", "${{secrets.ROOT}}",
        "%ROOT_SECRET%", "<your-secret-key>", "prod-${ROOT_SECRET_KEY}", "$env:SECRET",
    ]) func isRecognized(_ text: String) { #expect(Placeholder.isUnexpanded(text)) }

    @Test(arguments: [
        "$uperSecret1", "$ecretword", "pa$$word{1}", "a${b}c-9Qz", "%8kQ2!x%", "<x9$kQ2>",
        "{a}{b}{c}",
        "$2y$10$N9qo8uLOickgx2ZMRZoMye", "wJalrXUtnFEMI/K7MDENG+bPxRfiCY",
    ]) func isASecret(_ text: String) { #expect(!Placeholder.isUnexpanded(text)) }
}
