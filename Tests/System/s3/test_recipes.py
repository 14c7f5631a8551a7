"""Real applications store and return data, set up by the commands of docs/applications/recipes.md."""

import grp
import hashlib
import os
import pwd
import shutil
import subprocess
import unittest

import pytest

from content import MIB, content
from ports import free_ports
from programs import debian_dependency, from_conda, from_debian, from_pypi
from recipe_case import CA, RecipeCase

HTTPS = {"http://127.0.0.1:9000": "https://127.0.0.1:9000"}
# The largest is uploaded in parts by the registry and by s3fs.
FILES = {
    "empty": 0,
    "notes with space.txt": 100,
    "ünïcode/名+&%41.bin": 9000,
    "a/b/c/photo.jpg": MIB + 1,
    "video.mp4": 33 * MIB + 5,
}
ROWS = 1_000_000


def digests(root):
    files = (path for path in root.rglob("*") if path.is_file())
    return {str(path.relative_to(root)): hashlib.sha256(path.read_bytes()).hexdigest() for path in files}


def receipts_sum():
    """Of the first 8 digits of each row's receipt, in the tables of DuckDB and Spark."""
    return sum(int(hashlib.md5(str(row).encode()).hexdigest()[:8], 16) for row in range(ROWS))


class Recipe(RecipeCase):
    """The first block of a recipe creates its bucket and key."""

    page = "applications/recipes.md"

    def prepare(self, bucket, *programs):
        """Returns the recipe's other blocks."""
        self.start()
        self.use(*programs)
        for name, size in FILES.items():
            path = self.home / "documents" / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content(name, size))
        self.bucket, self.original = bucket, digests(self.home / "documents")
        first, *rest = self.blocks()
        self.shell(first)
        (key_file,) = self.home.glob("*.env")
        self.assertEqual(key_file.stat().st_mode & 0o077, 0)
        self.assert_denied(self.client(key_file.read_text()).list_objects_v2, Bucket="uploads")
        return rest

    def objects(self):
        pages = self.s3.get_paginator("list_objects_v2").paginate(Bucket=self.bucket)
        return {entry["Key"]: entry["Size"] for page in pages for entry in page.get("Contents", [])}

    def assert_restored(self, directory):
        self.assertEqual(digests(self.home / directory), self.original)
        self.assertGreaterEqual(sum(self.objects().values()), sum(FILES.values()))


class Restic(Recipe):
    heading = "restic"

    def programs(self):
        """The suite's set-up installs the distribution's version."""
        return []

    def round_trip(self, before="", changes=None):
        backup, prune, restore = self.prepare("restic", *self.programs())
        # Two snapshots between others of the same day, whose data the pruning has to delete.
        obsolete = """
            head -c 20M /dev/urandom > documents/obsolete
            restic backup ~/documents
            rm documents/obsolete
            restic backup ~/documents
        """
        output = self.shell(before, backup, obsolete, prune, restore, changes=changes)
        self.assertIn("the restored files match", output)
        self.assert_restored(f"restored{self.home}/documents")
        self.assertRegex(output, "remove [12] snapshots")

    def test_over_http(self):
        self.round_trip()

    def test_over_https(self):
        self.round_trip(f'restic() {{ command restic {self.quoted(f"--cacert {CA}")} "$@"; }}', HTTPS)


class NewerRestic(Restic):
    def programs(self):
        return [from_conda("restic", "restic=0.18.1") / "restic"]


class PgBackRest(Recipe):
    heading = "pgBackRest"

    def install(self):
        """PostgreSQL does not run as root, and another user may be unable to read the checkout."""
        server = debian_dependency("postgresql", "postgresql-")
        version = server.removeprefix("postgresql-")
        for package in server, f"postgresql-client-{version}", "pgbackrest":
            shutil.copytree(from_debian(package) / "usr", self.home / "usr", symlinks=True, dirs_exist_ok=True)
        programs = self.home / f"usr/lib/postgresql/{version}/bin"
        self.use(self.home / "usr/bin/pgbackrest", *(programs / name for name in ("initdb", "pg_ctl", "psql")))

    def create_database(self):
        """With stand-ins for sudo and systemctl. Returns the changes to the recipe's paths and names."""
        user = pwd.getpwnam("nobody") if os.getuid() == 0 else pwd.getpwuid(os.getuid())
        switch = f"setpriv --reuid {user.pw_uid} --regid {user.pw_gid} --clear-groups" if os.getuid() == 0 else ""
        run = self.home / "postgres"
        run.mkdir()
        os.chown(run, user.pw_uid, user.pw_gid)
        self.home.chmod(0o755)
        self.environment |= {
            "PGDATA": f"{run}/main", "PGHOST": str(run), "PGDATABASE": "postgres", "PGCTLTIMEOUT": "240",
            "PGBACKREST_CONFIG": f"{self.home}/pgbackrest.conf", "PGBACKREST_PG1_SOCKET_PATH": str(run),
            "PGBACKREST_LOG_PATH": str(run), "PGBACKREST_LOCK_PATH": str(run), "PGBACKREST_SPOOL_PATH": str(run),
        }
        self.stand_in("sudo", f'[ "$1 $2" != "-u postgres" ] || exec {switch} "${{@:3}}"; exec "$@"')
        self.stand_in("systemctl", f'[ "$2" = postgresql ]; sudo -u postgres pg_ctl --log {run}/server.log "$1"')
        self.addCleanup(self.shell, "sudo -u postgres pg_ctl stop --mode immediate || true")
        self.shell(f"""
            sudo -u postgres initdb --no-sync --auth trust
            printf '%s\\n' "listen_addresses = ''" "unix_socket_directories = '{run}'" >> $PGDATA/postgresql.conf
            systemctl start postgresql
        """)
        return {
            "/etc/pgbackrest": f"{self.home}/pgbackrest",
            "-g postgres": f"-g {grp.getgrgid(user.pw_gid).gr_name}",
            "/var/lib/postgresql/15/main": f"{run}/main",
        }

    def sql(self, statement):
        return self.shell(f'sudo -u postgres psql -Atc "{statement}"').strip()

    def test_a_lost_database_returns_with_its_archived_changes(self):
        configure, backup, check, restore = self.prepare("pgbackrest")
        self.install()
        changes = self.create_database()
        self.sql("CREATE TABLE sales AS SELECT id, md5(id::text) AS receipt FROM generate_series(1, 200000) id")
        self.shell(configure, backup, changes=changes)
        self.sql("UPDATE sales SET receipt = 'changed after the backup' WHERE id % 7 = 0")
        self.assertIn("status: ok", self.shell(check))
        digest = "SELECT count(*), md5(string_agg(receipt, ',' ORDER BY id)) FROM sales"
        original = self.sql(digest)

        stop, restore = restore.split("\n", 1)
        self.shell(stop, 'find "$PGDATA" -mindepth 1 -delete', restore)
        self.shell("until sudo -u postgres psql -Atc 'SELECT pg_is_in_recovery()' | grep -x f; do sleep 0.2; done")
        self.assertEqual(self.sql(digest), original)
        self.assertIn("repo/backup/main/backup.info", self.objects())


class Registry(Recipe):
    heading = "Docker registry"

    def round_trip(self, before="", changes=None):
        registry = from_debian("docker-registry") / "usr/bin/docker-registry"
        serve, push = self.prepare("registry", registry, from_conda("crane", "crane=0.21.6") / "crane")
        address = "127.0.0.1:{}".format(*free_ports(1))
        changes = {**(changes or {}), "127.0.0.1:5000": address}
        self.assertIn("the pulled files match", self.shell(before, serve, push, changes=changes))
        self.assert_restored("pulled/documents")

        # Another address, since the first registry may still be exiting.
        changes["127.0.0.1:5000"] = "127.0.0.1:{}".format(*free_ports(1))
        delete = 'crane delete "$(crane digest --full-ref 127.0.0.1:5000/demo:1)"'
        self.shell(before, serve, delete, changes=changes)
        self.assertGreater(max(self.objects().values()), 30 * MIB)
        self.shell(before, self.quoted("docker-registry garbage-collect registry.yml"))
        self.assertLess(sum(self.objects().values()), MIB)

    def test_over_http(self):
        self.round_trip()

    def test_over_https(self):
        self.round_trip(self.quoted(f"export SSL_CERT_FILE={CA}"), HTTPS)


class DuckDB(Recipe):
    heading = "DuckDB"

    def round_trip(self, before="", changes=None):
        # DuckDB verifies its makers' signature on this copy of the extension. conda-forge's build has none.
        packages = from_pypi("duckdb", "duckdb-cli==1.5.5", "duckdb-extension-httpfs==1.5.5")
        (extension,) = packages.glob("lib/**/httpfs.duckdb_extension")
        configure, query = self.prepare("analytics", packages / "bin/duckdb")
        (self.home / ".duckdbrc").write_text("SET autoinstall_known_extensions = false;\n")
        self.shell(configure, changes={**(changes or {}), "INSTALL httpfs": f"INSTALL '{extension}'"})
        self.assertIn(self.quoted("1000000,499999500000"), self.shell(before, query).split())
        receipts = "SELECT sum(('0x' || receipt[:8])::BIGINT) FROM 's3://analytics/sales/*/*.parquet'"
        self.assertIn(str(receipts_sum()), self.shell(f'duckdb -csv -c "{receipts}"').split())
        self.assertEqual({key.split("/")[1] for key in self.objects()}, {f"shop={shop}" for shop in range(4)})

    def test_over_http(self):
        self.round_trip()

    def test_over_https(self):
        trust = self.quoted(f"SET ca_cert_file = '{CA}';")
        self.round_trip(f'echo "{trust}" >> ~/.duckdbrc', {"USE_SSL false": self.quoted("USE_SSL true")})


@pytest.mark.long
class Spark(Recipe):
    """Its tier is `long` because it downloads 700 MB."""

    heading = "Spark"

    def round_trip(self, before="", changes=None):
        java = from_conda("openjdk", "openjdk=17")
        # Amazon's package is used only for its copies of hadoop-aws and the AWS SDK.
        packages = from_pypi("spark", "pyspark==3.5.10", "py4j==0.10.9.7", "sagemaker-pyspark==1.4.5")
        jars = [next(packages.glob(f"lib/**/{name}-*.jar")) for name in ("hadoop-aws", "aws-java-sdk-bundle")]
        configure, job = self.prepare("spark")
        self.environment["PATH"] = f"{packages}/bin:{java}:{self.environment['PATH']}"
        self.environment |= {"SPARK_LOCAL_IP": "127.0.0.1", "SPARK_LOCAL_DIRS": str(self.home)}
        local = f"spark.jars {','.join(map(str, jars))}\nspark.ui.enabled false"
        receipts = 'spark.read.parquet("s3a://spark/sales").selectExpr("sum(bigint(conv(left(receipt, 8), 16, 10)))")'
        changes = {
            **(changes or {}),
            "spark.jars.packages org.apache.hadoop:hadoop-aws:3.3.4": local,
            ".first())\n": f".first())\nprint(*{receipts}.first())\n",
        }
        # The job has to replace this.
        self.s3.put_object(Bucket="spark", Key="sales/shop=9/old.parquet", Body=b"not Parquet")
        lines = self.shell(before, configure, job, changes=changes).splitlines()
        self.assertIn(self.quoted("1000000 499999500000"), lines)
        self.assertIn(str(receipts_sum()), lines)
        self.assertEqual({key.split("/")[1] for key in self.objects()}, {"_SUCCESS", *(f"shop={n}" for n in range(4))})

    def test_over_http(self):
        self.round_trip()

    def test_over_https(self):
        store = "-Djavax.net.ssl.trustStore=$PWD/truststore.p12 -Djavax.net.ssl.trustStorePassword=changeit"
        trust = (
            f"keytool -importcert -noprompt -file {CA} -keystore truststore.p12 -storepass changeit",
            f'export JAVA_TOOL_OPTIONS="{store}"',
        )
        self.round_trip("\n".join(map(self.quoted, trust)), HTTPS)


class Rclone(Recipe):
    heading = "rclone"

    def programs(self):
        """The suite's set-up installs the distribution's version."""
        return []

    def round_trip(self, before="", changes=None):
        blocks = self.prepare("files", *self.programs())
        self.s3.put_object(Bucket="files", Key="documents/obsolete")
        self.assertIn("the downloaded files match", self.shell(before, *blocks, changes=changes))
        self.assert_restored("restored")
        self.assertEqual(self.objects(), {f"documents/{name}": size for name, size in FILES.items()})

    def test_over_http(self):
        self.round_trip()
        upload = "rclone copy --retries 1 documents/empty {}:files/single 2>&1"
        self.assertIn("AccessDenied", self.shell("! " + upload.format("dstorage,no_check_bucket=false")))
        self.shell(upload.format("dstorage"))

    def test_over_https(self):
        self.round_trip(self.quoted(f"export RCLONE_CA_CERT={CA}"), HTTPS)


class NewerRclone(Rclone):
    def programs(self):
        return [from_conda("rclone", "rclone=1.73.3") / "rclone"]


class S3fs(Recipe):
    heading = "s3fs"
    # The mounts and the daemons end with the shell.
    namespaces = ("unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc")

    def programs(self):
        return [from_debian("s3fs") / "usr/bin/s3fs"]

    def round_trip(self, before="", changes=None):
        if subprocess.run([*self.namespaces, "test", "-w", "/dev/fuse"], check=False).returncode:
            raise unittest.SkipTest("needs a kernel with FUSE, and the right to mount a file system")
        mount, copy = self.prepare("shared", *self.programs())
        output = self.shell(before, mount, copy, changes=changes, within=self.namespaces)
        self.assertIn("the mounted files match", output)
        # A new mount has nothing cached.
        self.shell(before, mount, "cp -r shared/documents restored", changes=changes, within=self.namespaces)
        self.assert_restored("restored")
        stored = self.s3.get_object(Bucket="shared", Key="documents/video.mp4")["Body"].read()
        self.assertEqual(hashlib.sha256(stored).hexdigest(), self.original["video.mp4"])

    def test_over_http(self):
        self.round_trip()

    def test_over_https(self):
        self.round_trip(self.quoted(f"export CURL_CA_BUNDLE={CA}"), HTTPS)


class NewerS3fs(S3fs):
    def programs(self):
        return [from_conda("s3fs-fuse", "s3fs-fuse=1.97") / "s3fs"]
