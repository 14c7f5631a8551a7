import Core

/// One problem of `dstnode status`. Code decides on its kind, subject and values, not on its text.
package struct StatusProblem: Codable, Sendable, Equatable {
    /// The raw values are part of the admin API.
    package enum Kind: String, Sendable {
        // Of the coordinators.
        case noContact, coordinatorsMissing, coordinatorsSuperseded, quorumLost, noLeader
        case electionFails, rollback
        // Of the whole cluster.
        case underReplicated, copiesMissing, census, space, redundancy, hold
        case backup, restore, migration, target
        // Of a node, a disk or a machine.
        case nodeDown, machineDown, diskDown, roleDown, successorPending, starting
        case diskOutOfService, clock, nodeReport
        // Lines that continue the problem before them.
        case advice, startCoordinators, holdDetail
    }

    /// A ``Kind``, or one of a later release; `nil` from release 0.5.0.
    package var kind: String?
    /// The node, machine, disk (`MACHINE:/PATH`) or range; `nil` for the whole cluster.
    package var subject: String?
    package var values: [String: String]?
    /// One line for people. Clients of release 0.5.0 match the lines of ``ClusterReport/problems``
    /// and ``ClusterReport/Node/problems``.
    package var text: String
    /// `nil` if the text, or the lines after it, say what to do.
    package var remedy: String?
    /// The name of the node or machine that it concerns.
    package var node: String?

    package init(
        _ kind: Kind, _ text: String, subject: String? = nil, values: [String: String]? = nil,
        remedy: String? = nil, node: String? = nil
    ) {
        (self.kind, self.subject, self.values) = (kind.rawValue, subject, values)
        (self.text, self.remedy, self.node) = (text, remedy, node)
    }

    package var knownKind: Kind? { kind.flatMap(Kind.init) }

    /// The next step for the problem before it.
    package static func next(_ step: String, kind: Kind = .advice) -> Self {
        Self(kind, "next: " + step, values: ["step": step])
    }

    /// - Parameter text: Completes "if": a condition, and the step to take then.
    package static func conditional(_ text: String) -> Self { Self(.advice, "if " + text) }

    package static func diskOutOfService(_ text: String, machine: String, path: String) -> Self {
        Self(.diskOutOfService, text, subject: "\(machine):\(path)", node: machine)
    }

    /// A node's problem that has passed through release 0.5.0, which sends only the text.
    package init(untyped text: String, machine: String?) {
        if text == RepairDelay.startingProblem {
            self.init(.starting, text)
        } else if let machine, text.hasPrefix("disk \(machine):/") {
            let rest = text.trimmingPrefix("disk \(machine):")
            let end = rest.firstRange(of: " is out of service")?.lowerBound ?? rest.endIndex
            self = .diskOutOfService(text, machine: machine, path: String(rest[..<end]))
        } else {
            self.init(.nodeReport, text)
        }
    }

    /// The line of a node's problem, with `name` for the node.
    func text(naming name: String) -> String {
        switch knownKind {
        case .nodeDown: "\(name) is \(values?["state"] ?? "down")"
        case .successorPending: "\(name) has not taken over from its lost predecessor yet"
        default: "\(name): \(values?["message"] ?? text)"
        }
    }
}
