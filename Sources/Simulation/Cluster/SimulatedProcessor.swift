/// The CPU of a simulated process. While it is paused, as by SIGSTOP or a VM migration, all work
/// that comes due waits; time and the network continue.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
package final class SimulatedProcessor: @unchecked Sendable {
    let node: String
    private unowned let time: SimulatedTime
    private(set) var isPaused = false
    private var waiting: [@Sendable () -> Void] = []

    init(_ time: SimulatedTime, of node: String) {
        self.time = time
        self.node = node
    }

    func pause() { isPaused = true }

    /// Resumes the process. The waiting work runs first, in its original order.
    func resume() {
        isPaused = false
        let waiting = self.waiting
        self.waiting = []
        for body in waiting { time.soon { self.run(body) } }
    }

    /// Runs `body` at once, or when the process resumes.
    func run(_ body: @escaping @Sendable () -> Void) {
        if isPaused { waiting.append(body) } else { time.run(on: self, body) }
    }
}
