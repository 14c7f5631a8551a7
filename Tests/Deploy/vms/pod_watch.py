"""Records why the nodes' containers exit. A deleted pod's last status can be seen only in a watch."""

import http.client
import json
import threading

WATCH_SECONDS = 4 * 3600


class PodWatch(threading.Thread):
    """Runs until the API server stops."""

    def __init__(self, plane, namespace_path):
        super().__init__(daemon=True)
        query = f"watch=1&resourceVersion=0&timeoutSeconds={WATCH_SECONDS}"
        path = f"{namespace_path}/pods?{query}&labelSelector=app.kubernetes.io/component%3Dall"
        self.events = plane.open("GET", path, seconds=WATCH_SECONDS)
        self.by_container, self.error = {}, None
        self.start()

    def run(self):
        try:
            for line in self.events:
                self.record(json.loads(line)["object"])
        except (OSError, http.client.HTTPException) as error:
            self.error = error

    def record(self, pod):
        for status in pod["status"].get("containerStatuses", []):
            for state in status["lastState"], status["state"]:
                if (exited := state.get("terminated")) and "containerID" in exited:
                    self.by_container[exited["containerID"]] = pod["metadata"]["name"], exited["reason"]

    def exits(self):
        """(pod, reason) for each container that has exited, in order. Exit code 0 is `Completed`."""
        assert self.is_alive(), f"the watch of the pods has ended: {self.error}"
        return list(self.by_container.values())
