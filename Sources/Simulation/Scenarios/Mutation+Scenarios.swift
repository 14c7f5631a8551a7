import Core

#if DST_MUTATIONS
    extension Mutation {
        /// The scenario that is known to detect it, or all scenarios if none is.
        package var scenarios: [String] {
            KnownMutation.all.first { $0.mutation == self }.map { [$0.scenario] }
                ?? Scenario.all.map(\.name)
        }
    }
#endif
