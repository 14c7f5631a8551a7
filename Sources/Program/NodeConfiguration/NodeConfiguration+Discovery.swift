import Core
import NodeSettings

/// Reads and checks the settings by which a node finds the coordinators.
extension NodeConfiguration {
    static func readDiscovery(_ reader: inout SettingReader) -> Discovery {
        let methods = readMethods(&reader)
        return Discovery(
            methods: methods.isEmpty ? [.static] : methods, dnsNames: readDNSNames(&reader),
            dnsServer: reader.value(.node.discoveryDNSServer),
            port: reader.value(.node.discoveryPort),
            azureClientID: reader.value(.node.discoveryAzureClientID))
    }

    private static func readMethods(_ reader: inout SettingReader) -> [DiscoveryMethod] {
        let known = DiscoveryMethod.allCases.map(\.rawValue)
        var methods: [DiscoveryMethod] = []
        for word in reader.words(.node.discoveryMethod) {
            if let method = DiscoveryMethod(rawValue: word.lowercased()) {
                if !methods.contains(method) { methods.append(method) }
                continue
            }
            let nearest = Suggestion.nearest(to: word.lowercased(), among: known)
            reader.refuse(
                .node.discoveryMethod,
                "'\(word)' is not a discovery method; known: \(known.joined(separator: ", "))",
                nearest.map { "did you mean \($0)?" } ?? "use one or more of them")
        }
        return methods
    }

    private static func readDNSNames(_ reader: inout SettingReader) -> [String] {
        let names = reader.words(.node.discoveryDNSNames)
        if names.count > dnsNamesMax {
            reader.refuse(
                .node.discoveryDNSNames, "has \(names.count) names", "use at most \(dnsNamesMax)")
        }
        for name in names where !isDNSName(name) {
            reader.refuse(
                .node.discoveryDNSNames, "'\(name)' is neither host:port nor an SRV name",
                "use host:port, or an SRV name such as _dst._tcp.example.com")
        }
        return names
    }

    /// Each name costs DNS queries in every discovery round.
    static let dnsNamesMax = 16

    private static func isDNSName(_ text: String) -> Bool {
        if text.first == "_" {
            // An SRV name has no port, and at least two labels.
            let plain = text.last == "." ? text.dropLast() : text[...]
            return plain.contains(".") && HostPort(plain, defaultPort: 1)?.host == String(plain)
        }
        // A trailing dot makes a name absolute, so that search domains do not apply.
        return HostPort(text.replacing(".:", with: ":", maxReplacements: 1)) != nil
    }

    /// The discovery settings alone, for commands that need no other setting.
    package struct DiscoveryPlan: Sendable {
        package var discovery: Discovery
        package var clusterName: String
        package var seeds: [HostPort]
    }

    package var discoveryPlan: DiscoveryPlan {
        DiscoveryPlan(discovery: discovery, clusterName: clusterName, seeds: seeds)
    }

    /// - Throws: ``ConfigurationProblems`` of these settings alone.
    package static func loadDiscovery(
        _ sources: ConfigurationSources
    ) throws -> DiscoveryPlan {
        var reader = SettingReader(sources)
        let plan = DiscoveryPlan(
            discovery: readDiscovery(&reader),
            clusterName: reader.validValue(.node.clusterName) ?? "",
            seeds: reader.addresses(.node.seedNodes))
        check(plan, &reader)
        guard reader.problems.isEmpty else {
            throw ConfigurationProblems(problems: reader.problems, warnings: reader.warnings)
        }
        return plan
    }

    func checkDiscovery(_ role: NodeRole, _ reader: inout SettingReader) {
        checkSeeds(role, &reader)
        Self.check(discoveryPlan, &reader)
    }

    private static func check(_ plan: DiscoveryPlan, _ reader: inout SettingReader) {
        let discovery = plan.discovery
        let clusterName = plan.clusterName
        let methods = discovery.methods
        if methods.contains(.dns) {
            reader.reportMissing(
                .node.discoveryDNSNames, "is not set, but DISCOVERY_METHOD includes dns",
                "use the coordinators' host:port, or an SRV name such as _dst._tcp.example.com")
        } else if !discovery.dnsNames.isEmpty {
            reader.warn(
                .node.discoveryDNSNames, "is not used", "add dns to DISCOVERY_METHOD or remove it")
        }
        if methods.contains(where: \.isCloud), !isTagValue(clusterName) {
            reader.refuse(
                .node.clusterName,
                "'\(clusterName)' can't be the value of a tag or label in every cloud",
                "use 1 to 32 lower-case letters, digits and hyphens, a letter or digit at both "
                    + "ends")
        }
    }

    /// `^[a-z0-9]([-a-z0-9]{0,30}[a-z0-9])?$`: legal as a label at Google, and no pattern for EC2.
    static func isTagValue(_ text: String) -> Bool {
        func isPlain(_ byte: UInt8) -> Bool {
            (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte)
                || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
        }
        guard (1...32).contains(text.utf8.count), let first = text.utf8.first,
            let last = text.utf8.last
        else { return false }
        return isPlain(first) && isPlain(last)
            && text.utf8.allSatisfy { isPlain($0) || $0 == UInt8(ascii: "-") }
    }

    private func checkSeeds(_ role: NodeRole, _ reader: inout SettingReader) {
        guard discovery.methods.contains(.static) else {
            if !seeds.isEmpty {
                reader.warn(
                    .node.seedNodes, "is not used", "add static to DISCOVERY_METHOD or remove it")
            }
            return
        }
        let isAlone = role == .coordinator && bootstrapExpect == 1
        let isOnly = discovery.methods == [.static]
        if seeds.isEmpty, !isAlone {
            reader.reportMissing(
                .node.seedNodes, "is not set, so the coordinators can't be found",
                "list their host:port, separated by commas")
        } else if isOnly, role == .coordinator, formation != .never,
            seeds.count + 1 < bootstrapExpect
        {
            reader.refuse(
                .node.seedNodes,
                "lists \(seeds.count), but BOOTSTRAP_EXPECT needs \(bootstrapExpect) coordinators",
                "list all \(bootstrapExpect); this node may be one of them")
        }
    }
}
