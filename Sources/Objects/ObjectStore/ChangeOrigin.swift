import Messages

/// Carries the requester of the current S3 request to the catalogue, whose change log (the queue
/// for event notifications and replication) records it.
package enum ChangeOrigin {
    /// Added to each command that the task sends to a data range.
    @TaskLocal package static var requester: ProtoRequester?
}
