import Core
import Foundation
import NodeSettings

/// `DATA_PATHS`: the disks of a process that runs one storage node on each.
package struct DiskSettings: Sendable, Equatable {
    /// How long a start waits for a disk before it continues without it.
    package static let responseSeconds: Double = 5

    /// Empty without `DATA_PATHS`, and for roles that store no chunks.
    package private(set) var paths: [String] = []
    /// By path. The capacity of a disk without an entry follows its file system.
    package private(set) var capacityBytes: [String: Int] = [:]
    /// Of an `all` node: `DATA_PATH`, if it was set or holds the catalogue, and is not in the list.
    package fileprivate(set) var cataloguePath: String?
    /// Of an `all` node: the directories that responded, among the list and `DATA_PATH`.
    package fileprivate(set) var responsivePlaces: [String] = []
    /// Whether `DATA_PATHS` is set for this role, even if it was refused.
    private(set) var isSet = false

    init(_ reader: inout SettingReader, _ type: NodeType?) {
        let dependents: [Setting] = [.node.requireMounts, .node.replicateCatalogue]
        guard type == .storage || type == .all, let text = reader.text(.node.dataPaths) else {
            reader.ignore(dependents)
            return
        }
        isSet = true
        reader.read(dependents)
        do {
            paths = try PathList.parse(text)
        } catch {
            reader.refuse(.node.dataPaths, error.text, error.advice)
        }
        readCapacities(&reader)
    }

    mutating func relocate(_ place: (String) -> String) {
        paths = paths.map(place)
        capacityBytes = Dictionary(capacityBytes.map { (place($0), $1) }) { first, _ in first }
    }

    private mutating func readCapacities(_ reader: inout SettingReader) {
        guard let text = reader.text(.node.capacity) else {
            return reader.derive(.node.capacity, "auto", from: .derived("DATA_PATHS"))
        }
        let sizes = text.split(separator: ",", omittingEmptySubsequences: false).map(\.trimmed)
        guard sizes.count == 1 || sizes.count == paths.count || paths.isEmpty else {
            return reader.refuse(
                .node.capacity, "has \(sizes.count) values for \(paths.count) disks",
                "give one value for every disk, or one for each entry of DATA_PATHS")
        }
        let bytes = sizes.map { size in
            size.lowercased() == "auto"
                ? nil
                : reader.parse(
                    .node.capacity, item: size,
                    as: .gigabytes(min: NodeConfiguration.capacityBytesMin))
        }
        for (index, path) in paths.enumerated() { capacityBytes[path] = bytes[index % bytes.count] }
    }
}

extension NodeConfiguration {
    /// The settings of the storage node on one entry of `DATA_PATHS`.
    ///
    /// Its name ends in digits of its identity, so disks that swap mount points, or replace each
    /// other, never compete for a name.
    package func configuration(ofDisk path: String, in directory: DataDirectory) -> Self {
        let allowed = (MinIOService.drive(of: path).split(separator: "/").last ?? "").filter {
            $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0))
        }
        var own = self
        own.role = .storage
        own.nodeName =
            "\(name(atMost: 44))-\(allowed.suffix(12))-\(directory.identity.node.hex.prefix(6))"
        own.dataPath = directory.path
        own.disk = path
        own.capacityBytes = disks.capacityBytes[path]
        return own
    }

    /// The settings of the coordinator in one of ``AllInOneLayout/replicaPaths``.
    package func configuration(ofReplica path: String) -> Self {
        var own = configuration(of: .coordinator)
        own.dataPath = path
        if let last = path.split(separator: "/").last, AllInOneLayout.isAddedReplica(String(last)) {
            own.nodeName = "\(name(atMost: 43))-\(last)"
            own.formation = .never
        }
        return own
    }

    /// Makes ``dataPath`` a place that holds a catalogue replica, whatever the order of the list. A
    /// new catalogue goes to `DATA_PATH`, or else to the first disk.
    mutating func locateCatalogue(_ reader: inout SettingReader) {
        guard let first = disks.paths.first else { return }
        // The image sets DATA_PATH itself. That counts only if a volume is mounted there.
        let isOfImage =
            reader.machine.isImage && dataPath == Setting.node.dataPath.defaultText
            && !reader.machine.isOnVolume(dataPath)
        let isGiven = !isOfImage && reader.values[.node.dataPath]?.origin != .standard
        let places = disks.paths + (disks.paths.contains(dataPath) ? [] : [dataPath])
        let calls = places.map(AllInOneLayout.init).map { layout in
            BlockingCall {
                (first: layout.hasIdentity(.coordinator), added: layout.hasAddedReplica)
            }
        }
        let results = zip(
            places, BlockingCall.values(of: calls, within: DiskSettings.responseSeconds))
        let found = results.filter { $1?.first == true && (!isGiven || $0 == dataPath) }.map(\.0)
        let added = results.filter { $1?.added == true }.map(\.0)
        if found.count > 1 {
            reader.refuse(
                .node.dataPaths, "\(found.joined(separator: " and ")) each hold a catalogue",
                "list each disk once, and set DATA_PATH to the one with this node's catalogue")
        } else if found.isEmpty, added.isEmpty, !isGiven,
            let (hung, _) = results.first(where: { $1 == nil })
        {
            return reader.refuse(
                .node.dataPaths, "\(hung) does not respond, and may hold the catalogue",
                "check that disk, or set DATA_PATH to the catalogue's directory")
        }
        if !disks.paths.contains(dataPath), isGiven || (found + added).contains(dataPath) {
            disks.cataloguePath = dataPath
        }
        let used = disks.paths + [disks.cataloguePath]
        disks.responsivePlaces = results.filter { $1 != nil && used.contains($0) }.map(\.0)
        let home = found.first ?? added.first ?? (isGiven ? dataPath : first)
        guard !isGiven || home != dataPath else { return }
        dataPath = home
        reader.derive(.node.dataPath, dataPath, from: .derived("DATA_PATHS"))
    }
}
