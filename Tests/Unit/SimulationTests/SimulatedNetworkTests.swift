import Core
import Logging
import Synchronization
import Testing
import Wire

@testable import Simulation

@Suite struct SimulatedNetworkTests {
    private let time = SimulatedTime(seed: 1)
    private let identity = PeerIdentity(node: NodeID(high: 1, low: 1), role: .coordinator)

    private func start(_ name: String, in network: SimulatedNetwork) -> SimulatedLoop {
        let clocks = SimulatedClocks(time)
        let loop = SimulatedLoop(time, clocks: clocks)
        let server = WireServer(
            certificates: NodeCertificates(joining: identity, clocks: clocks),
            logger: Logger(label: name), settings: WireSettings(), cluster: { nil })
        network.listen(
            "\(name):9000", .init(name: name, identity: identity, loop: loop, server: server))
        return loop
    }

    /// What a dead one had queued would be taken for the words of the next process of its name.
    @Test(arguments: [false, true])
    func `a process gets the connection that it has dialed unless it has exited`(hasEnded: Bool) {
        let network = SimulatedNetwork(time)
        let isConnected = Mutex<Bool?>(nil)
        _ = start("callee", in: network)
        let loop = start("caller", in: network)
        let place = HostPort(host: "callee", port: 9000)
        network.connect(from: "caller", identity, loop, to: place, timeout: 1_000)
            .whenComplete { result in isConnected.withLock { $0 = (try? result.get()) != nil } }
        if hasEnded {
            network.disconnect("caller:9000", "caller", resets: true)
            _ = start("caller", in: network)
        }
        time.run(until: SimulatedTime.milliseconds(10))
        #expect(isConnected.withLock { $0 } == !hasEnded)
        for name in ["caller", "callee"] { network.disconnect("\(name):9000", name, resets: true) }
        time.run(until: SimulatedTime.milliseconds(20))
    }
}
