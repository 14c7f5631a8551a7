#if DST_MUTATIONS
    import ArgumentParser
    import Core
    import Logging

    /// One of the bugs that such a build knows, switched on for a node as the environment says: so
    /// that it can be seen whether tests with whole processes notice it. Other builds refuse the
    /// variable, as any that they do not know.
    enum BuiltInBug {
        /// - Throws: `ValidationError` where no bug has this name.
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
