import Core

/// Collects the node's pending output into a ``RaftReady`` for the caller to persist, send and
/// apply.
extension RaftNode {
    /// Whether `ready(now:)` has work to return.
    package var hasReady: Bool {
        if pendingWrites.count >= RaftLimits.pendingWritesMax { return false }
        return !outbox.isEmpty || hardState != hardStateWritten || written < log.last.index
            || hasCommittedToHandOut || isRoundWanted || isHeartbeatWanted
            || (isAppendWanted && role == .leader) || (installing != nil && !isInstallHandedOut)
            || outbox.softStateSent != softState
    }

    /// Returns all pending work. As backpressure, the result is empty while
    /// ``RaftLimits/pendingWritesMax`` writes are not yet durable.
    package mutating func ready(now: MonotonicTime) -> RaftReady {
        var ready = RaftReady()
        guard pendingWrites.count < RaftLimits.pendingWritesMax else { return ready }
        if role == .leader { sendAll(now: now.milliseconds) }
        handOutWrites(in: &ready, now: now.milliseconds)
        handOutCommitted(in: &ready)
        if installing != nil, !isInstallHandedOut {
            ready.snapshotToInstall = installing
            isInstallHandedOut = true
        }
        swap(&ready.readStates, &outbox.readStates)
        swap(&ready.snapshotsToSend, &outbox.snapshotsToSend)
        swap(&ready.entriesWanted, &outbox.entriesWanted)
        let softState = softState
        if outbox.softStateSent != softState {
            ready.softState = softState
            outbox.softStateSent = softState
        }
        return ready
    }

    private mutating func handOutWrites(in ready: inout RaftReady, now: UInt64) {
        if hardState != hardStateWritten {
            ready.hardState = hardState
            if Mutation.isOnForTest(.forgetVote) { ready.hardState?.votedFor = nil }
            hardStateWritten = hardState
        }
        if written < log.last.index {
            ready.entries =
                log.slice(from: written.next, through: log.last.index, bytesMax: .max).entries
            written = log.last.index
        }
        swap(&ready.messagesNow, &outbox.messagesNow)
        swap(&ready.messagesAfterPersist, &outbox.messagesAfterPersist)
        let isWriting = ready.hardState != nil || !ready.entries.isEmpty
        // Even with nothing new to write, a message must not overtake the earlier writes that it
        // depends on, so it gets an empty write of its own.
        if isWriting || !ready.messagesAfterPersist.isEmpty && !pendingWrites.isEmpty {
            ready.write = nextWrite
            pendingWrites.append(
                PendingWrite(
                    number: nextWrite, last: written, hardState: hardState, at: now))
            nextWrite += 1
        } else if !ready.messagesAfterPersist.isEmpty {
            // No write is pending, so the state that these messages depend on is already durable.
            ready.messagesNow.append(contentsOf: ready.messagesAfterPersist)
            ready.messagesAfterPersist = []
        }
    }

    private var hasCommittedToHandOut: Bool {
        handedOut < min(commit, durable) && installing == nil
            && (handedOutBytes == 0 || handedOutBytes < configuration.commitBatchBytesMax)
    }

    private mutating func handOutCommitted(in ready: inout RaftReady) {
        guard hasCommittedToHandOut else { return }
        let (entries, bytes) = log.slice(
            from: handedOut.next, through: min(commit, durable),
            bytesMax: configuration.commitBatchBytesMax - handedOutBytes)
        ready.committed = entries
        if Mutation.isOnForTest(.skipFirstAfterStart), handedOut == log.start.index,
            handedOut > .zero
        {
            ready.committed[0].payload = .empty
        }
        handedOut = handedOut + entries.count
        handedOutBytes += bytes
    }

    /// Queues a message for the next `ready(now:)`.
    ///
    /// - Parameter needsPersist: The message reports a vote or stored entries, so it may be sent
    ///   only once they are durable.
    mutating func send(
        _ kind: RaftMessage.Kind, to node: NodeID, term: Term? = nil, needsPersist: Bool = false
    ) {
        let message = RaftMessage(from: id, to: node, term: term ?? self.term, kind: kind)
        if needsPersist {
            outbox.messagesAfterPersist.append(message)
        } else {
            outbox.messagesNow.append(message)
        }
    }
}
