import Core
import Foundation
import NodeSettings

/// `NODE_TYPE=all`: its defaults, its stored secrets, and the settings of each of its roles.
extension NodeConfiguration {

    /// An `all` node without seeds or discovery. Only it forms a cluster alone and generates
    /// secrets.
    package var isStandalone: Bool { isAllInOne && bootstrapExpect == 1 && !hasPeers }

    private var hasPeers: Bool {
        !seeds.isEmpty || discovery.methods != [.static] || !discovery.dnsNames.isEmpty
    }

    /// The settings of one role of an `all` node.
    package func configuration(of role: NodeRole) -> NodeConfiguration {
        precondition(isAllInOne)
        var own = self
        own.role = role
        own.nodeName = "\(NodeName.shortened(nodeName))-\(role.rawValue)"
        own.dataPath = AllInOneLayout(path: dataPath).path(of: role)
        if role != .gateway {
            own.http.certificate = nil
            own.problems = []
        }
        return own
    }

    func name(atMost length: Int) -> String { NodeName.shortened(nodeName, atMost: length) }

    mutating func completeAllInOne(_ reader: inout SettingReader) {
        locateDrives(&reader)
        locateCatalogue(&reader)
        let layout = AllInOneLayout(path: dataPath)
        if reader.namesPeers() {
            completeServers(&reader)
            completeClustered(&reader)
        } else {
            completeStandalone(&reader, isBlank: !layout.holdsData)
        }
        clusterSecrets = secret(.node.clusterSecret, given: clusterSecrets, layout, &reader)
        encryptionKeys = secret(.keys.encryptionKey, given: encryptionKeys, layout, &reader)
        addStaticKeys(&reader)
        chooseErasureCoding(&reader)
        checkEmptyCertificateDirectory(&reader)
        if settings[.node.lifecycle] != .none {
            reader.refuse(
                .node.lifecycle, "is not supported with NODE_TYPE=all",
                "remove it, or run one role per machine in instance groups")
        }
    }

    /// Refuses the directory of an `all` node for a single role.
    func checkDirectoryLayout(_ reader: inout SettingReader) {
        let layout = AllInOneLayout(path: dataPath)
        guard !isAllInOne, !disks.isSet, !dataPath.isEmpty, layout.exists,
            !FileManager.default.fileExists(atPath: dataPath + "/node.json")
        else { return }
        reader.refuse(
            .node.dataPath, "'\(dataPath)' belongs to a node with NODE_TYPE=all",
            "set that type, or use \(layout.path(of: role)) to run only this role")
    }

    private mutating func completeStandalone(_ reader: inout SettingReader, isBlank: Bool) {
        let origin = Origin.derived("a single node")
        if reader.values[.node.bootstrapExpect]?.origin == .standard {
            settings[.node.bootstrapExpect] = 1
            reader.derive(.node.bootstrapExpect, "1", from: origin)
        }
        if reader.values[.node.replicationFactor]?.origin == .standard {
            settings[.node.replicationFactor] = min(3, max(1, disks.paths.count))
            reader.derive(.node.replicationFactor, "\(replicationFactor)", from: origin)
        } else if !disks.paths.isEmpty, replicationFactor > disks.paths.count, isBlank {
            reader.refuse(
                .node.replicationFactor,
                "\(replicationFactor) copies need \(replicationFactor) disks, and DATA_PATHS has "
                    + "\(disks.paths.count)", "lower it, add disks, or set SEED_NODES")
        } else if !disks.isSet, replicationFactor > 1, isBlank {
            reader.refuse(
                .node.replicationFactor,
                "\(replicationFactor) copies need \(replicationFactor) nodes, and this node is alone",
                "remove it and raise it once more nodes have joined, or set SEED_NODES")
        }
        if formation == .never, isBlank {
            reader.refuse(
                .node.formCluster, "is never, but \(dataPath) holds no cluster",
                "mount the node's volume, or set SEED_NODES to join a cluster")
        }
    }

    private mutating func completeClustered(_ reader: inout SettingReader) {
        if reader.values[.node.bootstrapExpect]?.text == "1", formation != .never {
            reader.refuse(
                .node.bootstrapExpect,
                "is 1, so this node could form a second cluster beside its peers",
                "remove it to join them, or remove the seeds and discovery to run alone")
        }
        let isDefault = [Setting.node.bootstrapExpect, Setting.node.formCluster].allSatisfy {
            reader.values[$0]?.origin == .standard
        }
        if isDefault, discovery.methods == [.static], seeds.count == 1 {
            formation = .never
            reader.derive(.node.formCluster, "never", from: .derived("a single seed"))
        }
    }

    /// - Returns: The setting's keys, else the stored ones; empty if they are to be generated.
    private mutating func secret(
        _ setting: Setting, given: [Redacted<[UInt8]>], _ layout: AllInOneLayout,
        _ reader: inout SettingReader
    ) -> [Redacted<[UInt8]>] {
        let copies = storedCopies(of: setting)
        let valid = copies.first { [reader] in
            var trial = reader
            return !trial.hexKeys(setting, inFile: $0).isEmpty
        }
        let path = valid ?? copies.first ?? layout.path(of: setting)
        let isGiven = reader.values[setting] != nil
        guard access(path, F_OK) == 0 || errno == EACCES && layout.hasSecretsDirectory else {
            if !isGiven { noteAbsence(of: setting, layout, &reader) }
            return given
        }
        var fileReader = reader
        let stored = fileReader.hexKeys(setting, inFile: path)
        if minio.serverCount > 1, let key = stored.first, layout.isProvisional(key.value) {
            provisionalSecrets.insert(setting)
            if !isGiven { noteAbsence(of: setting, layout, &reader) }
            return given
        }
        guard isGiven else {
            reader = fileReader
            storedSecrets[setting] = AllInOneLayout.modificationDate(of: path) ?? .distantPast
            return stored
        }
        if !given.isEmpty, let current = stored.first, !given.contains(current) {
            reader.refuse(
                setting, "differs from \(path), with which this node's data was written",
                "use that file's value. To rotate, list the new value and then the old one, and "
                    + "delete the file")
        } else {
            reader.warn(
                setting, "is also stored beside the data",
                "delete " + (copies.isEmpty ? [path] : copies).joined(separator: ", ")
                    + ", and any .copy of it")
        }
        return given
    }

    /// The readable files of a secret on all disks. The newest comes first: it may have been
    /// rotated.
    private func storedCopies(of setting: Setting) -> [String] {
        let files = FileManager.default
        return disks.responsivePlaces.compactMap { place -> (path: String, changed: Date)? in
            let path = AllInOneLayout(path: place).path(of: setting)
            guard files.contents(atPath: path) != nil else { return nil }
            return (path, AllInOneLayout.modificationDate(of: path) ?? .distantPast)
        }.sorted { $0.changed > $1.changed }.map(\.path)
    }

    private func noteAbsence(
        of setting: Setting, _ layout: AllInOneLayout, _ reader: inout SettingReader
    ) {
        let hasOtherKey = reader.values[.keys.vaultRingKey] != nil || minio.staticKey != nil
        if setting == .keys.encryptionKey, hasOtherKey { return }
        if layout.holdsData {
            reader.reportMissing(
                setting,
                "is not set and \(layout.path(of: setting)) is missing, but \(layout.path) holds "
                    + "data that was written with it",
                "put the file back, or set \(setting.name) or \(setting.fileName) to the original"
                    + (setting == .keys.encryptionKey
                        ? ", or KMS_VAULT_RING_KEY if it used Vault, or its MINIO_KMS_SECRET_KEY"
                        : ""))
        } else if minio.serverCount > 1 {
            reader.reportMissing(
                .keys.rootSecretKey, "is not set, so \(setting) cannot be derived",
                "set MINIO_ROOT_PASSWORD")
            return reader.derive(setting, "<derived>", from: .derived("the root password"))
        } else if reader.namesPeers() {
            reader.reportMissing(
                setting, "is not set, and a node with seeds or discovery never generates it",
                "use the cluster's value. A node that started alone has it in "
                    + "secrets/\(setting.credentialName) under its DATA_PATH; for a new cluster, "
                    + "`openssl rand -hex 32` generates one")
        }
        reader.derive(setting, "<generated>", from: .derived("at the first start"))
    }
}
