import Messages

/// What the change log records about the request that a task serves.
package enum ChangeOrigin {
    /// Goes into each command that the task sends to a data range.
    @TaskLocal package static var requester: ProtoRequester?
}
