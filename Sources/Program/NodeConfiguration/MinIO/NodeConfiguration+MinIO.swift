import Core
import Foundation
import NodeSettings

/// The defaults and checks of a MinIO service that depend on what its drives hold.
extension NodeConfiguration {
    /// Moves the data directories to ``MinIOService/ownDirectoryName`` where that is the layout.
    mutating func locateDrives(_ reader: inout SettingReader) {
        guard !dataPath.isEmpty, disks.isSet != disks.paths.isEmpty else { return }
        minio.drives = (disks.isSet ? disks.paths : [dataPath]).map(MinIOService.drive)
        let contents = DriveContents(minio.drives)
        if minio.serverCount > 1, !contents.holdsNode, let drive = contents.minioDrive {
            reader.refuse(
                .node.seedNodes,
                "\(drive) holds data of a MinIO with several servers, which cannot be taken over "
                    + "in place by several nodes; nothing was changed",
                "give one node all the drives as directories, or keep MinIO running, start "
                    + "dstorage on empty volumes, and copy the objects with "
                    + "`dstnode migrate start`: see \"Migrate over the network\" in the manual")
        }
        if let drive = contents.conflictingDrive {
            reader.refuse(
                disks.isSet ? .node.dataPaths : .node.dataPath,
                "holds two nodes, one in \(MinIOService.ownDirectoryName) and one at the top of "
                    + drive, "move the files of the one that you do not need away")
        }
        minio.usesOwnDirectories = contents.usesOwnDirectories(byDefault: hasMinIODefaults)
        if disks.isSet, reader.values[.node.requireMounts]?.origin == .standard,
            hasMinIODefaults || minio.usesOwnDirectories || minio.serverCount > 1
        {
            minio.toleratesSharedFileSystem = true
            settings[.node.requireMounts] = false
            reader.derive(.node.requireMounts, "false", from: .derived("a MinIO service"))
        }
        guard minio.usesOwnDirectories else { return }
        disks.relocate { "\(MinIOService.drive(of: $0))/\(MinIOService.ownDirectoryName)" }
        guard minio.drives.contains(dataPath) else { return }
        dataPath += "/" + MinIOService.ownDirectoryName
        let origin = reader.values[.node.dataPath]?.origin ?? .standard
        reader.derive(.node.dataPath, dataPath, from: origin)
    }

    private var hasMinIODefaults: Bool { settings[.node.defaultsProfile] == .minio }

    /// The directories that may hold the node's own files, without those that do not respond.
    package var places: [String] { disks.paths.isEmpty ? [dataPath] : disks.responsivePlaces }

    /// With exactly two servers, both take part in forming the cluster, so that each has the whole
    /// catalogue.
    mutating func completeServers(_ reader: inout SettingReader) {
        guard minio.serverCount == 2 else { return }
        let origin = Origin.derived("two servers")
        for (setting, value) in [
            (Setting.node.bootstrapExpect, 2),
            (Setting.node.replicationFactor, min(3, minio.driveCounts.reduce(0, +))),
        ] where reader.values[setting]?.origin == .standard {
            settings[setting] = value
            reader.derive(setting, "\(value)", from: origin)
        }
        reader.warn(
            .node.seedNodes, "with two servers, the cluster stops while one of them is down",
            "use three or more")
    }

    mutating func chooseErasureCoding(_ reader: inout SettingReader) {
        let wanted = minio.erasure.parity
        guard erasureCoding == nil, hasMinIODefaults || wanted != nil else { return }
        guard isStandalone || minio.serverCount > 1 || wanted != nil else { return }
        let drives = minio.serverCount > 1 ? minio.driveCounts : [max(1, disks.paths.count)]
        if drives == [2] {
            reader.warn(
                .node.dataPaths, "with two drives, only one of them holds the catalogue",
                "use three or more to survive the loss of any one, or set BACKUP_TARGET")
        }
        let profile = minio.erasure.profile(drives: drives, copies: replicationFactor)
        if let wanted { check(parity: wanted, profile, drives: drives, &reader) }
        // A default must not look like a request to change a running cluster.
        guard let profile, wanted != nil || !AllInOneLayout(path: dataPath).holdsData else {
            return
        }
        erasureCoding = .profile(profile)
        reader.derive(.node.erasureCoding, "\(profile)", from: .derived("MinIO's parity"))
    }

    private func check(
        parity: Int, _ profile: ErasureProfile?, drives: [Int], _ reader: inout SettingReader
    ) {
        guard parity >= replicationFactor else { return }
        let request = "MINIO_STORAGE_CLASS_STANDARD=EC:\(parity)"
        if profile != nil {
            reader.warn(
                .node.replicationFactor,
                "\(request) covers large chunks; small ones have \(replicationFactor) copies",
                "set it to \(parity + 1) if they must survive as many failures")
        } else if drives == [1], hasMinIODefaults {
            reader.warn(.node.erasureCoding, "\(request) has no effect on one drive", "remove it")
        } else {
            reader.refuse(
                .node.erasureCoding,
                "no profile provides \(request) on these drives (\(drives.reduce(0, +)))",
                "remove the variable, or choose a profile from \"Erasure coding\" in the manual")
        }
    }

    /// A certificate that has gone missing must not turn HTTPS off. Release 0.3.0 left no mark, and
    /// always served HTTPS with `--certs-dir`.
    func checkEmptyCertificateDirectory(_ reader: inout SettingReader) {
        guard let directory = minio.emptyCertificateDirectory else { return }
        let layouts = places.map(AllInOneLayout.init)
        let hasServed = layouts.contains { $0.hasJoined(.gateway) || $0.hasDiskDirectory }
        let text = "--certs-dir \(directory) has no public.crt and private.key"
        guard hasServed, !layouts.contains(where: { access($0.plainHTTPMarkPath, F_OK) == 0 })
        else {
            return reader.warn(
                .http.tlsCertFile, "\(text), so this node serves unencrypted HTTP",
                "put both there and restart to serve HTTPS")
        }
        reader.refuse(
            .http.tlsCertFile, "\(text), and this node may have served HTTPS before",
            "put them back. To turn HTTPS off, remove the flag or set MINIO_SCHEME=http")
    }

    /// Adds `MINIO_KMS_SECRET_KEY` to the keys of the key ring. `ENCRYPTION_KEY` and Vault come
    /// before it, and a key that is stored beside the data after it.
    mutating func addStaticKeys(_ reader: inout SettingReader) {
        let keys = minio.staticKeys.map(\.bytes)
        guard let first = keys.first else { return }
        let setting = Setting.keys.encryptionKey
        let isStored = storedSecrets.removeValue(forKey: setting) != nil
        if isStored {
            reader.warn(
                setting, "is replaced by MINIO_KMS_SECRET_KEY, but is still stored beside the data",
                "once `dstnode encryption status` shows that it can be removed, move "
                    + "secrets/encryption-key and its .copy off each drive")
        }
        if isStored || encryptionKeys.isEmpty {
            encryptionKeys = keys + encryptionKeys.filter { !keys.contains($0) }
            reader.derive(setting, "<redacted>", from: .minio("MINIO_KMS_SECRET_KEY"))
        } else {
            encryptionKeys += keys.filter { !encryptionKeys.contains($0) }
        }
        guard vault?.ringKey != nil || encryptionKeys.first != first else { return }
        reader.warn(
            vault?.ringKey == nil ? setting : .keys.vaultRingKey,
            "protects the key ring in place of MINIO_KMS_SECRET_KEY", "keep it for a restore")
    }
}
