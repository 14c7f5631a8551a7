"""Searches, sorted folders and sums, which read a listing page by page."""

from playwright.sync_api import expect

from cluster import wait_until
from objects_case import ObjectsCase, allow, refuse


class ScanCase(ObjectsCase):
    def setUp(self):
        super().setUp()
        self.main = self.page.get_by_role("main")

    def search(self, text):
        self.page.get_by_role("searchbox").fill(text)
        self.page.get_by_role("searchbox").press("Enter")


class Search(ScanCase):
    def test_names_are_searched_within_and_below_a_folder(self):
        markup = "<img src=x onerror=alert(1)>report"
        keys = [
            "2025/Reports/a.txt",
            "2025/Reports/b.txt",
            "2026/annual-REPORT.pdf",
            markup,
            "cafe\u0301",
            "report.txt",
        ]
        self.put_all([f"in/{key}" for key in keys] + ["in/other", "report-outside"])
        self.sign_in()
        self.browse(prefix="in/")
        self.page.get_by_role("searchbox").fill("report")
        expect(self.names).to_have_text(["report.txt"])
        self.press("Search within names")
        found = ["2025/Reports/", "2026/annual-REPORT.pdf", markup, "report.txt"]
        expect(self.names).to_have_text(found)
        expect(self.main.locator("img")).to_have_count(0)
        self.assert_accessible()
        self.assert_fits_phone()
        self.names.first.click()
        expect(self.names).to_have_text(["a.txt", "b.txt"])
        self.page.go_back()
        expect(self.names).to_have_text(found)

        self.search("CAFÉ")
        expect(self.names).to_have_text(["cafe\u0301"])
        self.page.get_by_role("searchbox").fill("ts/b")
        expect(self.names).to_have_text(["2025/Reports/b.txt"])
        self.search(".*")
        expect(self.main).to_contain_text("No name in this folder or below it contains “.*”")
        self.search("annual")
        self.press("Delete 2026/annual-REPORT.pdf")
        self.confirm("Delete")
        expect(self.main).to_contain_text("No matches")
        self.page.get_by_role("searchbox").fill("")
        expect(self.names).to_have_count(5)

    def test_a_long_listing_can_be_stopped_fail_and_continue(self):
        self.put_all([f"n{number:04}" for number in range(1000)])
        self.put("n0500", b"second largest")
        self.put("z-last-0500", b"the largest of them all")
        held, mode = [], ["hold"]

        def second_page(route, token):
            if not token or mode[0] == "pass":
                route.continue_()
            elif mode[0] == "hold":
                held.append(route)
            else:
                refuse(route, 503, "ServiceUnavailable")

        self.intercept_scans(second_page)
        self.sign_in()
        self.browse(find="0500")
        expect(self.main.get_by_role("status").filter(has_text="1 match in 1,000 names so far")).to_be_visible()
        expect(self.names).to_have_text(["n0500"])
        self.assert_accessible()
        self.press("Stop")
        expect(self.main).to_contain_text("Only the first 1,000 names, in alphabetical order, were searched")
        mode[0] = "fail"
        self.press("Continue")
        expect(self.main.get_by_role("alert")).to_contain_text("Refused by the test")
        self.search("last")
        expect(self.main.get_by_role("alert")).to_contain_text("0 matches so far")
        expect(self.main).not_to_contain_text("No matches")
        mode[0] = "pass"
        self.press("Try again")
        expect(self.names).to_have_text(["z-last-0500"])
        expect(self.main.locator(".notice")).to_have_count(0)

        mode[0] = "hold"
        self.browse(sort="-size")
        expect(self.main).to_contain_text("1,000 listed so far")
        self.press("Stop")
        expect(self.main).to_contain_text("Only the first 1,000 names, in alphabetical order, are sorted")
        expect(self.names.first).to_have_text("n0500")
        self.press("Folder size")
        expect(self.dialog).to_contain_text("At least 1,000")
        self.press("Stop", self.dialog)
        expect(self.dialog).to_contain_text("Stopped before the end")
        mode[0] = "pass"
        self.press("Continue", self.dialog)
        expect(self.dialog.locator("dd")).to_have_text(["1 KiB (1,036 bytes)", "1,001"])
        self.press("Close")
        self.press("Continue")
        expect(self.names.first).to_have_text("z-last-0500")
        expect(self.main).to_contain_text("100 items on this page, of 1,001")
        self.press("Next page")
        expect(self.names.first).to_have_text("n0098")

    def test_an_endless_listing_pauses_and_ends_with_the_page(self):
        requested = self.fake_listing(per_page=1)
        self.sign_in()
        self.browse(find="nothing")
        expect(self.main).to_contain_text("Paused before the end")
        expect(self.main).not_to_contain_text("No matches")
        self.assertEqual(requested, list(range(100)))
        self.press("Continue")
        expect(self.main).to_contain_text("Only the first 200 names")

        self.press("Folder size")
        expect(self.dialog).to_contain_text("At least")
        self.press("Close")
        expect(self.dialog).to_have_count(0)
        self.open("#/buckets")
        expect(self.page.get_by_role("table", name="Buckets")).to_be_visible()
        before = len(requested)
        self.browse()
        expect(self.main).to_contain_text("This folder is empty")
        self.assertEqual(len(requested), before)

    def test_the_rows_that_are_kept_have_a_limit(self):
        self.fake_listing(per_page=25_000)
        self.sign_in()
        self.browse(sort="-name")
        expect(self.main).to_contain_text("The limit is reached")
        expect(self.main).to_contain_text("Only the first 50,000 names")
        expect(self.names.first).to_have_text("fake-0001-24999")
        expect(self.main.get_by_role("button", name="Continue")).to_have_count(0)

    def test_a_denied_listing_is_not_an_empty_result(self):
        self.put("a")
        self.sign_in_with(allow("GetObject"))
        for query in ({"find": "a"}, {"sort": "size"}):
            self.browse(**query)
            expect(self.main.get_by_role("alert")).to_contain_text("Access denied")
        self.press("Show them")
        self.press("Folder size")
        expect(self.dialog.get_by_role("alert")).to_contain_text("Ask an administrator")
        expect(self.dialog.locator("dd")).to_have_count(0)


class SortAndSum(ScanCase):
    def test_a_folder_is_sorted_by_name_size_and_date(self):
        def listed_time(key):
            return self.s3.list_objects_v2(Bucket=self.name, Prefix=key)["Contents"][0]["LastModified"]

        self.put_all(["x/1", "y/1"])
        earlier = "y/1"
        for key, size in (("b", 9), ("c", 2000), ("a", 100)):
            wait_until(
                "a later time",
                lambda key=key, size=size, earlier=earlier: (
                    self.put(key, bytes(size)) and listed_time(key) > listed_time(earlier)
                ),
            )
            earlier = key
        self.sign_in()
        self.browse()
        expect(self.names).to_have_text(["x/", "y/", "a", "b", "c"])
        for column, order, names in [
            ("name", "descending", "y/ x/ c b a"),
            ("size", "descending", "x/ y/ c a b"),
            ("size", "ascending", "x/ y/ b a c"),
            ("modified", "descending", "x/ y/ a c b"),
            ("modified", "ascending", "x/ y/ b c a"),
        ]:
            self.press(f"Sort by {column}")
            expect(self.names).to_have_text(names.split())
            expect(self.page.locator(f"th[aria-sort={order}]")).to_have_text(column.capitalize())
        expect(self.page.get_by_role("button", name="Sort by modified")).to_be_focused()
        self.page.reload()
        expect(self.names).to_have_text(["x/", "y/", "b", "c", "a"])
        self.choose(self.file("new", b"new"))
        expect(self.names).to_have_text(["x/", "y/", "b", "c", "a", "new"])
        self.assert_accessible()

    def test_a_folder_s_size_has_its_subfolders_and_on_request_its_versions(self):
        self.set_versioning()
        for key, size in (("f/a", 5), ("f/a", 7), ("f/sub/b", 3000), ("f/gone", 11), ("f-other", 1)):
            self.put(key, bytes(size))
        self.s3.delete_object(Bucket=self.name, Key="f/gone")
        self.sign_in()
        self.browse()
        self.press("Size of f/")
        expect(self.dialog.locator("dd")).to_have_text(["2.9 KiB (3,007 bytes)", "2"])
        self.browse(prefix="f/", deleted="1")
        self.press("Folder size")
        expect(self.dialog.locator("dd")).to_have_text(["2.9 KiB (3,007 bytes)", "2", "16 bytes", "2"])
        self.assert_accessible()
