import Foundation

/// The only code that changes a volume.
extension OpenBucket {
    /// Deletes all versions of a key, and then the directories that this leaves empty.
    ///
    /// The metadata goes first, so an interruption leaves unreferenced parts, not a damaged object.
    ///
    /// - Returns: The size of the deleted files.
    func remove(_ path: KeyDirectory) throws -> Int {
        let roots = sets.flatMap(\.members).map(\.directory)
        let directories = try roots.compactMap { try $0.descend(path.names) }
        var size = 0
        for directory in directories { size += try directory.removeFile(MetadataFile.name) }
        for directory in directories { size += try Self.removeParts(in: directory) }
        for root in roots { try root.removeEmptyDirectories(path.names) }
        return size
    }

    /// Another key can have the name of a data directory, and is told apart by its metadata.
    private static func removeParts(in directory: Directory) throws -> Int {
        var size = 0
        try directory.forEachEntry { name, type in
            guard type == S_IFDIR, name.text == "legacy" || UUID(uuidString: name.text) != nil,
                let data = try directory.child(name), try data.file(MetadataFile.name) == nil,
                try data.file(MetadataFile.legacyName) == nil
            else { return }
            try data.forEachEntry { file, _ in
                if file.starts(with: "part.".utf8), Int(file.dropFirst(5).text) != nil {
                    size += try data.removeFile(file)
                }
            }
            _ = try directory.removeIfEmpty(name)
        }
        return size
    }
}

extension FileBucket {
    /// Deletes an object's file before its `fs.json`, so an interruption leaves no object that has
    /// lost its headers.
    func remove(_ key: [UInt8], stamp: [Int]) throws {
        guard let (folders, name) = Self.path(of: key) else { return }
        _ = try root.descend(folders)?.removeFile(name, stamp: stamp)
        try root.removeEmptyDirectories(folders)
        if !name.isEmpty, let metadata = try metadataRoot() {
            _ = try metadata.descend(folders + [name])?.removeFile(FileMetadata.name)
            try metadata.removeEmptyDirectories(folders + [name])
        }
    }
}

extension Directory {
    /// From the innermost one of a path, up to the first that has other entries.
    fileprivate func removeEmptyDirectories(_ names: [[UInt8]]) throws {
        for (depth, name) in names.enumerated().reversed() {
            if try descend(names[..<depth])?.removeIfEmpty(name) == false { return }
        }
    }
}
