"""Random client operations among random operator steps, compared with a model after each step.

MODEL_SEED is the first seed of the `Many` classes, and MODEL_SEEDS their count.
"""

import collections
import os
import unittest

import pytest

from model_run import Run
from source_stores import MinIO, needs_sources

FIRST_SEED = int(os.environ.get("MODEL_SEED", "1"))
SEEDS = range(FIRST_SEED, FIRST_SEED + int(os.environ.get("MODEL_SEEDS", "200")))


def with_seeds(seeds):
    def add_tests(case):
        for seed in seeds:

            def test(self, seed=seed):
                self.check(seed)

            setattr(case, f"test_seed_{seed:03}", test)
        return case

    return add_tests


@needs_sources
class ModelCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # Its scanner would count objects that the model then deletes, and a migration would call those missing.
        cls.minio, cls.counts = MinIO(_MINIO_SCANNER="off"), collections.Counter()
        cls.addClassCleanup(cls.minio.close)
        cls.client = cls.minio.start().client()

    @classmethod
    def tearDownClass(cls):
        print("\nmodel coverage:", ", ".join(f"{name} {count}" for name, count in sorted(cls.counts.items())))

    def check(self, seed):
        run, has_passed = Run(seed, self.minio, self.client), False
        try:
            run.play()
            has_passed = True
        finally:
            run.close(keep=not has_passed)
            self.counts.update(run.counts)
            if not has_passed:
                repeat = f"MODEL_SEED={seed} MODEL_SEEDS=1 scripts/test integration test_model.Many"
                print(*(f"{n:3} {line}" for n, line in enumerate(run.log, 1)), f"seed {seed} failed; repeat it with: {repeat}", sep="\n")
        return run.counts


@with_seeds([48, 54])
class Few(ModelCase):
    """These seeds migrate, and undo across a failover, a conversion, a restore and a key rotation."""

    def check(self, seed):
        counts = super().check(seed)
        changed = counts["rewind_with_changes"] + counts["restore_with_changes"]
        self.assertGreater(changed, 0, "no undo has changed a key: choose another seed")


# Four classes, because pytest runs each class in one process.
@pytest.mark.long
@with_seeds(SEEDS[0::4])
class Many1(ModelCase):
    pass


@pytest.mark.long
@with_seeds(SEEDS[1::4])
class Many2(ModelCase):
    pass


@pytest.mark.long
@with_seeds(SEEDS[2::4])
class Many3(ModelCase):
    pass


@pytest.mark.long
@with_seeds(SEEDS[3::4])
class Many4(ModelCase):
    pass
