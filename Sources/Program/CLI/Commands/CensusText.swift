import AdminAPI
import Core

/// Formats the results of the census and of fsck for the terminal.
enum CensusText {
    /// For `dstnode status`.
    static func lines(of census: CensusReport?) -> [String] {
        guard let census, let age = census.ageSeconds else {
            return ["census: none yet, so the copies have not been verified"]
        }
        let unit: Int64 = age < 120 ? 1 : age < 7200 ? 60 : age < 172_800 ? 3600 : 86400
        var line =
            "census: \(DurationText.format(.seconds(age / unit * unit))) ago, "
            + "\(census.objects) objects, \(census.chunks) chunks, "
            + "\(census.presentCopies) copies present"
        if census.unknownCopies > 0 { line += ", \(census.unknownCopies) unknown" }
        return [line + (census.isPending ? "; another is in progress" : "")]
    }

    static func line(of object: DamagedObject) -> String {
        let reasons = [
            "noCopy": "data lost: no copy is left, or too few fragments",
            "unavailable": "unavailable: only nodes that are out of service may have a copy",
            "corrupt": "data lost: no copy is intact, or too few fragments",
            "undecryptable": "data lost: cannot be decrypted",
            "tombstone": "readable, but a deleted copy cannot be replaced",
            "badCopy": "readable, but a copy that cannot be decrypted cannot be replaced",
            "missingKey": "not checked: the gateway lacks its ENCRYPTION_KEY",
        ]
        let details = [
            object.isRemoved == true ? "a removed version in the undo history" : nil,
            object.versionId.map { "version \($0)" }, object.uploadId.map { "upload \($0)" },
            object.part.map { "part \($0)" }, reasons[object.damage] ?? object.damage,
        ].compactMap { $0 }
        return "\(object.bucket)/\(object.key) (\(details.joined(separator: "; ")))".printable
    }

    static func lines(of result: FsckResult) -> [String] {
        var lines = [
            "checked \(result.objects) objects and \(result.chunks) chunks: "
                + "\(result.presentCopies) copies present"
        ]
        func add(_ count: some BinaryInteger, _ text: String) {
            if count > 0 { lines.append("\(text): \(count)") }
        }
        if let bytes = result.decryptedBytes {
            lines.append("read and decrypted \(ByteSize.format(Int(clamping: bytes)))")
        }
        if let bytes = result.customerKeyBytes, bytes > 0 {
            let size = ByteSize.format(Int(clamping: bytes))
            lines.append("read \(size) under customer or KMS keys, verified by checksums only")
        }
        add(result.missingCopies, "missing copies")
        add(result.corruptCopies, "corrupt copies")
        add(result.unknownCopies, "unknown copies")
        for (name, copies) in result.nodes.sorted(by: { $0.key < $1.key }) {
            add(copies.missing, "  missing on \(name.printable)")
            add(copies.unknown, "  unknown on \(name.printable), which did not respond")
        }
        add(result.unverifiedChunks, "chunks in an unknown state")
        add(result.repairedCopies, "repaired copies")
        add(result.repairsLeft, "repairs that continue in the background")
        lines += result.catalogue.map(\.printable)
        if result.uncomparedRanges > 0 {
            lines.append("the comparison of catalogue replicas continues; see `dstnode status`")
        }
        add(result.missingKeyCount, "objects and parts with a key that the gateway lacks")
        lines += result.missingKey.map { "  " + line(of: $0) }
        add(result.damagedObjects.count, "damaged objects, to be overwritten or deleted")
        lines += result.damagedObjects.map { "  " + line(of: $0) }
        add(result.unlistedChunks, "damaged chunks of objects beyond the limit of the list")
        return lines + (result.isClean ? ["no findings"] : [])
    }

    static func bar(_ done: UInt64, of total: UInt64) -> String {
        let width = 30
        let filled = total == 0 ? width : Int(min(done, total) * UInt64(width) / total)
        return "[" + String(repeating: "#", count: filled)
            + String(repeating: "-", count: width - filled) + "]"
    }
}
