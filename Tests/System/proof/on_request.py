"""What every run of the tests has no time for: `scripts/test proof --full`."""

import os
import unittest

import pytest


def on_request(test):
    skip = unittest.skipUnless(os.environ.get("FULL_PROOF"), "on request: scripts/test proof --full")
    return pytest.mark.long(skip(test))
