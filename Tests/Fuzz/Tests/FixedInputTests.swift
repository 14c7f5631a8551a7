import Foundation
import Testing

extension FuzzTarget: CustomTestStringConvertible {
    var testDescription: String { name }
}

/// What scripts/fuzz feeds, without libFuzzer: a few inputs of each target, always the same ones.
///
/// A target that does not take an input stops the process. The input is in a file then, for
/// `scripts/fuzz --replay`: see ../README.md.
@Suite(.serialized) struct FixedInputTests {
    /// One in so many of the inputs of a short run of scripts/fuzz, and at least so many: meant to
    /// take 30 to 60 s in all, in a debug build on one core.
    static let shortRunShare = 3
    static let inputCountMin = 60

    static func inputCount(of target: FuzzTarget) -> Int {
        max(inputCountMin, target.runCount / shortRunShare)
    }

    @Test(arguments: FuzzTarget.all)
    func `every fuzz target survives the generated inputs`(target: FuzzTarget) async throws {
        let file = try #require(InputFile(of: target))
        let areHeld = await onThread {
            var maker = InputMaker(seeds: target.seeds())
            for _ in 0..<Self.inputCount(of: target) {
                let input = maker.next()
                guard file.hold(input) else { return false }
                target.run(input)
            }
            return true
        }
        file.remove()
        #expect(areHeld, "no room for an input in \(file.path)")
    }

    /// Found by libFuzzer, where a target demanded more than is promised.
    static let found: [(name: String, input: [UInt8])] = [
        ("s3-xml", Array("<a><b:c:d/></a>".utf8)),
        ("s3-values", [3] + "/99%a9C".utf8),
        (
            "chunk-recovery",
            [0, 0xF8, 0xD8, 7, 9, 1, 0x40, 0xD8, 5, 0, 3, 0, 0x90, 0, 9, 2, 1, 0x10, 0, 1]
        ),
    ]

    @Test(arguments: found)
    func `an input that once crashed a fuzz target no longer does`(name: String, input: [UInt8])
        throws
    {
        try #require(FuzzTarget.all.first { $0.name == name }).run(input)
    }

    /// Some targets wait for a task: not on one of the few threads that run tasks.
    private func onThread(_ body: @escaping @Sendable () -> Bool) async -> Bool {
        await withCheckedContinuation { continuation in
            Thread.detachNewThread { continuation.resume(returning: body()) }
        }
    }
}
