"""The undo history in the model of test_model.py: what a bucket was, and what an undo may make of it. No I/O.

An undo has a list of allowed outcomes for each key, in which None stands for a missing key. The list has one entry,
unless the model cannot know what the site has seen, or the operator has accepted an incomplete history.
"""

from collections import namedtuple

# `instant` is RFC 3339, `tick` is of the run's clock, and `bucket` is a copy.
Moment = namedtuple("Moment", "instant tick bucket")


def visible(bucket, key):
    current = bucket.current(key)
    return None if current is None or current.is_marker else current


def identities(bucket, prefix=""):
    """A version's time tells it from others with the id `null`."""
    return {version.time for version in bucket.versions.values() if version.key.startswith(prefix)}


class History:
    """Of one bucket at one site. There is a moment after each client operation, and the last one is the present."""

    def __init__(self):
        self.moments, self.purged = [], set()
        # A rewind must refuse the moments before the first index, and accept those from the second on.
        self.refused_before = self.complete_from = 0

    def remember(self, instant, tick, bucket):
        self.moments.append(Moment(instant, tick, bucket.contents()))
        self.purged -= identities(bucket)

    def restart(self):
        self.refused_before = self.complete_from = len(self.moments)

    def purge(self, prefix):
        present = self.moments[-1].bucket
        for index in range(1, len(self.moments)):
            before, after = self.moments[index - 1].bucket, self.moments[index].bucket
            removed = identities(before, prefix) - identities(after)
            self.purged |= removed - identities(present)
            if removed:
                self.refused_before = max(self.refused_before, index)
            if removed or before.receipts != after.receipts:
                self.complete_from = max(self.complete_from, index)

    def has_received(self, index):
        """Replicas arrive between moments, so the site may have had states that no moment has."""
        return self.moments[index].bucket.receipts != self.moments[-1].bucket.receipts

    def existed(self, index, key):
        """The last state of each version that the key has had since then, newest first."""
        states = {v.time: v for moment in self.moments[index:] for v in moment.bucket.history(key)}
        return sorted(states.values(), key=lambda version: (version.is_imported, -version.time))

    def unpurged(self, known, key):
        return [v for v in known if v.key == key and not v.is_marker and v.time not in self.purged]

    def rewound(self, index, key, known):
        """`known` has every state that a version has had in any store."""
        moment, present = self.moments[index], self.moments[-1].bucket
        wanted = visible(moment.bucket, key)
        if index < self.complete_from:
            return [None, *(version for version in self.unpurged(known, key) if version.time < moment.tick)]
        if not wanted:
            return [None]
        outcomes = [version for version in self.existed(index, key) if version.time == wanted.time]
        if self.has_received(index) and wanted.time not in identities(present):
            # A change of its tags may have arrived before its deletion.
            outcomes += [version for version in known if version.time == wanted.time]
        return outcomes

    def restored(self, index, key, known, is_versioned):
        """For a key that is missing now."""
        buckets = [moment.bucket for moment in self.moments[index:]]
        seen = [version for bucket in buckets if (version := visible(bucket, key))]
        first, is_complete = buckets[0].current(key), index >= self.complete_from
        if self.has_received(index):
            return self.unpurged(known, key) + ([] if is_complete and visible(buckets[0], key) else [None])
        if not is_complete:
            stayed_deleted = first and not seen and all(first.time in identities(bucket) for bucket in buckets)
            return [None] if stayed_deleted else [None, *self.unpurged(known, key)]
        if not seen or not is_versioned:
            return seen[-1:] or [None]
        existed, left = self.existed(index, key), identities(buckets[-1])
        objects = [version for version in existed if not version.is_marker]
        # A deletion by version id may have been a mistake, or a step towards deleting all versions.
        newest_left = next((n for n, version in enumerate(objects) if version.time in left), len(objects))
        outcomes = objects[:newest_left + 1] if buckets[-1].current(key) else objects[:1]
        may_stay_deleted = first and first.is_marker and any(version.time not in left for version in existed)
        return [*outcomes, None] if may_stay_deleted else outcomes
