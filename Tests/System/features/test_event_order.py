"""A receiver that follows both sites of a failover sees each key's sequencer rise."""

from cluster import clock_ahead
from event_receivers import Webhook
from targets import add_target, subscribe, wait_drained
from test_two_sites import SitesCase


class Failover(SitesCase):
    def test_with_a_clock_that_is_ahead(self):
        node = self.east.nodes[0]
        node.terminate()
        node.environment.update(clock_ahead(self.east.directory, 120))
        self.east.start()
        self.link_both()
        hooks = [self.enterContext(Webhook()) for _ in self.sites]
        for site, hook in zip(self.sites, hooks, strict=True):
            subscribe(site.s3(), self.name, add_target(site, "hook", hook.type, hook.url)["arn"])
        sequencers = []
        for site, hook in [*zip(self.sites, hooks, strict=True)] * 2:
            for _ in range(3):
                version = self.put(site)["VersionId"]
                wait_drained(site, "notification")
                objects = [event["Records"][0]["s3"]["object"] for event in hook.events()]
                sequencers.append(next(one["sequencer"] for one in objects if one["versionId"] == version))
            wait_drained(site, "replication")
        self.assertEqual(sequencers, sorted(set(sequencers)))
