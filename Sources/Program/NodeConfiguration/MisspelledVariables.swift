import Core
import NodeSettings

/// Finds variables that are nearly a setting. Settings have no prefix and share the environment
/// with other software, so a match only warns, and it is strict: `NODE_IP` is not `NODE_ID`.
enum MisspelledVariables {
    /// Names that other software uses for the same thing.
    private static let synonyms: [String: Setting] = [
        "DATADIR": .node.dataPath, "DATADIRECTORY": .node.dataPath, "CAPACITY": .node.capacity,
        "SEEDS": .node.seedNodes, "REPLICATION": .node.replicationFactor, "NODEROLE": .node.type,
        "LISTENADDR": .node.listenAddress, "ADVERTISEADDR": .node.advertiseAddress,
        "DISCOVERY": .node.discoveryMethod, "ROOTSECRETACCESSKEY": .keys.rootSecretKey,
    ]
    private static let prefixes = ["", "DSTORAGE", "DSTNODE", "EXPORT"]
    private static let nameBytesMax = 64

    static func warnings(in environment: [String: String]) -> [ConfigurationProblem] {
        let names = Setting.variableNames
        let candidates = names.map { (name: $0, essence: Array(normalizedName(of: $0).utf8)) }
        return environment.keys.sorted().compactMap { name in
            guard !names.contains(name), name.utf8.count <= nameBytesMax else { return nil }
            let written = normalizedName(of: name)
            let synonym = synonyms[written].flatMap { environment[$0.name] == nil ? $0.name : nil }
            guard let meant = nearest(to: Array(written.utf8), among: candidates) ?? synonym
            else { return nil }
            return ConfigurationProblem(
                place: "environment \(name)", name: "", text: "is not a setting and is ignored",
                advice: "did you mean \(meant)?")
        }
    }

    /// Upper case, without separators.
    private static func normalizedName(of name: String) -> String {
        name.uppercased().filter { $0.isLetter || $0.isNumber }
    }

    private static func nearest(
        to written: [UInt8], among candidates: [(name: String, essence: [UInt8])]
    ) -> String? {
        let unprefixed = prefixes.filter { written.starts(with: $0.utf8) }
            .map { Array(written.dropFirst($0.utf8.count)) }
        let matches = candidates.compactMap { name, meant -> (name: String, edits: Int)? in
            if unprefixed.contains(meant) { return (name, 0) }
            return edits(from: written, to: meant).map { (name, $0) }
        }
        return matches.min { $0.edits < $1.edits }?.name
    }

    /// - Returns: The edit distance; `nil` where it is too large for a typing error.
    private static func edits(from written: [UInt8], to meant: [UInt8]) -> Int? {
        // Another first letter makes another word: CODE_TYPE, GLOG_LEVEL.
        guard abs(written.count - meant.count) <= 2, let first = written.first,
            meant.prefix(2).contains(first)
        else { return nil }
        let edits = Suggestion.distance(written, meant)
        if meant.count >= 8 { return edits <= (meant.count >= 12 ? 2 : 1) ? edits : nil }
        // A short name has many innocent neighbours: count swapped, doubled and dropped letters.
        let isSwap = written.sorted() == meant.sorted()
        let isDoubledOrDropped =
            written.count != meant.count && first == meant[0] && written.allSatisfy(meant.contains)
        return edits == 1 && (isSwap || isDoubledOrDropped) ? edits : nil
    }
}
