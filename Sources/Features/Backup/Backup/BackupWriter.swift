import Core
import NIOCore

/// Writes the events of one backup to a target. It needs no key, and writes the manifest only
/// after it has compared the files with it.
package actor BackupWriter {
    /// Receives the bytes written and the bytes in all, of one range.
    package typealias Progress = @Sendable (RangeID, _ done: Int, _ total: Int) -> Void

    private struct OpenFile {
        let range: RangeID
        let name: String
        let upload: any TargetUpload
        let total: Int
        var written = 0
        var checksum = CRC32C()
    }

    private let target: any BackupTarget
    private let id: BackupID
    private let progress: Progress
    private var open: OpenFile?
    private var checksums: [String: UInt32] = [:]
    private var hasBegun = false
    private var manifestBytes: [UInt8]?
    /// `nil` until the manifest has arrived.
    package private(set) var claim: BackupClaim?
    package private(set) var hasLayers: Bool = false

    package init(target: any BackupTarget, id: BackupID, progress: @escaping Progress) {
        self.target = target
        self.id = id
        self.progress = progress
    }

    package func accept(_ event: BackupEvent) async throws {
        switch event {
        case .waiting: break
        case .failure(let reason): throw BackupError.source(reason)
        case .manifest(let bytes): manifestBytes = bytes
        case .file(let range, let bytes):
            try await discardAttempt(at: range)
            try await begin(
                BackupManifest.File.name(of: range), of: range,
                bytes: BackupManifest.File.encryptedBytes(of: bytes))
        case .layer(let range, _):
            hasBegun = true
            hasLayers = true
            try await discardAttempt(at: range)
        case .list(let range, let count):
            try await begin(
                BackupData.List.name(of: range), of: range, bytes: count * ChunkEntry.byteCount)
        case .data(let bytes):
            guard var file = open, file.written + bytes.readableBytes <= file.total else {
                throw BackupError.source("the gateway sent more data than it announced")
            }
            bytes.withUnsafeReadableBytes { file.checksum.update($0) }
            file.written += bytes.readableBytes
            open = file
            try await file.upload.append(bytes)
            if file.name.hasSuffix(BackupManifest.File.suffix) {
                progress(file.range, file.written, file.total)
            }
        }
    }

    /// - Parameter copyData: Runs for a complete backup, before its manifest is written.
    package func finish(
        copyData: @Sendable (BackupManifest) async throws -> Void = { _ in }
    ) async throws -> BackupManifest {
        guard let manifestBytes else {
            throw BackupError.source("the gateway ended the backup before it was complete")
        }
        try await close()
        let manifest = try ManifestFile(manifestBytes, path: "the gateway's manifest").manifest
        claim = BackupClaim(manifest)
        let sizes = try await target.list("\(id)").files
        for file in manifest.files
        where file.layers == nil
            && (checksums[file.name] != file.crc32c || sizes[file.name] != file.encryptedBytes)
        {
            throw BackupError.source("\(file.name) was damaged in transit; try again")
        }
        if manifest.data != nil { try await copyData(manifest) }
        try await BackupOrder.write(of: id, to: target)
        try await target.write("\(id)/\(ManifestFile.name)", manifestBytes)
        if manifest.data != nil || manifest.isIncremental {
            // From now on the manifest protects the packs and layers. Until now the claim had to.
            let files = try await target.list("\(id)").files
            guard (sizes.keys + [BackupClaim.name]).allSatisfy({ files[$0] != nil }) else {
                throw BackupError.source("the backup was deleted while it was written; try again")
            }
            try await LayerStore(target: target, cluster: manifest.cluster).require(manifest.files)
        }
        return manifest
    }

    /// Removes all that was written, except packs: the next backup continues with them.
    package func discard() async throws {
        guard hasBegun else { return }
        try await open.take()?.upload.abort()
        try await target.removeBackup(id)
    }

    /// Removes what another coordinator has sent of the range.
    private func discardAttempt(at range: RangeID) async throws {
        guard open?.range == range else { return }
        let name: String = BackupManifest.File.name(of: range)
        try await open.take()?.upload.abort()
        if checksums.removeValue(forKey: name) != nil { try await target.remove("\(id)/\(name)") }
    }

    private func begin(_ name: String, of range: RangeID, bytes: Int) async throws {
        try await close()
        hasBegun = true
        let upload = try await target.create("\(id)/\(name)", bytes: bytes)
        open = OpenFile(range: range, name: name, upload: upload, total: bytes)
    }

    private func close() async throws {
        guard let file = open else { return }
        try await file.upload.finish()
        checksums[file.name] = file.checksum.value
        open = nil
    }
}
