"""Real responses of every admin route match docs/reference/openapi.json."""

import base64
import os
import shutil
import tempfile

from cluster import Cluster, wait_until
from cluster_case import ClusterCase
from openapi import OPERATIONS, CheckedClient
from replication_case import configure, rule, versioned
from test_iam_import import zipped


class OpenAPI(ClusterCase):
    @classmethod
    def make_cluster(cls):
        backups = tempfile.TemporaryDirectory()
        cls.addClassCleanup(backups.cleanup)
        cluster = Cluster("openapi", 1, 2, 1, REPLICATION_FACTOR=1)
        cluster.of("gateway")[0].environment["BACKUP_TARGET"] = backups.name
        return cluster

    def test_every_operation(self):
        self.peer = Cluster("openapi-peer", 1, 1, 1, REPLICATION_FACTOR=1)
        self.addCleanup(self.peer.close)
        self.peer.start()
        for s3, bucket in ((self.cluster.s3(), "local"), (self.peer.s3(), "remote")):
            s3.put_object(Bucket=versioned(s3, bucket), Key="key", Body=bytes(100_000))
        call = CheckedClient(self.cluster)
        for part in (self.access, self.undo, self.backups, self.migration, self.targets, self.maintenance, self.nodes):
            part(call)
        self.assertEqual(set(OPERATIONS) - call.called, set())

    def access(self, call):
        call("users_create", {"name": "team", "email": "team@example.com"})
        call("limits_set", {"bytes": 1 << 30}, name="team")
        call("keys_create", {"label": "a", "expiresSeconds": 600})
        key = call("users_createKey", {"label": "b"}, name="team")["id"]
        call("keys_setExpiry", {"expiresSeconds": 600}, id=key)
        call("tokens_revoke", id=call("tokens_create", {"role": "storage", "expiresSeconds": 60, "label": ""})["id"])
        call("buckets_setQuota", {"objects": 100}, name="local")
        call("buckets_show", name="local")
        call("buckets_list", owner="dstorage")
        call("users_list", usage="true")
        call("policy_explain", {"action": "s3:GetObject", "resource": "local/key", "user": "team"})
        call("permissions_check", {"bucket": "local", "checks": [{"action": "s3:GetObject", "key": "key"}]})
        for name in ("keys_list", "tokens_list", "keys_reseal", "permissions_show"):
            call(name)
        for name in ("users_keyPolicy", "keys_clearExpiry", "keys_disable", "keys_enable", "keys_delete"):
            call(name, id=key)
        for name in ("limits_show", "users_disable", "users_enable", "users_delete"):
            call(name, name="team")
        for name in ("provision_plan", "provision_apply"):
            call(name, {"buckets": [{"name": "provisioned"}]})
        archive = zipped(users={"imported": {"secretKey": "a-long-secret", "status": "enabled"}})
        call("iamImport_run", {"archive": base64.b64encode(archive).decode(), "isDryRun": True})

    def undo(self, call):
        s3 = self.cluster.s3()
        s3.create_bucket(Bucket="undone")
        s3.put_object(Bucket="undone", Key="key", Body=b"x")
        s3.delete_object(Bucket="undone", Key="key")
        s3.delete_bucket(Bucket="undone")
        call("undo_buckets")
        call("undo_list", bucket="undone")
        self.assertEqual(call("undo_restore", {"time": "1h"}, bucket="undone")["restored"], 1)
        call("undo_rewind", {"time": "0s", "dryRun": True}, bucket="undone")
        call("undo_purge", {}, bucket="undone")
        call("undo_setWindow", {"window": "1h"}, bucket="undone")

    def backups(self, call):
        def is_idle():
            return all(backup["state"] != "running" for backup in call("backups_list")["backups"])

        wait_until("the scheduled backup", lambda: call("backups_list")["backups"] and is_idle())
        backup = call("backups_create", {"target": "/elsewhere", "pinSeconds": 60})["id"]
        call("backups_renew", id=backup)
        call("backups_chunks", b"", "InvalidRequest", id=backup)
        call("backups_finish", {"bytes": len(call("backups_stream", id=backup))}, id=backup)
        call("backups_delete", id=backup)
        call("backups_authenticate", {"keyID": "0", "digest": "", "tag": ""}, "BadDigest")
        call("backups_start", {"withData": True})
        wait_until("the backup", is_idle)
        call("backups_acceptTarget", error="InvalidRequest")
        target = self.cluster.of("gateway")[0].environment["BACKUP_TARGET"]
        shutil.rmtree(target)
        os.mkdir(target)
        call("backups_acceptTarget")
        wait_until("the backup to the accepted target", is_idle)
        call("backups_endSchedule")
        call("restore_cluster")
        for name in ("restore_bucket", "restore_chunks"):
            call(name, b"\xff", "InvalidRequest")

    def migration(self, call):
        def wait_for(state):
            wait_until(state, lambda: call("migration_show")["state"] == state)

        source = {"url": self.peer.endpoint, "accessKey": self.peer.access_key, "secretKey": self.peer.secret_key}
        call("migration_reclaim", {"isDryRun": True}, error="InvalidRequest")
        call("migration_showReclaim")
        call("migrationChecks_survey", source)
        page = call("migrationChecks_surveyBucket", {"source": source, "bucket": "remote"})
        call("migrationChecks_surveySpace", {"demand": page["demand"]})
        for end, state in (("migration_finish", "finished"), ("migration_cancel", "cancelled")):
            call("migration_start", source)
            wait_for("running")
            call("migrationChecks_verify", {})
            call("migrationChecks_verifyBucket", {"bucket": "remote"})
            for name in ("migration_pause", "cluster_status", "migration_resume", "migration_failures", end):
                call(name)
            wait_for(state)

    def targets(self, call):
        secrets = {"access-key": self.peer.access_key, "secret-key": self.peer.secret_key}
        for target in ("peer", "unused"):
            call("targets_add", {"type": "s3", "url": self.peer.endpoint, "secrets": secrets}, name=target)
        call("targets_update", {"bytesPerSecond": 1 << 20}, name="unused")
        for name in ("targets_show", "targets_test", "targets_pause", "targets_resume", "targets_remove"):
            call(name, name="unused")
        configure(self.cluster.s3(), "local", rule("peer", "remote"))
        call("targets_list")
        for kind in ("notifications", "replication"):
            for action in ("status", "failures", "retry", "clear"):
                call(f"{kind}_{action}All")
                call(f"{kind}_{action}", bucket="local")
        for name in ("replicas_resync", "replicas_confirm"):
            call(f"{name}All", target="peer")
            call(name, bucket="local")
        call("replicas_verify", {"target": "peer", "destination": "remote"}, bucket="local")

    def maintenance(self, call):
        call("settings_set", {"name": "REPAIR_DELAY", "value": "20m"})
        call("erasure_set", {"profile": "off", "bucket": "local"})
        call("erasure_setRate", {"rate": "1MiB"})
        call("fsck_deep", {})
        call("fsck_damaged", {})
        call("trace_stream", error="InvalidArgument", threshold="invalid")
        call("hold_set", {"reason": "a test"})
        call("hold_acceptRollback", error="InvalidRequest")
        call("salvage_poll", {"id": call("salvage_start", {"dryRun": True})["id"], "received": 0})
        for name in (
            "cluster_status", "hold_show", "hold_release", "fsck_start", "scrub_startAll", "traffic_show",
            "settings_show", "upgrade_show", "upgrade_finalize", "encryption_show", "encryption_adopt",
            "encryption_exportRing", "erasure_pause", "erasure_resume", "erasure_show", "scrub_showAll", "fsck_show",
        ):
            call(name)

    def nodes(self, call):
        node = self.cluster.of("storage")[0].name
        for name in ("scrub_start", "scrub_show", "cluster_drain", "cluster_undrain"):
            call(name, node=node)
        for value in ("", "false"):
            call("cluster_remove", error="InvalidRequest", node=node, force=value)
        call("cluster_remove", node=node, force="true")
        call("repair_show")
        call("cluster_status")
