"""What every run of the tests has no time for: `scripts/test proof --full`."""

import os
import unittest

on_request = unittest.skipUnless(
    os.environ.get("FULL_PROOF"), "on request: scripts/test proof --full"
)
