import Delivery

/// One event on its way to a target.
package struct EventMessage: Hashable, Sendable {
    /// The same in every delivery of this event, so that receivers can drop duplicates. ASCII.
    package let id: String
    /// `BUCKET/KEY`.
    package let key: String
    /// JSON.
    package let body: [UInt8]
    /// For MinIO's shapes in Redis: the place of the one record in ``body``, and its `eventTime`.
    package var record: Range<Int> = 0..<0
    package var time: String = ""
    /// It is named `s3:ObjectRemoved:Delete`.
    package var isDeletion: Bool = false

    package init(id: String, key: String, body: [UInt8]) {
        self.id = id
        self.key = key
        self.body = body
    }
}

/// A webhook or a message broker. Its members mean what those of `ChangeHandler` do.
package protocol EventSink: Sendable {
    var batchMax: Int { get }
    var concurrencyMax: Int { get }

    /// A message counts as delivered only once the target has acknowledged it.
    func publish(_ messages: [EventMessage]) async -> [DeliveryOutcome]
    func probe() async -> String?
    func close() async
}
