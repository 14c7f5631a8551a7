import Core
import Testing

@testable import Gateway

@Suite struct AccountAllowanceTests {
    private static let piece = 64 << 10
    private var gateways: [AccountAllowance] = []
    private var milliseconds = 0
    private var now: MonotonicTime { MonotonicTime(milliseconds: UInt64(1_000_000 + milliseconds)) }

    private mutating func start(_ count: Int, requests: Int? = nil, bandwidth: Int? = nil) {
        var allowance = AccountAllowance(gatewayRequestsMax: 32)
        allowance.configure(requestRate: requests, bytesPerSecond: bandwidth, gateways: count)
        gateways = Array(repeating: allowance, count: count)
    }

    /// By 5 ms. The gateways report at different moments.
    private mutating func advance() {
        milliseconds += 5
        for sender in gateways.indices
        where milliseconds % ThrottleLimits.reportMilliseconds == sender * 15 {
            let consumption = gateways[sender].takeUnreported()
            for other in gateways.indices where other != sender {
                gateways[other].chargeRemote(consumption, at: now)
            }
        }
    }

    /// Sends requests until one is refused, and returns how many were admitted.
    private mutating func exhaust(_ gateway: Int) -> Int {
        var count = 0
        while gateways[gateway].begin(isPaced: false, at: now) == nil {
            gateways[gateway].end(isPaced: false)
            count += 1
        }
        return count
    }

    @Test mutating func `an idle account saves one second, and refusals cost nothing`() {
        start(1, requests: 50)
        var counts: [Int] = []
        for pause in [0, 0, 100, 3_600_000] {
            milliseconds += pause
            counts.append(exhaust(0))
        }
        #expect(counts == [50, 0, 5, 50])
        #expect(!gateways[0].hasUnreported)
    }

    @Test(arguments: [1, 2, 3], [1, 200])
    mutating func `any number of gateways admits the rate, and none starves`(used: Int, rate: Int) {
        start(3, requests: rate)
        var counts = Array(repeating: 0, count: used)
        while milliseconds < 30_000 {
            for gateway in 0..<used { counts[gateway] += exhaust(gateway) }
            advance()
        }
        #expect((30 * rate...33 * rate).contains(counts.reduce(0, +)))
        #expect(counts.allSatisfy { $0 >= 4 * rate })
    }

    @Test(arguments: [1, 3])
    mutating func `transfers on any number of gateways share the bandwidth`(used: Int) {
        start(3, bandwidth: 100 * Self.piece)
        var streams = Array(repeating: (pieces: 0, readyAt: 0), count: used)
        while milliseconds < 30_000 {
            for index in 0..<used {
                while streams[index].readyAt <= milliseconds {
                    let delay = gateways[index].pace(Self.piece, at: now)
                    streams[index] = (streams[index].pieces + 1, milliseconds + delay)
                }
            }
            advance()
        }
        #expect((3_000...3_200).contains(streams.reduce(0) { $0 + $1.pieces }))
        #expect(streams.allSatisfy { $0.pieces >= 450 })
    }

    @Test mutating func `a backlog refuses new transfers, and stalls none`() {
        start(1, bandwidth: Self.piece)
        let delays = (0..<500).map { _ in gateways[0].pace(Self.piece, at: now) }
        #expect(delays.prefix(3) == [0, 1_000, 2_000] && delays.max() == 4_000)
        #expect(gateways[0].refusal(isPaced: true, at: now) == .bandwidth)
        #expect(gateways[0].refusal(isPaced: false, at: now) == nil)
        milliseconds += 60_000
        #expect(gateways[0].refusal(isPaced: true, at: now) == nil)
    }

    @Test mutating func `an account has a quarter of the slots, and its transfers an eighth`() {
        start(1, bandwidth: Self.piece)
        let refusals = (0..<10).map { gateways[0].begin(isPaced: $0 < 5, at: now) }
        #expect(refusals == [nil, nil, nil, nil, .bandwidth, nil, nil, nil, nil, .concurrency])
        gateways[0].end(isPaced: true)
        #expect(gateways[0].refusal(isPaced: true, at: now) == nil)
    }

    @Test mutating func `only a new rate forgives the debt`() {
        start(1, requests: 10)
        let counts = [10, 10, 20].map { rate in
            gateways[0].configure(requestRate: rate, bytesPerSecond: nil, gateways: 2)
            return exhaust(0)
        }
        #expect(counts == [10, 0, 20])
    }
}
