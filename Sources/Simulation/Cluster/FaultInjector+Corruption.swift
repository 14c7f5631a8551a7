import Catalogue
import Core
import Foundation

/// Damage to a coordinator's files.
extension FaultInjector {
    private static let pageBytes: Int = 4096

    func corrupt(_ fault: InjectedFault, _ name: String, down: UInt64, seed: UInt64) {
        // Without checksums, only a comparison would find the damage.
        guard let node = nodeThatMayFail(name), let host = node.process?.consensus,
            host.ranges.allSatisfy({ host.store(of: $0)?.hasChecksums == true }),
            host.memberships.allSatisfy({ $0.voters.count >= 3 })
        else { return }
        note(fault)
        crash(node, losesPower: false)
        node.isCorrupted = true
        var random = SeededRandom(seed: seed)
        do {
            try seed % 4 == 0 ? corruptLog(of: node, &random) : corruptCatalogue(of: node, &random)
        } catch {
            failure = "\(name): its files cannot be changed: \(error)"
        }
        start(node, after: down)
    }

    private func corruptLog(of node: SimulatedNode, _ random: inout SeededRandom) throws {
        guard let name = try node.logDisk.list().sorted().randomElement(using: &random),
            let last = node.logDisk.bytes(of: name)?.lastIndex(where: { $0 != 0 })
        else { return }
        let offset: Int = .random(in: 0...last, using: &random)
        note("a bit flips at \(offset) of \(name)")
        node.logDisk.flipBit(.random(in: 0..<8, using: &random), ofByte: offset, in: name)
    }

    private func corruptCatalogue(of node: SimulatedNode, _ random: inout SeededRandom) throws {
        let folder: String = node.directory + "/catalogue/"
        let names: [String] = try DataDirectory.files(in: folder).filter { !$0.hasSuffix("-shm") }
        guard let name = names.sorted().randomElement(using: &random) else { return }
        let file = try FileHandle(forUpdating: URL(filePath: folder + name))
        guard var bytes = try file.readToEnd(), !bytes.isEmpty else { return }
        let offset: Int = .random(in: bytes.indices, using: &random)
        if Bool.random(using: &random) {
            bytes[offset] ^= 1 << UInt8.random(in: 0..<8, using: &random)
        } else {
            let page: Int = offset - offset % Self.pageBytes
            bytes.resetBytes(in: page..<min(page + Self.pageBytes, bytes.count))
        }
        note("\(name) is damaged at \(offset)")
        try file.seek(toOffset: 0)
        try file.write(contentsOf: bytes)
        try file.close()
    }
}

extension ClusterSimulation {
    func expectIntactFiles(within milliseconds: UInt64) throws(CheckFailure) {
        for node in nodes where node.isCorrupted {
            let took: UInt64? = runUntil(atMost: milliseconds, pollingEvery: 1_000) {
                guard let host = node.process?.consensus else { return false }
                return host.ranges.allSatisfy {
                    (try? (host.store(of: $0) as? SQLiteStore)?.check()) != nil
                }
            }
            if took == nil { throw CheckFailure(text: "liveness: \(node.name) is still damaged") }
            node.isCorrupted = false
        }
    }
}
