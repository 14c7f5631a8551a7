import Core
import Foundation
import Messages
import Testing

@testable import Catalogue

struct ConversionControlTests {
    @Test func `the lease changes owner only when it is released or was not renewed`() throws {
        let scratch = try ScratchDirectory(isInMemory: true)
        let store = try SystemStore.open(path: scratch.file("system"))
        var make = CommandMaker()
        _ = try store.apply(
            make.system {
                $0.initialize.cluster = Data(repeating: 7, count: 16)
                $0.initialize.settings = .with {
                    ($0.partitionCount, $0.replicationFactor) = (4096, 3)
                }
                $0.initialize.ranges = [.with { $0.range = 1 }]
            })
        func send(_ change: ProtoControlConversion.OneOf_Change) throws -> ProtoCatalogueFailure {
            try store.apply(make.system { $0.controlConversion.change = change }).failure
        }
        func take(_ gateway: Data, expired: UInt64 = 0) throws -> Bool {
            try send(.lease(.with { ($0.gateway, $0.expiredRenewals) = (gateway, expired) }))
                == .none
        }
        #expect(try send(.isPaused(true)) == .invalidCommand)
        _ = try store.apply(
            make.system { $0.raiseFeatureVersion.version = UInt32(FeatureVersion.interoperability) }
        )
        let (first, second) = (Data(repeating: 1, count: 16), Data(repeating: 255, count: 16))
        #expect(try [take(first), take(second), take(first)] == [true, false, true])
        #expect(try [take(second, expired: 1), take(second, expired: 2)] == [false, true])
        _ = try send(.release(first))
        #expect(
            try store.runQuery { $0.getConversionControl = .init() }.conversionControl.owner
                == second)
        _ = try send(.release(second))
        #expect(try take(first))
        #expect(try send(.bytesPerSecond(.max)) == .invalidCommand)
        withExtendedLifetime(scratch) {}
    }
}
