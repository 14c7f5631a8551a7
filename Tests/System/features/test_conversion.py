"""`dstnode erasure`, and the conversion of stored objects."""

import datetime

from cluster import http_get, wait_until
from content import MIB, content
from erasure_case import BUCKET, CHUNK, CUSTOMER_KEY, ErasureCase
from fragments import WAIT_SECONDS, inspect, set_profile

LOCKED = {"Bucket": "locked"}
PROFILES = {0: "off", 2: "3+2", 3: "4+2"}


class Conversion(ErasureCase):
    def progress(self):
        return self.report("erasure")["conversion"]

    def wait_for(self, what, condition):
        wait_until(what, lambda: condition(self.progress()), WAIT_SECONDS, 0.5)

    def finish(self, *change):
        """Returns the layouts of each key's chunks, from the coordinator's files."""
        if change:
            self.command("erasure", *change)
        self.assertTrue(self.report("erasure", "--wait")["conversion"]["isComplete"])
        self.wait_for("the lease is released", lambda progress: "gateway" not in progress)
        objects = inspect(self.cluster).objects()
        return {key: sorted(PROFILES[chunk[1] & 15] for chunk in chunks) for key, chunks in objects.items()}

    def add(self, role, name):
        node = self.cluster.add(role, name)
        node.start()
        self.cluster.wait_ready([node], WAIT_SECONDS)
        return node

    def corrupt(self, key):
        """Overwrites some bytes in every copy of its only chunk."""
        audit = inspect(self.cluster)
        (chunk,) = audit.objects()[key]
        for name, held in audit.held.items():
            if chunk in held:
                segment, offset, header, _ = held[chunk]
                with open(self.cluster.node(name).data / "chunks" / "segments" / f"segment-{segment:08x}", "r+b") as file:
                    file.seek(offset + header + 100)
                    file.write(bytes(64))

    def versions(self):
        """All that a client sees of the locked bucket."""
        listed = self.s3.list_object_versions(**LOCKED)
        seen = [listed["Versions"], listed["DeleteMarkers"]]
        for version in listed["Versions"]:
            where = {**LOCKED, "Key": version["Key"], "VersionId": version["VersionId"]}
            found = self.s3.get_object(**where)
            del found["ResponseMetadata"]
            seen += [hash(found.pop("Body").read()), found, self.s3.get_object_tagging(**where)["TagSet"]]
        return seen

    def put_versions(self):
        self.s3.create_bucket(**LOCKED, ObjectLockEnabledForBucket=True)
        until = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=1)
        for number, key in enumerate(("old", "old", "current")):
            self.s3.put_object(
                **LOCKED, Key=key, Body=content(str(number), MIB), Tagging=f"n={number}",
                ObjectLockMode="COMPLIANCE", ObjectLockRetainUntilDate=until, ObjectLockLegalHoldStatus="ON",
            )
        self.s3.delete_object(**LOCKED, Key="old")

    def test_objects_convert_to_a_wider_profile_and_back(self):
        self.start(ERASURE_CODING="off")
        self.put("tail", CHUNK + 5)
        self.put("customer-key", MIB + 17, **CUSTOMER_KEY)
        self.put_parts("parts", (5 * MIB, MIB))
        self.put_versions()
        before = self.versions()
        self.assertNotIn("conversion", self.cluster.status())

        def check(layouts, profile, locked, converted):
            expected = {"tail": [profile, "off"], "customer-key": [profile], "parts": [profile] * 2, "current": [locked]}
            self.assertEqual({key: layouts[key] for key in expected}, expected)
            self.assertEqual(self.progress()["convertedChunks"], converted)
            self.wait_collected()
            self.read_all()
            self.assertEqual(self.versions(), before)

        self.assertRegex(self.command("erasure", "set", "3+2").stdout, r"3\+2 stores 1.67 bytes per byte")
        check(self.finish(), "3+2", "3+2", 7)
        self.assertRegex(self.command("erasure").stdout, r"3\+2 stores .* 2 disks, 2 machines")
        self.add("storage", "s6")
        self.command("erasure", "set", "off", "--bucket", "locked")
        set_profile(self.cluster, "4+2")
        self.assertEqual(self.report("erasure")["buckets"], [{"name": "locked", "profile": "off"}])
        check(self.finish(), "4+2", "off", 14)
        check(self.finish("set", "inherit", "--bucket", "locked"), "4+2", "4+2", 17)
        check(self.finish("set", "off"), "off", "off", 24)
        self.command("fsck", "--deep")

    def test_another_gateway_resumes_after_a_kill(self):
        self.start(ERASURE_CODING="off")
        for number in range(20):
            self.put(str(number), MIB)
        self.command("erasure", "pause")
        self.command("erasure", "rate", "64KiB")
        self.command("erasure", "set", "3+2")
        paused = self.report("erasure", "--wait", "--timeout", "2s", code=1)["conversion"]
        self.assertEqual((paused["state"], paused["convertedChunks"], paused["remainingBytes"]), ("paused", 0, 20 * MIB))
        self.assertIn("conversion: paused", self.cluster.dstnode("status").stdout)
        self.command("hold", "set")
        self.assertIn("on hold", self.report("erasure", "resume")["conversion"]["reason"])
        self.command("hold", "release")
        self.wait_for("the first chunk", lambda progress: progress["convertedChunks"])
        first, second = self.cluster.of("gateway")[0], self.add("gateway", "g2")
        self.destroy(first.name)
        self.wait_for("the takeover", lambda progress: progress.get("gateway") == second.name)
        self.assertLess(self.progress()["convertedChunks"], 20)
        self.assertEqual(list(self.finish("rate", "unlimited").values()), [["3+2"]] * 20)
        metrics = http_get(second.address, "/metrics")[1]
        self.assertIn(f'dst_conversion_converted_bytes{{node="g2"}} {20 * MIB}', metrics)
        self.reader = self.cluster.s3()
        self.read_all()

    def test_copies_from_an_outage_convert_without_a_scan(self):
        self.start()
        self.put("coded", MIB)
        self.finish()
        examined = self.progress()["examinedBytes"]
        node = self.cluster.of("storage")[0]
        node.terminate()
        self.put("copies", 2 * MIB)
        self.wait_for("conversion waits", lambda progress: "is not up" in progress.get("reason", ""))
        self.cluster.kill_all()
        self.cluster.start(WAIT_SECONDS)
        self.assertEqual(self.finish()["copies"], ["3+2"])
        self.assertEqual(self.progress()["examinedBytes"], examined + 2 * MIB)
        self.reader = self.cluster.s3()
        self.read_all()

    def test_copies_restore_redundancy_when_a_lost_node_has_no_replacement(self):
        self.start(REPAIR_DELAY="10s")
        self.put("tail", CHUNK + 5)
        self.put("customer-key", MIB, **CUSTOMER_KEY)
        self.destroy("s1")
        # Until then, conversion does not wait for the rebuild of the chunks that already have copies.
        wait_until("s1 is lost", lambda: "down, lost" in self.cluster.dstnode("status").stdout, WAIT_SECONDS, 0.5)
        self.assertEqual(self.finish("set", "off"), {"tail": ["off", "off"], "customer-key": ["off"]})
        self.destroy("s2", "s3")
        self.read_all()

    def test_bad_input_and_an_unreadable_object(self):
        self.start(ERASURE_CODING="off")
        for arguments, message in (
            (("set", "8+4", "--force"), "needs 12 disks, and the cluster has 5"),
            (("set", "5+5"), "must be one of"),
            (("set", "inherit"), "inherit for a bucket"),
            (("set", "3+2", "--bucket", "absent"), "NoSuchBucket"),
            (("set", "3+2", "--bucket", ""), "NoSuchBucket"),
            (("rate", "0"), "at least 64 KiB"),
        ):
            self.assertIn(message, self.command("erasure", *arguments, code=1).stderr)
        self.assertEqual(self.report("erasure")["profile"], "off")
        self.put("broken", MIB)
        self.put("good", MIB)
        self.wait_collected()
        self.corrupt("broken")
        self.assertEqual(self.report("erasure", "set", "auto")["profile"], "3+2")
        progress = self.report("erasure", "--wait", code=1)["conversion"]
        self.assertEqual([(entry["bucket"], entry["key"]) for entry in progress["skipped"]], [(BUCKET, "broken")])
        self.s3.delete_object(Bucket=BUCKET, Key="broken")
        self.assertEqual(self.finish("resume"), {"good": ["3+2"]})
