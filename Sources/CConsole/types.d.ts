// Types that several modules share. Only the type checker reads this file.

type Child = import('./Assets/lib/dom.js').Child;
type Route = import('./Assets/lib/router.js').Route;
type Tone = import('./Assets/lib/ui/layout.js').Tone;

/** The response of `GET /status`, as far as it is shown. */
interface Status {
  name: string;
  replicationFactor: number;
  health: { isHealthy: boolean; problems: { text: string; remedy?: string }[] };
  nodes: ClusterNode[];
  ranges: { name: string; leader?: string }[];
  usage?: { objects: number; bytes: number };
  space?: { usedBytes: number; freeBytes: number; usableBytes: number };
  failuresTolerated?: { coordinators?: number; storageNodes?: number };
  mayFail?: { chunks: FailureDomains; overall: FailureDomains };
  erasure?: {
    profile: string;
    bucketOverrides: Record<string, number>;
    fallbackProfiles: string[];
  };
  conversion?: {
    state: string;
    reason?: string;
    remainingBytes: number;
    convertedBytes: number;
    skippedObjects: number;
  };
  backup?: { ageSeconds?: number; lastGood?: { bytes: number }; problems: string[] };
  isStale?: boolean;
}

interface FailureDomains {
  disks: number;
  machines: number;
  zones: number;
}

interface ClusterNode {
  id: string;
  label: string;
  role: string;
  address: string;
  zone: string;
  machine?: string;
  disk?: string;
  version: string;
  state: string;
  membership: string;
  capacityBytes: number;
  freeBytes: number;
  partitions: number;
  problems: string[];
  isLowOnSpace?: boolean;
}
