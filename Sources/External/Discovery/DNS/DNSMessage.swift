/// Encodes DNS queries and parses replies (RFC 1035 section 4), as far as ``DNSResolver`` needs
/// them. The header's fields, by byte offset:
///
/// ```
/// 0  id  2  flags  4  questions  6  answers  8  authorities  10  additionals  12  …
/// ```
enum DNSMessage {

    /// Encodes a query with the RD (recursion desired) flag, and an EDNS record (RFC 6891) that
    /// gives the largest datagram that this client accepts.
    static func query(id: UInt16, _ question: DNSQuestion) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendBigEndian(id)
        bytes.appendBigEndian(UInt16(0x0100))
        for count in [1, 0, 0, 1] as [UInt16] { bytes.appendBigEndian(count) }
        for label in question.name.labels {
            bytes.append(UInt8(label.count))
            bytes += label
        }
        bytes.append(0)
        bytes.appendBigEndian(question.type.rawValue)
        bytes.appendBigEndian(internetClass)
        // The OPT record: root name, type 41, datagram size in the class field, no flags or
        // options.
        bytes.append(0)
        bytes.appendBigEndian(UInt16(41))
        bytes.appendBigEndian(UInt16(DiscoveryLimits.dnsDatagramBytes))
        bytes += [0, 0, 0, 0, 0, 0]
        return bytes
    }

    /// The class IN.
    static let internetClass: UInt16 = 1

    /// Parses a reply. It never reads beyond `bytes`, whose length bounds the work.
    ///
    /// - Returns: `nil` if `bytes` is not a well-formed reply to a standard query.
    static func parse(_ bytes: [UInt8]) -> DNSReply? {
        guard bytes.count <= DiscoveryLimits.dnsMessageBytesMax else { return nil }
        var reader = DNSReader(bytes: bytes)
        guard let id = reader.number(), let flags = reader.number(),
            let questionCount = reader.number(), let answerCount = reader.number(),
            let authorityCount = reader.number(), let additionalCount = reader.number(),
            // A response (QR) to a standard query (opcode 0).
            flags & 0xF800 == 0x8000, questionCount == 1,
            let name = reader.name(), let type = reader.number(), let recordClass = reader.number(),
            recordClass == internetClass
        else { return nil }
        var reply = DNSReply(
            id: id, name: name, type: type, isTruncated: flags & 0x0200 != 0,
            code: UInt8(flags & 0x000F))
        // The records of a truncated reply are ignored; the resolver repeats the query over TCP.
        if reply.isTruncated { return reply }
        let total = Int(answerCount) + Int(authorityCount) + Int(additionalCount)
        guard total <= DiscoveryLimits.dnsRecordsMax else { return nil }
        for index in 0..<(Int(answerCount) + Int(authorityCount)) {
            guard let record = reader.record() else { return nil }
            if index < Int(answerCount) {
                reply.answers.append(record)
            } else {
                reply.authorities.append(record)
            }
        }
        return reply
    }
}

/// The name and record type of a query.
package struct DNSQuestion: Hashable, Sendable {
    package enum RecordType: UInt16, Sendable {
        case a = 1
        case aaaa = 28
        case srv = 33
    }

    let name: DNSName
    let type: RecordType
}

struct DNSReply: Equatable, Sendable {
    var id: UInt16
    /// The name and type in the reply's question section.
    var name: DNSName
    var type: UInt16
    var isTruncated: Bool
    /// The RCODE: 0 no error, 2 server failure, 3 no such name, … (RFC 1035 section 4.1.1).
    var code: UInt8
    var answers: [DNSRecord] = []
    var authorities: [DNSRecord] = []

    /// Whether this is the reply to that query. A spoofer would have to guess the id, the source
    /// port and the question.
    func answers(_ question: DNSQuestion, id: UInt16) -> Bool {
        self.id == id && name == question.name && type == question.type.rawValue
    }
}

struct DNSRecord: Equatable, Sendable {
    enum Content: Equatable, Sendable {
        case address4([UInt8])
        case address6([UInt8])
        case alias(DNSName)
        case service(target: DNSName, port: Int)
        /// An SOA record. `minimum` is how long a negative answer may be cached, in seconds.
        case authority(minimum: UInt32)
        case other
    }

    let name: DNSName
    /// Seconds.
    let ttl: UInt32
    let content: Content
}

extension [UInt8] {
    fileprivate mutating func appendBigEndian(_ number: UInt16) {
        append(UInt8(number >> 8))
        append(UInt8(number & 0xFF))
    }
}
