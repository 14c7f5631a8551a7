import CCore
import CTasks
import Core
import DequeModule
import Synchronization

/// The single-threaded scheduler of a simulation. It runs whatever is ready, and then advances time
/// to the next scheduled event. Swift tasks, event loops and disk threads all run on it.
///
/// `@unchecked Sendable`: confined to the thread that calls ``run(until:)``. Closures that are
/// `Sendable` for the sake of real threads are called only on that thread.
package final class SimulatedTime: @unchecked Sendable {
    /// Nanoseconds since the start of the run.
    package private(set) var now: UInt64 = 0
    package var random: SeededRandom
    /// By node: the maximum extra latency of each disk job, in nanoseconds.
    var slowDisks: [String: UInt64] = [:]
    /// Added to each job of every node's threads that sync the Raft log or chunks.
    var syncDelay: UInt64 = 0
    /// The maximum base latency of a disk job, in nanoseconds.
    var diskLatencyMax = defaultDiskLatencyMax
    static let defaultDiskLatencyMax: UInt64 = 200_000
    /// The maximum extra latency, in nanoseconds, of some kinds of disk threads on all nodes. It
    /// lets one kind of work overtake another.
    var lag: UInt64 = 0
    private static let laggingOneIn: UInt64 = 3
    /// The maximum delay of some Swift tasks in nanoseconds, since real threads guarantee no order
    /// among them. It is 0 in half of the runs.
    private let taskLag: UInt64
    private static let lateTasksOneIn = 8
    /// The processor of the running code; `nil` for the simulator's own. Tasks and disk jobs
    /// inherit it.
    private(set) var processor: SimulatedProcessor?
    /// For a check that must see every state of the disks.
    var afterDiskJob: (() -> Void)?
    /// The number of jobs and events that have run.
    package private(set) var stepCount = 0
    /// Whether too many steps ran without time advancing, which indicates a busy loop.
    package private(set) var isSpinning = false
    private var stepsAtOnce = 0
    private static let stepsAtOnceMax = 1_000_000
    /// More scheduled events than this indicate that work piles up without a limit.
    private static let scheduledMax = 500_000
    private(set) var isOverfull = false
    private var scheduled = EventQueue<Step>()
    private var ready = Deque<ReadyTask>()

    private struct ReadyTask {
        var job: UnsafeMutableRawPointer
        var processor: SimulatedProcessor?
    }

    /// A scheduled event. Closures alone would do, but cost an allocation or two for each step.
    private enum Step {
        case body(@Sendable () -> Void)
        case loopTask(SimulatedLoop, @Sendable () -> Void)
        case task(ReadyTask)
        case event(any SimulatedEvent)
    }

    private let seed: UInt64
    /// Hashes of the limits that are tight whatever the seed.
    private var tightened: [UInt64] = []
    /// Small by default, so that each partition holds many chunks and its listing has many pages.
    private let partitionCount: UInt16

    package init(seed: UInt64, partitionCount: UInt16? = nil) {
        Self.prepareProcess()
        self.seed = seed
        self.partitionCount =
            partitionCount ?? [256, 64, 16, 16][Int((seed &* 0xd134_2543_de82_ef95) >> 62)]
        taskLag = [0, 0, 20_000, 5_000_000][Int((seed &* 0xa24b_aed4_963e_e407) >> 62)]
        random = SeededRandom(seed: seed)
    }

    /// Enqueues a Swift task that has become runnable.
    private func add(_ job: UnsafeMutableRawPointer) {
        let task = ReadyTask(job: job, processor: processor)
        guard taskLag > 0, Int.random(in: 0..<Self.lateTasksOneIn, using: &random) == 0 else {
            return ready.append(task)
        }
        scheduled.add(.task(task), at: now + randomDelay(upTo: taskLag))
    }

    private func resume(_ task: ReadyTask) {
        if let processor = task.processor, processor.isPaused {
            nonisolated(unsafe) let task = task
            processor.run { self.resume(task) }
        } else {
            run(on: task.processor) { dst_task_run(task.job) }
        }
    }

    /// Runs `body` as part of a process, so that the work that it starts is paused with the
    /// process.
    func run<Value>(on processor: SimulatedProcessor?, _ body: () throws -> Value) rethrows -> Value
    {
        let outer = self.processor
        self.processor = processor
        defer { self.processor = outer }
        return try body()
    }

    /// Converts milliseconds to nanoseconds.
    package static func milliseconds(_ count: UInt64) -> UInt64 { count * 1_000_000 }

    /// Runs `body` in `delay` nanoseconds, after the events already scheduled for that time.
    package func after(_ delay: UInt64, _ body: @escaping @Sendable () -> Void) {
        scheduled.add(.body(body), at: now + delay)
    }

    func after(_ delay: UInt64, on loop: SimulatedLoop, _ body: @escaping @Sendable () -> Void) {
        scheduled.add(.loopTask(loop, body), at: now + delay)
    }

    func after(_ delay: UInt64, _ event: any SimulatedEvent) {
        scheduled.add(.event(event), at: now + delay)
    }

    package func soon(_ body: @escaping @Sendable () -> Void) { after(0, body) }

    /// A random duration for a piece of work, so that the order of nearly simultaneous events
    /// differs between seeds.
    package func randomDelay(upTo nanoseconds: UInt64) -> UInt64 {
        .random(in: 1...nanoseconds, using: &random)
    }

    /// Runs until `end`, or until `isDone` returns `true` after a step.
    ///
    /// - Returns: Whether `isDone` ended it.
    @discardableResult
    package func run(until end: UInt64, isDone: () -> Bool = { false }) -> Bool {
        perform {
            while true {
                if let task = ready.popFirst() {
                    stepCount += 1
                    stepsAtOnce += 1
                    if stepsAtOnce > Self.stepsAtOnceMax {
                        isSpinning = true
                        return false
                    }
                    resume(task)
                    continue
                }
                if isDone() { return true }
                if scheduled.count > Self.scheduledMax { isOverfull = true }
                guard let next = scheduled.nextTime, next <= end,
                    let event = scheduled.removeFirst()
                else {
                    now = max(now, end)
                    return false
                }
                if event.time > now { stepsAtOnce = 0 }
                now = max(now, event.time)
                stepCount += 1
                execute(event.event)
            }
        }
    }

    private func execute(_ step: Step) {
        switch step {
        case .body(let body): body()
        case .loopTask(let loop, let body): loop.runInLoop(body)
        case .task(let task): resume(task)
        case .event(let event): event.fire()
        }
    }

    /// Discards all scheduled and runnable work.
    func clear() {
        scheduled = EventQueue()
        ready = []
        afterDiskJob = nil
    }

    /// Whether a limit (see `ProcessOverrides.limit`) takes its tight value in this run. An eighth
    /// to three quarters of the limits do, on all nodes and for the whole run.
    func isTight(_ limit: StaticString) -> Bool {
        let hash = limit.withUTF8Buffer { self.hash($0) }
        if tightened.contains(hash) { return true }
        let density: [UInt64] = [1, 2, 3, 6]
        return hash >> 40 & 7 < density[Int((seed &* 0x9e37_79b9_7f4a_7c15) >> 62)]
    }

    /// Makes a limit tight for every seed. Call it before any node starts.
    func tighten(_ limit: String) { tightened.append(hash(limit.utf8)) }

    /// Whether disk threads of this name may lag in this run.
    fileprivate func isLagging(_ thread: String) -> Bool {
        hash(thread.utf8) >> 40 % Self.laggingOneIn == 0
    }

    /// FNV-1a, salted with the seed.
    private func hash(_ bytes: some Sequence<UInt8>) -> UInt64 {
        bytes.reduce(0xcbf2_9ce4_8422_2325 ^ seed) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
    }

    /// Runs `body` inside the simulation without advancing time. Outside code that starts tasks
    /// must use it, so that they run on this scheduler.
    package func perform<Value>(_ body: () throws -> Value) rethrows -> Value {
        let outer = dst_simulation()
        let partitions = dst_partitions()
        dst_set_simulation(Unmanaged.passUnretained(self).toOpaque(), partitionCount)
        defer { dst_set_simulation(outer, partitions) }
        return try body()
    }

    // MARK: Process-wide hooks

    private static let isPrepared = Mutex(false)

    private static var running: SimulatedTime? {
        dst_simulation().map { Unmanaged<SimulatedTime>.fromOpaque($0).takeUnretainedValue() }
    }

    private static func prepareProcess() {
        isPrepared.withLock { isPrepared in
            guard !isPrepared else { return }
            isPrepared = true
            dst_tasks_take { simulation, job in
                guard let simulation, let job else { return }
                Unmanaged<SimulatedTime>.fromOpaque(simulation).takeUnretainedValue().add(job)
            }
            ProcessOverrides.replace(
                with: ProcessOverrides.Replacement(
                    random: { running?.random.next() ?? 0 },
                    disk: { name in
                        let thread = SimulatedDiskThread(running, name)
                        return { thread.add($0) }
                    },
                    isTight: { running?.isTight($0) ?? false }))
        }
    }
}

/// An event that can be scheduled any number of times without allocating a closure.
protocol SimulatedEvent: AnyObject {
    func fire()
}

/// A simulated disk thread: runs its jobs in order, each after a random delay.
private final class SimulatedDiskThread: SimulatedEvent, @unchecked Sendable {
    private let time: SimulatedTime?
    private let processor: SimulatedProcessor?
    private var jobs = Deque<DiskThread.Job>()
    private var isBusy = false
    private let mayLag: Bool
    private let isSyncing: Bool

    init(_ time: SimulatedTime?, _ name: String) {
        self.time = time
        processor = time?.processor
        mayLag = time?.isLagging(name) ?? false
        isSyncing = ["raft-log", "-small", "-large", "-delete"].contains(where: name.hasSuffix)
    }

    func add(_ job: @escaping DiskThread.Job) {
        jobs.append(job)
        if !isBusy { scheduleNext() }
    }

    private func scheduleNext() {
        guard let time, !jobs.isEmpty else { return }
        isBusy = true
        let slowness =
            (processor.flatMap { time.slowDisks[$0.node] } ?? 0) + (mayLag ? time.lag : 0)
        let delay: UInt64 = isSyncing ? time.syncDelay : 0
        time.after(delay + time.randomDelay(upTo: time.diskLatencyMax + slowness), self)
    }

    func fire() {
        if let processor { processor.run { self.work() } } else { work() }
    }

    private func work() {
        isBusy = false
        jobs.popFirst()?()
        time?.afterDiskJob?()
        if !isBusy { scheduleNext() }
    }
}
