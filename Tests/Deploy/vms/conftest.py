"""The tests on virtual machines reuse the fake clouds, the package builder and the Kubernetes tools."""

import sys
from pathlib import Path

DEPLOY = Path(__file__).resolve().parents[1]
sys.path += [str(DEPLOY / part) for part in ("cloud", "cloud/fakes", "packaging", "helm")]
sys.path += [str(DEPLOY.parents[1] / part) for part in ("cloud", "cloud/tests/dstnode")]
