import Core
import NIOCore
import ObjectStore

/// Operations that read first and then write conditionally, so that other clients race with them.
extension SimulatedClients {
    /// The bucket for the sources of copies. Its keys are not contended.
    static let sourceBucket = "sources"

    /// Performs a random read-then-write operation, or a plain write that interferes with those.
    func race(for key: String, by client: String, _ gateway: ObjectService) async {
        switch Int.random(in: 0..<10, using: &time.random) {
        case 0..<3: await copy(to: key, by: client, gateway)
        case 3..<6: await replaceMetadata(key, namesValue: true, by: client, gateway)
        case 6: await compareAndSet(key, by: client, gateway)
        case 7: await upload(key, by: client, gateway)
        case 8: await delete(key, by: client, gateway)
        default: await put(key, by: client, gateway)
        }
    }

    /// Copies a new value to `key`, on condition that the key is still as it was read.
    private func copy(to key: String, by client: String, _ gateway: ObjectService) async {
        let (name, body) = newValue()
        var ticket: ClientHistory.Ticket?
        var condition = ClientOperation.Condition.absent
        do {
            let source = ObjectAddress(bucket: Self.sourceBucket, key: try ObjectKey(name))
            _ = try await gateway.put(
                PutRequest(source, length: body.count), body: BufferSource(ByteBuffer(bytes: body)))
            let found = await read(key, by: client, gateway)
            if let found { condition = .match(found.name) }
            var request = CopyRequest(from: source, to: try address(key))
            request.conditions = WriteConditions(ifMatch: found?.etag, ifNoneMatchAny: found == nil)
            ticket = history.begin(
                .put(key: key, value: name, if: condition), by: client, at: now())
            _ = try await gateway.copy(request)
            if let ticket { history.end(ticket, .ok, at: now()) }
        } catch {
            if let ticket { end(ticket, key, condition, error) }
        }
    }
}
