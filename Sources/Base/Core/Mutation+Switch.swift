#if DST_MUTATIONS
    import Foundation
    import Synchronization
#endif

#if DST_MUTATIONS
    extension Mutation {
        /// Of the environment: names a bug that is on from the start, in a node as in tests.
        package static let variable = "DST_BUG"

        private static let all = allCases
        /// Place in `all`; -1 for none.
        private static let active = Atomic<Int>(
            ProcessInfo.processInfo.environment[variable].flatMap(Mutation.init)
                .flatMap(all.firstIndex) ?? -1)
        private static let passes = Atomic<Int>(0)

        package static func isOnForTest(_ mutation: Mutation) -> Bool {
            let number = active.load(ordering: .relaxed)
            guard number >= 0, all[number] == mutation else { return false }
            passes.add(1, ordering: .relaxed)
            return true
        }

        /// How often this process has come by the place of a bug that was on.
        package static var passCount: Int { passes.load(ordering: .relaxed) }

        /// Switches one on for the whole process and all others off; `nil`: all off.
        package static func activate(_ mutation: Mutation?) {
            let number = mutation.flatMap { all.firstIndex(of: $0) }
            active.store(number ?? -1, ordering: .relaxed)
        }
    }
#else
    extension Mutation {
        @inlinable
        package static func isOnForTest(_ mutation: Mutation) -> Bool { false }
    }
#endif
