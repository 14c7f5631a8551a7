"""Downloads of folders and selections as ZIP files, which Python's zipfile reads back."""

import base64
import gzip
import io
import os
import struct
import zipfile
import zlib
from pathlib import Path

from playwright.sync_api import expect

from console_case import CONSOLE
from objects_case import ObjectsCase, allow, refuse

MIB = 1 << 20
# The dialog that chooses a file cannot be driven, so a file of the origin's own storage takes its place.
FAKE_PICKER = """window.showSaveFilePicker = async ({suggestedName}) =>
    (await navigator.storage.getDirectory()).getFileHandle(suggestedName, {create: true})"""
SAVE_PICKED = """async (name) => {
    const file = await (await (await navigator.storage.getDirectory()).getFileHandle(name)).getFile();
    Object.assign(document.createElement('a'), {href: URL.createObjectURL(file), download: name}).click();
}"""
# Returns the writes that hold more than zeros, as offsets and Base64.
WRITE_SPARSE = f"""async ([large, count]) => {{
    const {{ZipWriter}} = await import('{CONSOLE}pages/objects/zip/writer.js');
    const writes = [];
    let isZero = false;
    const writer = new ZipWriter({{write: async (position, data) => {{
        if (!isZero) writes.push([position, new Uint8Array(await data.arrayBuffer()).toBase64()]);
    }}}});
    function* zeros() {{
        const chunk = new Uint8Array(4 << 20);
        for (let left = large; left > 0; left -= chunk.length) {{
            isZero = left < large;
            yield chunk.subarray(0, left);
        }}
        isZero = false;
    }}
    await writer.add('large', {{size: large, modified: 0}}, zeros());
    for (let i = 0; i < count; i += 1) await writer.add(`${{i}}`, {{size: 1, modified: 0}}, [Uint8Array.of(i)]);
    await writer.finish();
    return writes;
}}"""


class Archives(ObjectsCase):
    def setUp(self):
        super().setUp()
        self.downloads = []
        self.page.on("download", lambda download: self.downloads.append(download))

    def archive(self, button):
        """The file's name, and its members. Reading a member checks its CRC."""
        name, content = self.download(button)
        expect(self.dialog).to_contain_text("The archive is complete")
        with zipfile.ZipFile(io.BytesIO(content)) as archive:
            for member in archive.infolist():
                # Readers that stream use the local header, which zipfile ignores.
                local = struct.unpack_from("<3I", content, member.header_offset + 14)
                self.assertEqual(local, (member.CRC, member.file_size, member.file_size))
            self.assertEqual(len(set(archive.namelist())), len(archive.namelist()))
            return name, {member: archive.read(member) for member in archive.namelist()}

    def expect_failure(self, text):
        expect(self.dialog.get_by_role("alert")).to_contain_text(text)
        self.assertEqual(self.downloads, [])

    def test_a_folder_and_a_selection_have_the_stored_bytes(self):
        stored = {
            "Zürich/large": os.urandom(9 * MIB),
            "Zürich/empty": b"",
            "Zürich/dir/": b"",
            "Zürich/a/b/😀 +%41.txt": b"deep",
            "Zürich/packed": gzip.compress(b"text" * 100),
            "top": b"top",
            "top2": b"not selected",
        }
        for key, body in stored.items():
            self.put(f"in/{key}", body, **({"ContentEncoding": "gzip"} if key.endswith("packed") else {}))
        folder = {key: body for key, body in stored.items() if key.startswith("Zürich/")}
        self.sign_in()
        self.browse(prefix="in/")
        self.assertTrue(self.archive("Download Zürich/") == ("Zürich.zip", folder))
        self.assert_accessible()
        self.confirm("Done")
        self.page.get_by_label("Select Zürich/").check()
        self.page.get_by_label("Select top", exact=True).check()
        self.assertTrue(self.archive("Download selected") == ("in.zip", {**folder, "top": b"top"}))
        self.browse(prefix="in/Zürich/")
        self.assertTrue(self.archive("Download folder") == ("Zürich.zip", folder))
        self.browse()
        self.assertTrue(
            self.archive("Download folder") == (f"{self.name}.zip", {f"in/{k}": v for k, v in stored.items()})
        )

    def test_odd_keys_stay_inside_the_target_and_apart(self):
        paths = {
            "../../up": "__/__/up",
            "/root": "_/root",
            "a/./b": "a/_/b",
            "a//b": "a/_ (2)/b",
            "C:/x": "C_/x",
            "..\\..\\win": ".._.._win",
            "x\u202egpj.exe": "x_gpj (2).exe",
            "x_gpj.exe": "x_gpj.exe",
            "bell\x07": "bell_",
            "both": "both",
            "both/inner": "both (2)/inner",
            "CASE.txt": "CASE.txt",
            "case.txt": "case (2).txt",
            "full/": "full/_",
            "é" * 200 + ".txt": "é" * 120 + ".txt",
            "10:30 <b>.log": "10:30 <b>.log",
        }
        for key in paths:
            self.put(key, key.encode())
        self.sign_in()
        self.browse()
        self.assertEqual(self.archive("Download folder")[1], {path: key.encode() for key, path in paths.items()})
        expect(self.dialog).to_contain_text("12 names changed")
        expect(self.dialog).to_contain_text("x⟨U+202E⟩gpj.exe → x_gpj (2).exe")
        self.assert_accessible()

    def test_an_object_that_cannot_be_read_fails_the_archive(self):
        self.put_all(["a", "f/1", "f/secret", "g/1", "g/2"])
        self.sign_in_with(allow("ListBucket GetObject"), allow("GetObject", "arn:aws:s3:::*/f/secret", "Deny"))
        self.browse()
        self.press("Download f/")
        self.expect_failure("“f/secret” could not be added")
        self.confirm("Close")

        self.page.get_by_label("Select all on this page").check()
        self.s3.delete_object(Bucket=self.name, Key="a")
        self.press("Download selected")
        self.expect_failure("“a” no longer exists")
        self.confirm("Close")

        def replace_first(route):
            self.put("g/2", b"y")
            route.continue_()

        self.page.route("**/g/2?*", replace_first, times=1)
        self.press("Download g/")
        self.expect_failure("replaced or deleted after the listing")
        self.assertEqual(self.archive("Try again")[1], {"g/1": b"x", "g/2": b"y"})

    def test_a_failure_is_retried_and_a_short_body_or_listing_is_refused(self):
        self.put("f/a", b"whole")
        self.sign_in()
        self.browse()
        self.page.route(lambda url: "max-keys=1000" in url, lambda route: refuse(route, 500, "InternalError"), times=1)
        self.press("Download f/")
        self.expect_failure("The listing failed before the end")
        self.page.route("**/f/a?*", lambda route: route.fulfill(body="who"), times=1)
        self.press("Try again")
        self.expect_failure("does not have the size that was listed")
        self.page.route("**/f/a?*", lambda route: route.abort("connectionreset"), times=2)
        self.assertEqual(self.archive("Try again")[1], {"f/a": b"whole"})

    def test_a_broken_transfer_resumes_where_it_stopped(self):
        content = os.urandom(3 * MIB)
        self.put("f/a", content)
        # A route cannot break a body off, so the first response is cut in the page.
        self.page.add_init_script("""const real = fetch;
            window.fetch = async (request) => {
                const response = await real(request);
                if (!request.url.includes('/f/a?') || request.headers.has('range')) return response;
                const parts = [new Uint8Array(await response.arrayBuffer()).slice(0, 1000)];
                return new Response(new ReadableStream({
                    pull: (stream) => parts.length ? stream.enqueue(parts.pop()) : new Promise((resolve) =>
                        requestAnimationFrame(() => resolve(stream.error(new TypeError('network error'))))),
                }));
            }""")
        ranges = []
        self.page.on("request", lambda request: "/f/a?" in request.url and ranges.append(request.headers.get("range")))
        self.sign_in()
        self.browse()
        self.assertTrue(self.archive("Download f/")[1] == {"f/a": content})
        self.assertEqual(ranges, [None, "bytes=1000-"])

    def test_a_download_shows_its_progress_and_stops(self):
        self.put_all(["f/a", "f/b"])
        held = []
        self.page.route("**/f/b?*", lambda route: held.append(route))
        self.sign_in()
        self.browse()
        self.press("Download f/")
        expect(self.dialog).to_contain_text("1 of 2 objects, 1 B of 2 B")
        self.confirm("Stop")
        expect(self.page.get_by_text("The download was stopped")).to_be_visible()
        self.assertEqual(self.downloads, [])

    def test_too_much_is_refused_before_anything_is_read(self):
        self.page.add_init_script("delete window.showSaveFilePicker")
        self.fake_listing(per_page=2, pages=1, size=300 * MIB)
        self.sign_in()
        self.browse()
        self.press("Download folder")
        self.expect_failure("2 objects, 600 MiB. Here an archive must fit into 512 MiB")
        self.confirm("Close")
        self.fake_listing(per_page=50_001)
        self.press("Download folder")
        self.expect_failure("up to 100,000 objects")

    def test_a_large_archive_is_written_to_a_file(self):
        block = os.urandom(MIB)
        self.put("f/0", block * 65)
        for number in range(1, 8):
            self.s3.copy_object(Bucket=self.name, Key=f"f/{number}", CopySource=f"{self.name}/f/0")
        self.page.add_init_script(FAKE_PICKER)
        self.sign_in()
        self.browse()
        self.press("Download f/")
        self.press("Choose where to save")
        expect(self.dialog).to_contain_text("f.zip has 8 objects, 520 MiB", timeout=400_000)
        with self.page.expect_download() as started:
            self.page.evaluate(SAVE_PICKED, "f.zip")
        with zipfile.ZipFile(started.value.path()) as archive:
            self.assertIsNone(archive.testzip())
            self.assertEqual([member.CRC for member in archive.infolist()], [zlib.crc32(block * 65)] * 8)

    def test_sizes_offsets_and_counts_beyond_32_and_16_bits(self):
        large, count = (1 << 32) + (4 << 20), 66_000
        self.open("#/")
        path = Path(self.files, "sparse.zip")
        with path.open("wb") as file:
            for position, data in self.page.evaluate(WRITE_SPARSE, [large, count]):
                file.seek(position)
                file.write(base64.b64decode(data))
        with zipfile.ZipFile(path) as archive:
            self.assertEqual((len(archive.infolist()), archive.getinfo("large").file_size), (count + 1, large))
            self.assertIsNone(archive.testzip())
            self.assertEqual(archive.read("65999"), bytes([65999 % 256]))
