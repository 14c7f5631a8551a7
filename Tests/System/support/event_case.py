"""What the tests of event targets share."""

import itertools
from contextlib import ExitStack
from urllib.parse import unquote_plus

from cluster import wait_until
from cluster_case import ClusterCase
from targets import add_target, delivery_status

NUMBERS = itertools.count(1)


def key_of(event):
    return unquote_plus(event["Records"][0]["s3"]["object"]["key"])


class EventCase(ClusterCase):
    def setUp(self):
        self._stack = ExitStack()
        self.addCleanup(self._stack.close)

    def started(self, receiver):
        return self._stack.enter_context(receiver)

    def add(self, receiver, *flags, url=None, secrets=None, options=None):
        """Returns the JSON of `target add`, with the target's `name`."""
        name, options = f"{receiver.type}-{next(NUMBERS)}", {**receiver.options, **(options or {})}
        added = add_target(
            self.cluster, name, receiver.type, url or receiver.url, *flags, options=options, secrets=secrets
        )
        return {**added, "name": name}

    def subscribed(self, *targets):
        """A new bucket whose creations and removals go to the targets."""
        bucket = self.bucket(f"bucket-{next(NUMBERS)}")
        events = ["s3:ObjectCreated:*", "s3:ObjectRemoved:*"]
        queues = [{"QueueArn": target["arn"], "Events": events} for target in targets]
        self.cluster.s3().put_bucket_notification_configuration(
            Bucket=bucket, NotificationConfiguration={"QueueConfigurations": queues},
            SkipDestinationValidation=True,
        )
        return bucket

    def put(self, bucket, *keys):
        client = self.cluster.s3()
        for key in keys:
            client.put_object(Bucket=bucket, Key=key, Body=b"x")

    def wait_failing(self, target, reason):
        def check():
            status = delivery_status(self.cluster, "notification", target=target["name"])
            self.assertRegex(str(status["targets"]), reason)
            return status["total"]

        return wait_until(f"{target['name']} fails", check, pause=0.25)
