import Core
import NodeSettings

/// `NODE_TYPE`: one role, or all three in one process.
package enum NodeType: String, Sendable, CaseIterable {
    case all, coordinator, storage, gateway

    /// The image sets this variable. It applies to a node without a type, seeds or discovery.
    package static let defaultVariable: String = "DEFAULT_NODE_TYPE"

    /// The role whose HTTP settings apply.
    var role: NodeRole { NodeRole(rawValue: rawValue) ?? .gateway }

    init?(_ reader: inout SettingReader, environment: [String: String]) {
        if let type = reader.parse(.node.type, as: SettingFormat<Self>.choice()) {
            self = type
            return
        }
        guard reader.values[.node.type] == nil, !reader.namesPeers(),
            let type = environment[Self.defaultVariable].flatMap(Self.init(rawValue:))
        else {
            reader.reportMissing(
                .node.type, "is not set", "use all, coordinator, storage or gateway")
            return nil
        }
        reader.derive(.node.type, type.rawValue, from: .environment(Self.defaultVariable))
        self = type
    }
}

extension SettingReader {
    /// Whether any setting, valid or not, points to other nodes.
    mutating func namesPeers() -> Bool {
        text(.node.seedNodes) != nil || text(.node.discoveryDNSNames) != nil
            || text(.node.discoveryMethod)?.lowercased() != Setting.node.discoveryMethod.defaultText
    }
}
