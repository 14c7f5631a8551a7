import Core

/// Runs the tasks of one disk on a thread of their own. They read and write small files directly,
/// and a hung disk must not take a thread of the shared pool with it.
final class DiskExecutor: TaskExecutor {
    /// A task has at most one job in the queue, so the limits on tasks bound it.
    private let thread = DiskThread(name: "disk-tasks", jobCountMax: .max)

    deinit { thread.stop() }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        let isQueued = thread.offer { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
        precondition(isQueued, "the thread runs for as long as the executor lives")
    }
}
