#if DST_MUTATIONS
    import ArgumentParser
    import Core
    import Logging

    /// Validates and logs the mutation (a deliberate bug) that the environment enables for a node,
    /// to measure whether tests with real processes detect it. Builds without `DST_MUTATIONS`
    /// refuse the variable as unknown.
    enum EnabledMutation {
        /// - Throws: `ValidationError` if no mutation has this name.
        static func announce(_ environment: [String: String], _ logger: Logger) throws {
            guard let name = environment[Mutation.variable], !name.isEmpty else { return }
            guard Mutation(rawValue: name) != nil else {
                throw ValidationError("\(Mutation.variable): no mutation is called '\(name)'")
            }
            logger.critical(
                "a mutation (deliberate bug) is enabled: do not store real data",
                metadata: ["bug": "\(name)"])
        }
    }
#endif
