import Core
import NIOCore

/// Writes the events of one backup to a target. It needs no key, and writes the manifest only
/// after it has compared the files with it.
package actor BackupWriter {
    /// Receives the bytes written and the bytes in all, of one range.
    package typealias Progress = @Sendable (RangeID, _ done: Int, _ total: Int) -> Void

    private struct OpenFile {
        let range: RangeID
        let upload: any TargetUpload
        let total: Int
        var written = 0
        var checksum = CRC32C()
    }

    private let target: any BackupTarget
    private let id: BackupID
    private let progress: Progress
    private var open: OpenFile?
    private var checksums: [UInt32: UInt32] = [:]
    private var hasBegun = false
    private var manifestBytes: [UInt8]?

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
            if open?.range == range { try await open?.upload.abort() } else { try await close() }
            hasBegun = true
            let total = BackupManifest.File.encryptedBytes(of: bytes)
            let name = "\(id)/\(BackupManifest.File.name(of: range))"
            open = OpenFile(
                range: range, upload: try await target.create(name, bytes: total), total: total)
        case .data(let bytes):
            guard var file = open, file.written + bytes.readableBytes <= file.total else {
                throw BackupError.source("the gateway sent more data than it announced")
            }
            bytes.withUnsafeReadableBytes { file.checksum.update($0) }
            file.written += bytes.readableBytes
            open = file
            try await file.upload.append(bytes)
            progress(file.range, file.written, file.total)
        }
    }

    package func finish() async throws -> BackupManifest {
        guard let manifestBytes else {
            throw BackupError.source("the gateway ended the backup before it was complete")
        }
        try await close()
        let manifest = try ManifestFile(manifestBytes, path: "the gateway's manifest").manifest
        let sizes = try await target.list("\(id)").files
        for file in manifest.files
        where checksums[file.range] != file.crc32c || sizes[file.name] != file.encryptedBytes {
            throw BackupError.source("\(file.name) was damaged in transit; try again")
        }
        try await target.write("\(id)/\(ManifestFile.name)", manifestBytes)
        return manifest
    }

    /// Removes all that was written.
    package func discard() async throws {
        guard hasBegun else { return }
        try await open?.upload.abort()
        try await target.removeBackup(id)
    }

    private func close() async throws {
        guard let file = open else { return }
        try await file.upload.finish()
        checksums[file.range.rawValue] = file.checksum.value
        open = nil
    }
}
