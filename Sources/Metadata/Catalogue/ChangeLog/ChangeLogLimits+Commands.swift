import Messages

/// Stateless validation of the change log's commands. Each check returns the problem, or `nil`.
extension ChangeLogLimits {
    static func violation(by command: ProtoSetConsumers) -> String? {
        let specs = command.consumers
        guard command.kind == .notification || command.kind == .replication,
            specs.allSatisfy({ $0.kind == command.kind })
        else { return "a consumer has the wrong kind" }
        guard specs.count <= consumersMax, Set(specs.map(\.id)).count == specs.count else {
            return "too many consumers, or one is given twice"
        }
        guard command.document.count <= documentBytesMax else { return "the document is too large" }
        return specs.lazy.compactMap { target($0.target, queueBytes: $0.queueBytesMax) ?? spec($0) }
            .first
    }

    static func violation(by command: ProtoPutWatch) -> String? {
        guard command.spec.kind == .watch, command.spec.target.isEmpty else {
            return "the consumer is not a watch"
        }
        return command.lifetimeMs > watchLifetimeMillisecondsMax
            ? "the watch's lifetime is too long" : spec(command.spec)
    }

    static func violation(by command: ProtoAckChanges) -> String? {
        let fits = command.acks.allSatisfy {
            $0.failure.utf8.count <= failureBytesMax
                && $0.remoteVersion.utf8.count <= remoteVersionBytesMax
        }
        return fits && (1...recordsMax).contains(command.acks.count)
            ? nil : "too few or too many acknowledgements, or a text is too long"
    }

    static func violation(by requester: ProtoRequester) -> String? {
        let longest = max(
            requester.principal.utf8.count, requester.address.utf8.count,
            requester.requestID.utf8.count)
        return longest <= requesterTextBytesMax ? nil : "a text of the requester is too long"
    }

    static func target(_ name: String, queueBytes bytes: UInt64) -> String? {
        guard (1...targetNameBytesMax).contains(name.utf8.count),
            name.utf8.allSatisfy({ (0x21...0x7E).contains($0) })
        else { return "the target's name is invalid" }
        return queueBytes.contains(bytes) ? nil : "the queue limit is out of range"
    }

    private static func spec(_ spec: ProtoConsumerSpec) -> String? {
        if spec.id == 0 { return "a consumer's id is not 0" }
        let texts = [spec.destination, spec.bucketName, spec.bucketOwner]
        let fits =
            spec.rules.count <= rulesMax && spec.options.count <= optionsBytesMax
            && spec.rules.allSatisfy { $0.id.utf8.count <= ruleIDBytesMax }
            && texts.allSatisfy { $0.utf8.count <= CatalogueLimits.textBytesMax }
            && encode(spec).count <= 2 * documentBytesMax
        return fits ? nil : "a consumer is too large"
    }
}
