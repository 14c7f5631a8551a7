"""The console's own hashing, addressing, time limits and arithmetic, run in the browser."""

import hashlib
import hmac
import zlib
from pathlib import Path

from console_case import CONSOLE, ConsoleCase


class Library(ConsoleCase):
    def call(self, module, function, argument=None):
        """Runs `function(module, argument)`, which is JavaScript."""
        script = f"async (argument) => ({function})(await import('{CONSOLE}{module}'), argument)"
        return self.page.evaluate(script, argument)

    def test_hashes_agree_with_python_around_block_boundaries(self):
        self.open("#/")
        texts = ["x" * size for size in range(130)] + ["ü€😀" * 999]
        data = [text.encode() for text in texts]
        found = self.call(
            "lib/sha256.js",
            "(m, texts) => texts.map((text) => m.hex(m.sha256(text)) + m.hex(m.hmac(text, text)))",
            texts,
        )
        expected = [hashlib.sha256(one).hexdigest() + hmac.digest(one, one, "sha256").hex() for one in data]
        self.assertEqual(found, expected)
        found = self.call(
            "lib/crc32.js",
            "(m, texts) => texts.map((text) => m.crc32(new TextEncoder().encode(text), 7))",
            texts,
        )
        self.assertEqual(found, [zlib.crc32(one, 7) for one in data])

    def test_no_message_cites_a_file_of_the_manual(self):
        """The image and the packages do not have those files."""
        files = list((Path(__file__).resolve().parents[3] / "Sources/Server/CConsole/Assets").rglob("*.js"))
        self.assertTrue(files)
        self.assertEqual([file.name for file in files if "docs/" in file.read_text()], [])

    def test_a_key_never_addresses_another_object(self):
        bucket = self.bucket()
        keys = ["b", "a/../b", "./b", "a//b", "%2e%2e/b", "a\\..\\b", "q?x=1#y +!'()*", "ü\x01\r\n"]
        self.sign_in()
        found = self.call(
            "lib/api.js",
            """async (api, [bucket, keys]) => {
                for (const key of keys) await api.s3({method: 'PUT', bucket, key, body: key});
                const read = async (key) => (await fetch(api.presign({bucket, key, seconds: 900}))).text();
                const refused = [{bucket, key: '..'}, {bucket, key: ''}, {bucket: '..', key: 'b'}]
                    .map((target) => api.s3(target).catch((error) => error.code));
                return Promise.all([...keys.map(read), ...refused]);
            }""",
            [bucket, keys],
        )
        self.assertEqual(found, [*keys, "InvalidURI", "InvalidURI", "InvalidBucketName"])
        stored = [entry["Key"] for entry in self.s3.list_objects_v2(Bucket=bucket)["Contents"]]
        self.assertEqual(stored, sorted(keys))

    def test_a_request_without_a_response_times_out_with_a_remedy(self):
        self.sign_in()
        held = []
        self.page.route("**/never-answered", lambda route: held.append(route))
        message = self.call(
            "lib/api.js", "(api) => api.s3({bucket: 'never-answered', timeout: 200}).catch(api.describeError)"
        )
        self.assertRegex(message, "did not respond.*try again")
        for route in held:
            route.abort()

    def test_rates_skip_a_gateway_that_restarted(self):
        def gateway(name, started, uptime, requests, counts):
            return {
                "id": name,
                "startedMilliseconds": started,
                "uptimeMilliseconds": uptime,
                "requests": requests,
                "latencyCounts": counts,
            }

        self.open("#/")
        before = [gateway("a", 1, 1000, 5, [5, 0, 0]), gateway("b", 1, 1000, 900, [900, 0, 0])]
        after = [gateway("a", 1, 3000, 105, [5, 98, 2]), gateway("b", 2, 2000, 3, [3, 0, 0])]
        readings = [{"latencyBoundsMilliseconds": [2, 100], "gateways": one} for one in (before, after)]
        rates = self.call("pages/overview/rates.js", "(m, pair) => m.ratesBetween(...pair)", readings)
        self.assertEqual((rates["requests"], rates["p50"], rates["p99"]), (50, 52, 100))
