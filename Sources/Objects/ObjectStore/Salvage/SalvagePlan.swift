import Core
import Messages
import S3

/// Decides, for one write that ``Salvage`` found in unreferenced chunks, which bodies can be
/// assembled into an object, how complete it is, and which key its copy gets. Does no I/O.
struct SalvagePlan: Sendable {
    struct Piece: Sendable {
        let body: ProtoBody
        let size: Int
    }

    private(set) var result: SalvageResult
    /// The bodies to copy, in order; none if the write is only reported.
    private(set) var pieces: [Piece] = []
    private(set) var attributes = ObjectAttributes()
    let isMultipart: Bool
    /// Set for a write with SSE-C or SSE-KMS, whose bytes cannot be decrypted here.
    let customerKey: ProtoCustomerKeyCheck?

    /// The name of the user metadata entry that every salvaged copy has.
    static let completenessName = "salvage-completeness"

    /// - Parameters:
    ///   - known: The upload's parts that the catalogue has.
    ///   - hold: When the hold (the cluster-wide pause of background deletion) was set.
    /// - Returns: `nil` if nothing that was written before the hold is lost.
    init?(_ write: LostWrite, bucket: String, known: [ProtoPart], hold: WallTime, now: WallTime)
        throws
    {
        let owner = write.owner
        isMultipart = owner.upload != nil
        customerKey = owner.wrappedKey.hasCustomerKey ? owner.wrappedKey.customerKey : nil
        // Date an upload by the time in its id, which does not depend on the parts that are found.
        let written = owner.upload.map { WallTime(milliseconds: Int64($0.high >> 16)) }
        result = SalvageResult(bucket: bucket, key: owner.key, written: written ?? owner.written)
        if write.isTooLarge {
            result.action = .failed
            result.notes = ["it has too many chunks for the memory limit of salvage"]
            return
        }
        let bodies = write.bodies.filter { $0.value.precedes(hold, now: now) }
            .sorted { ($0.value.written, $0.key) < ($1.value.written, $1.key) }.map(\.value)
        guard let first = bodies.first else { return nil }
        if !isMultipart {
            assemble(first)
        } else if !assemble(bodies, known.filter { $0.modifiedMs < hold.milliseconds }) {
            return nil
        }
        if pieces.isEmpty { return }
        try setDestination(write)
        guard let customerKey else { return }
        result.notes.append(
            customerKey.hasKms
                ? "reading it needs the KMS key \(customerKey.kms.name) (SSE-KMS)"
                : "reading it needs the customer's key (SSE-C)")
    }

    private mutating func assemble(_ body: LostBody) {
        result.size = body.foundBytes
        guard let whole = body.completeBody else {
            let total = body.bytes > 0 ? "\(body.bytes)" : "an unknown number of"
            return result.notes.append("only \(result.size) of \(total) bytes were found")
        }
        pieces = [Piece(body: whole, size: body.bytes)]
        result.completeness = .whole
    }

    /// Assembles a multipart upload from the newest complete write of each part.
    ///
    /// - Parameter bodies: Sorted with the oldest first.
    /// - Returns: `false` if the catalogue has a newer write of each of these parts.
    private mutating func assemble(_ bodies: [LostBody], _ known: [ProtoPart]) -> Bool {
        let modified = Dictionary(known.map { (Int($0.number), $0.modifiedMs) }) { max($0, $1) }
        let newer = bodies.filter { $0.written.milliseconds > modified[$0.part] ?? .min }
        guard !newer.isEmpty else { return false }
        var parts: [Int: Piece] = [:]
        for part in known { parts[Int(part.number)] = Piece(body: part.body, size: Int(part.size)) }
        var broken: Set<Int> = []
        var hasLostPart = false
        for body in newer {
            guard let whole = body.completeBody else {
                broken.insert(body.part)
                continue
            }
            parts[body.part] = Piece(body: whole, size: body.bytes)
            broken.remove(body.part)
            hasLostPart = true
        }
        let numbers = parts.keys.sorted()
        note("missing parts", (1..<max(1, numbers.last ?? 1)).filter { parts[$0] == nil })
        note("parts whose newest write lacks chunks", broken.sorted())
        note(
            "parts too small to be followed by others",
            numbers.dropLast().filter { parts[$0]?.size ?? 0 < Limits.partBytesMin })
        guard hasLostPart else { return true }
        pieces = numbers.compactMap { parts[$0] }
        result.size = pieces.reduce(0) { $0 + $1.size }
        if result.notes.isEmpty { result.completeness = .unconfirmed }
        return true
    }

    private mutating func note(_ subject: String, _ numbers: [Int]) {
        guard !numbers.isEmpty else { return }
        let listed = numbers.prefix(SalvageLimits.listedGapsMax).map { "\($0)" }
        let more = numbers.count > listed.count ? " and \(numbers.count - listed.count) more" : ""
        result.notes.append("\(subject): \(listed.joined(separator: ", "))\(more)")
    }

    /// Sets the copy's key and metadata. The key is `BUCKET/KEY~TIME-ID`, so that the writes of one
    /// key are listed together, the oldest first. If that is too long, the end of `KEY` moves into
    /// user metadata.
    private mutating func setDestination(_ write: LostWrite) throws {
        let fraction = String(1_000 + result.written.milliseconds % 1_000).suffix(3)
        let time = "\(ISODate.formatBasic(result.written).dropLast()).\(fraction)Z"
        let completenessSuffix =
            result.completeness == .whole ? "" : ".\(result.completeness.rawValue)"
        let prefix = Array("\(result.bucket)/".utf8)
        let suffix = Array(
            "~\(time)-\(Hex.encode(write.id.low.bigEndianBytes))\(completenessSuffix)".utf8)
        let key = result.key.bytes
        var kept = min(key.count, Limits.objectKeyBytesMax - prefix.count - suffix.count)
        // Do not cut inside a UTF-8 character.
        while kept < key.count, key[kept] & 0xC0 == 0x80 { kept -= 1 }
        result.destination = try ObjectKey(prefix + key[..<kept] + suffix)
        attributes.userMetadata = [Self.pair(Self.completenessName, result.completeness.rawValue)]
        if kept < key.count {
            let rest = String(decoding: PercentCoding.encode(key[kept...]), as: UTF8.self)
            attributes.userMetadata.append(Self.pair("salvage-key-rest", rest))
        }
        if !write.owner.contentType.isEmpty {
            attributes.headers = [Self.pair("content-type", write.owner.contentType)]
        }
    }

    /// The parts of the copy. They are the original ones, which gives the original ETag, except
    /// that a part below S3's minimum is joined with the next, if it can be decrypted.
    var parts: [[Piece]] {
        guard customerKey == nil else { return pieces.map { [$0] } }
        var parts: [[Piece]] = []
        var size = Limits.partBytesMin
        for piece in pieces {
            if size >= Limits.partBytesMin {
                parts.append([])
                size = 0
            }
            parts[parts.count - 1].append(piece)
            size += piece.size
        }
        return parts
    }

    private static func pair(_ name: String, _ value: String) -> ProtoNameValue {
        .with {
            $0.name = name
            $0.value = value
        }
    }
}
