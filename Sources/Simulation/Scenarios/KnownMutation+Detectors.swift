import Core

#if DST_MUTATIONS
    extension KnownMutation {
        /// What detects the mutation, for people; empty if nothing does.
        package static func detectors(of mutation: Mutation) -> [String] {
            var detectors = all.filter { $0.mutation == mutation }.map {
                "scenario \($0.scenario)" + ($0.isQuick ? " (quick)" : "")
            }
            if Crashes.raftLog.contains(mutation) { detectors.append("Raft log crash tests") }
            if Crashes.chunkStore.contains(mutation) { detectors.append("chunk store crash tests") }
            if let test = unitTests[mutation] { detectors.append("unit test '\(test)'") }
            return detectors
        }

        /// Mutations that simulation rarely or never detects, each with part of the name of a unit
        /// test that it must fail.
        package static let unitTests: [Mutation: String] = [
            .walNotConfirmed:
                "data that a failed sync left in memory is durable once it is rewritten",
            .onlyReplicasAsked: "a stray copy is read, and reported to the replica nodes",
            .corruptAsksFirstReplica:
                "the first replica node requests a valid copy from the others",
        ]
    }
#endif
