"""Quotas, info, replication, metrics and refusals of MinIO's admin API, with its own clients."""

import base64
import hmac
import json
import re
import subprocess
import urllib.error
import urllib.request

from botocore.exceptions import ClientError
from minio import MinioAdmin
from minio.credentials import StaticProvider
from minio.error import MinioAdminException

import targets
from all_in_one import AllInOneCluster
from cluster import wait_until
from iam_case import allow, create_user
from operations_case import OperationsCase, with_key
from replication_case import configure, rule, versioned
from source_stores import MinIO

CLUSTER_METRICS = "/minio/v2/metrics/cluster"


def scrape(endpoint, path, token=None):
    request = urllib.request.Request(endpoint + path, headers={"Authorization": f"Bearer {token}"} if token else {})
    try:
        with urllib.request.urlopen(request, timeout=60) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def signed_token(key, algorithm="HS512", **claims):
    def encode(data):
        return base64.urlsafe_b64encode(data).rstrip(b"=")

    parts = {"alg": algorithm}, {"iss": "prometheus", "sub": key[0], **claims}
    text = b".".join(encode(json.dumps(part).encode()) for part in parts)
    return (text + b"." + encode(hmac.digest(key[1].encode(), text, "sha512"))).decode()


class Operations(OperationsCase):
    def sdk(self, key=None):
        address = self.cluster.of("gateway")[0].address
        return MinioAdmin(endpoint=address, credentials=StaticProvider(*key or self.root), secure=False)

    def test_quota(self):
        targets.run(self.cluster, "bucket", "quota", self.name, "--objects", 7)
        self.mc(f"quota set s/{self.name} --size 1KiB")
        self.assertEqual(self.mc_json(f"quota info s/{self.name}/")["quota"], 1024)
        with self.refused("QuotaExceeded"):
            self.put("large", bytes(2000))
        for status, body in (501, b'{"size":1,"rate":1}'), (400, b'{"size":-1}'), (400, b'{"sise":1}'):
            target = f"/minio/admin/v3/set-bucket-quota?bucket={self.name}"
            self.assertEqual(self.raw.request("PUT", target, body=body).status, status)
        self.mc(f"quota clear s/{self.name}")
        self.put("large", bytes(2000))
        self.sdk().bucket_quota_set(self.name, 5000)
        self.assertEqual(json.loads(self.sdk().bucket_quota_get(self.name))["size"], 5000)
        own = json.loads(self.raw.request("GET", f"/-/admin/v1/buckets/{self.name}").body)
        self.assertEqual(own["quota"], {"bytes": 5000, "objects": 7})
        self.assertIn("does not exist", self.mc("quota info s/missing", code=1))

    def test_info_and_usage(self):
        before = json.loads(self.sdk().info())
        self.mc(f"version enable s/{self.name}")
        for key in "a", "a", "b":
            self.put(key, bytes(100))
        self.s3.delete_object(Bucket=self.name, Key="b")
        info = self.mc_json("admin info s")["info"]
        added = [info[name]["count"] - before[name]["count"] for name in ("objects", "versions", "deletemarkers")]
        self.assertEqual((added, info["usage"]["size"] - before["usage"]["size"]), ([1, 3, 1], 300))
        self.assertEqual({one["endpoint"] for one in info["servers"]}, {node.address for node in self.cluster.nodes})
        wait_until("uptimes", lambda: all(one.get("uptime") for one in json.loads(self.sdk().info())["servers"]))
        self.assertIn("1 drive online, 0 drives offline, EC:0", self.mc("admin info s"))
        self.assertEqual(json.loads(self.sdk().get_data_usage_info())["bucketsUsageInfo"][self.name]["size"], 300)
        self.assertRegex(self.mc(f"stat s/{self.name}"), r"Total size: 300 B\s+Objects count: 1\s+Versions count: 3")
        self.assertIn("is ready", self.mc("ready s"))
        self.assertEqual(self.mc("ping --distributed --count 1 s").count("status=ok"), 4)

    def test_nodes_that_are_down(self):
        def states():
            return {one["endpoint"]: one["state"] for one in json.loads(self.sdk().info())["servers"]}

        self.addCleanup(self.cluster.wait_ready)
        storage, coordinator = self.cluster.node("s1"), self.cluster.node("c1")
        storage.kill()
        self.addCleanup(storage.start)
        wait_until("the node is offline", lambda: states()[storage.address] == "offline")
        self.assertIn("1 node offline, 0 drives online, 1 drive offline", self.mc("admin info s"))
        drives = json.loads(self.raw.request("GET", "/minio/admin/v3/storageinfo").body)["Disks"]
        self.assertEqual([drive["state"] for drive in drives], ["offline"])
        self.assertIn("minio_cluster_drive_offline_total 1\n", self.mc("admin prometheus metrics s"))
        coordinator.kill()
        self.addCleanup(coordinator.start)
        wait_until("the coordinator is offline", lambda: states()[coordinator.address] == "offline")
        info = self.mc_json("admin info s")["info"]
        self.assertEqual((info["mode"], "quorum" in info["usage"]["error"]), ("offline", True))

    def test_restricted_user(self):
        self.put("a")
        for name in "hidden", "inbox":
            self.bucket(name)
        statements = allow("s3:ListBucket", f"arn:aws:s3:::{self.name}"), allow("s3:PutObject", "arn:aws:s3:::inbox/*")
        user = create_user(self.iam, *statements)
        account = json.loads(self.sdk(user["Key"]).account_info())
        self.assertEqual((account["AccountName"], account["Policy"]["Statement"]), (user["UserName"], [*statements]))
        self.assertEqual(
            {one["name"]: (one["access"]["read"], one["access"]["write"], one.get("size")) for one in account["Buckets"]},
            {self.name: (True, False, 4), "inbox": (False, True, None)},
        )
        self.assertIn('"hidden"', self.sdk().account_info())
        for line in "admin info s", "quota info s/inbox", "quota clear s/inbox", "--json admin service restart s":
            self.assertIn("admin:", self.mc(line, user["Key"], code=1))
        with self.assertRaisesRegex(MinioAdminException, "AccessDenied"):
            self.sdk(user["Key"]).get_data_usage_info()
        operator = create_user(self.iam, attach=["operator", "readwrite"])["Key"]
        self.mc("quota clear s/inbox", operator)
        remote = with_key(self.cluster.endpoint, self.root)
        self.assertIn("administrator", self.mc(f"replicate add s/inbox --remote-bucket {remote}/hidden", operator, 1))

    def test_service_restart(self):
        for flags in "", "--wait", "--quiet --dry-run":
            self.mc(f"--json admin service restart {flags} s")
        self.assertEqual(self.sdk().service_restart(), "")
        self.cluster.node("g1").wait_for_log("service restart skipped")
        with self.assertRaisesRegex(MinioAdminException, "not supported"):
            self.sdk().service_stop()

    def test_other_routes_name_the_equivalent(self):
        for line, equivalent in {
            "admin service stop s": "SIGTERM",
            "admin service freeze s": "dstnode account disable",
            "admin config set s api requests_max=1": "dstnode config",
            "admin heal s": "dstnode repair",
            "admin decommission status s": "dstnode node",
            "admin kms key create s key": "dstnode encryption",
            "admin replicate info s": "mc replicate add",
            f"replicate resync status s/{self.name}": "dstnode replication resync",
            "ilm tier ls s": "no tiering",
            "idp openid ls s": "dstnode iam provider",
            "batch list s": "dstnode migrate",
        }.items():
            self.assertRegex(self.mc(line, code=1), "not supported by dstorage.*" + equivalent)

    def test_generated_scrape_configuration(self):
        self.put("a")
        user = create_user(self.iam, allow("admin:Prometheus"))
        for words, sample in {
            "": "minio_cluster_nodes_online_total 4\n",
            "node": "dst_s3_requests",
            "bucket": f'minio_bucket_usage_total_bytes{{bucket="{self.name}"}} 4\n',
            "--api-version v3": "minio_cluster_health_drives_online_count 1\n",
        }.items():
            job = self.mc_json(f"admin prometheus generate s {words}", user["Key"])
            self.assertIn(sample, scrape(self.cluster.endpoint, job["metricsPath"], job["bearerToken"])[1])
        self.iam.update_access_key(UserName=user["UserName"], AccessKeyId=user["Key"][0], Status="Inactive")
        for status, token in (
            (200, signed_token(self.root)),
            (401, None),
            (401, signed_token(self.root, exp=1)),
            (401, signed_token(self.root, iss="other")),
            (401, signed_token(self.root, "none")),
            (401, signed_token((self.root[0], "wrong"))),
            (403, signed_token(user["Key"])),
            (403, signed_token(create_user(self.iam, attach=["readwrite"])["Key"])),
        ):
            self.assertEqual(scrape(self.cluster.endpoint, CLUSTER_METRICS, token)[0], status, token)

    def test_public_object_at_a_metrics_path(self):
        self.name = self.bucket("minio")
        self.addCleanup(self.mc, "rb --force s/minio")
        self.put(CLUSTER_METRICS.removeprefix("/minio/"))
        self.mc("anonymous set download s/minio")
        self.assertEqual(scrape(self.cluster.endpoint, CLUSTER_METRICS), (200, "data"))
        self.assertIn("minio_cluster", scrape(self.cluster.endpoint, CLUSTER_METRICS, signed_token(self.root))[1])

    def test_metrics_settings(self):
        secret = "a-long-token-for-the-metrics"
        public, jwt = ({"MINIO_PROMETHEUS_AUTH_TYPE": kind} for kind in ("public", "jwt"))
        # Without a token, with a generated one, and with the secret.
        for settings, expected in (
            (public, [200, 200, 200]),
            (jwt, [401, 200, 401]),
            ({"METRICS_TOKEN": secret}, [401, 401, 200]),
            ({"METRICS_TOKEN": secret, **public}, [401, 401, 200]),
            ({"METRICS_TOKEN": secret, **jwt}, [401, 200, 200]),
        ):
            node = AllInOneCluster("scrape", **settings)
            self.addCleanup(node.close)
            node.start()
            tokens = None, signed_token((node.access_key, node.secret_key)), secret
            for path in "/metrics", CLUSTER_METRICS, "/minio/metrics/v3":
                self.assertEqual([scrape(node.endpoint, path, one)[0] for one in tokens], expected, (settings, path))
            node.kill_all()

    def target_list(self):
        return json.loads(self.raw.request("GET", "/-/admin/v1/targets").body)["targets"]

    def replicate_to(self, remote, url, key):
        bucket, store = f"s/{self.name}", with_key(url, key)
        destination = f"--remote-bucket {store}/{versioned(remote, 'copy')}"
        self.assertIn("versioning", self.mc(f"replicate add {bucket} {destination}", code=1))
        self.mc(f"version enable {bucket}")
        for flags in "--sync", "--path off", "--healthcheck-seconds 5":
            self.assertIn("not supported", self.mc(f"replicate add {bucket} {destination} {flags}", code=1))
        wrong = f"--remote-bucket {with_key(url, (key[0], 'wrong-secret'))}/copy"
        self.assertIn("cannot be used", self.mc(f"replicate add {bucket} {wrong}", code=1))
        self.assertEqual(self.target_list(), [])

        self.put("old")
        self.mc(f"replicate add {bucket} {destination} --id first --priority 1")
        self.assertIn("cannot be used", self.mc(f"replicate update {bucket} --id first {wrong}", code=1))
        self.put("new")
        targets.wait_drained(self.cluster, "replication", self.name)
        for name in "old", "new":
            self.assertEqual(remote.get_object(Bucket="copy", Key=name)["Body"].read(), b"data")
        self.assertIn(url.removeprefix("http://") + "/copy", self.mc(f"replicate ls {bucket}"))
        self.assertRegex(self.mc(f"replicate status {bucket}"), r"(?s)Replicated: +2 objects.* online")
        self.assertNotRegex(self.mc(f"--json replicate status {bucket}"), "|".join(map(re.escape, key)))

        self.mc(f"replicate update {bucket} --id first {destination} --bandwidth 1MiB")
        self.mc(f"replicate add {bucket}/folder {destination} --id second --priority 2")
        (target,) = self.target_list()
        self.assertEqual((target["bytesPerSecond"], target["options"]), (1 << 20, {"buckets": "copy"}))
        targets.run(self.cluster, "target", "pause", target["name"])
        self.put("waits")
        self.assertRegex(self.mc(f"replicate status {bucket}"), r"(?s)Queued: +. 1 objects, 4 B.* offline")

        self.mc(f"replicate add {bucket} --remote-bucket {store}/{versioned(remote, 'more')} --id third --priority 3")
        self.mc(f"replicate rm {bucket} --id third")
        self.assertEqual(len(self.target_list()), 1)
        self.mc(f"replicate rm {bucket} --all --force")
        targets.run(self.cluster, "target", "remove", target["name"])

    def test_replicate_within_the_cluster(self):
        copy = versioned(self.s3, "local-copy")
        self.mc(f"version enable s/{self.name}")
        self.mc(f"replicate add s/{self.name} --remote-bucket s/{copy}")
        self.put("a")
        wait_until("the replica", lambda: self.s3.list_objects_v2(Bucket=copy)["KeyCount"])
        self.assertIn(" online", self.mc(f"replicate status s/{self.name}"))
        self.mc(f"replicate rm s/{self.name} --all --force")
        targets.run(self.cluster, "target", "remove", self.target_list()[0]["name"])

    def test_minio_cannot_add_this_cluster_as_a_target(self):
        store = MinIO()
        self.addCleanup(store.close)
        source = versioned(store.start().client(), "source")
        remote = f"{with_key(self.cluster.endpoint, self.root)}/{versioned(self.s3, 'from-minio')}"
        process = self.mc_process(f"replicate add m/{source} --remote-bucket {remote}")
        process["env"]["MC_HOST_m"] = with_key(store.url, (store.access_key, store.secret_key))
        # MinIO reports any error of a target with 503, which mc retries for minutes.
        with subprocess.Popen(**process) as client:
            try:
                wait_until("a retry", lambda: self.cluster.node("g1").tail(1000).count("MinIO cannot replicate") > 1)
            finally:
                client.kill()
        self.assertRaisesRegex(ClientError, "NotFound", store.client().get_bucket_replication, Bucket=source)

    def test_replicate_to_minio(self):
        store = MinIO()
        self.addCleanup(store.close)
        self.replicate_to(store.start().client(), store.url, (store.access_key, store.secret_key))

    def test_replicate_to_dstorage(self):
        peer = AllInOneCluster("peer")
        self.addCleanup(peer.close)
        peer.start()
        key = peer.access_key, peer.secret_key
        self.replicate_to(peer.s3(), peer.endpoint, key)

        secrets = {"access-key": key[0], "secret-key": key[1]}
        targets.add_target(self.cluster, "shared", "s3", peer.endpoint, secrets=secrets)
        configure(self.s3, self.name, rule("shared", "copy"))
        self.assertIn(" online", self.mc(f"replicate status s/{self.name}"))
        peer.kill_all()
        self.assertIn(" offline", self.mc(f"replicate status s/{self.name}"))
        self.mc(f"replicate rm s/{self.name} --all --force")
        targets.run(self.cluster, "target", "remove", "shared")
