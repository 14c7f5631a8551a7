import Core
import Crypto
import Foundation
import Logging
import Synchronization
import Testing
import X509

@testable import Wire

private final class SettableClocks: Clocks {
    let seconds = Atomic<Int64>(2_000_000_000)
    var wall: WallTime { WallTime(milliseconds: seconds.load(ordering: .relaxed) * 1000) }
    var monotonic: MonotonicTime { MonotonicTime(milliseconds: 0) }
}

final class CertificateReloaderTests {
    private let clocks = SettableClocks()
    private let directory = FileManager.default.temporaryDirectory.appending(path: "\(UUID())")
    private let files: CertificateFiles
    private let key = P256.Signing.PrivateKey()

    init() throws {
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        files = CertificateFiles(chain: directory.path + "/chain", key: directory.path + "/key")
        try write(key)
        try writeCertificate(key, valid: -10...1000)
    }

    deinit { try? FileManager.default.removeItem(at: directory) }

    private func write(_ key: P256.Signing.PrivateKey) throws {
        try key.pemRepresentation.write(toFile: files.key, atomically: true, encoding: .utf8)
    }

    /// - Parameter valid: Seconds from the start of the test.
    private func writeCertificate(_ key: P256.Signing.PrivateKey, valid: ClosedRange<Double>) throws
    {
        let name = try DistinguishedName { CommonName("test") }
        try Certificate(
            version: .v3, serialNumber: .init(), publicKey: .init(key.publicKey),
            notValidBefore: Date(timeIntervalSince1970: 2e9 + valid.lowerBound),
            notValidAfter: Date(timeIntervalSince1970: 2e9 + valid.upperBound), issuer: name,
            subject: name, signatureAlgorithm: .ecdsaWithSHA256, extensions: .init(),
            issuerPrivateKey: .init(key)
        ).serializeAsPEM().pemString.write(toFile: files.chain, atomically: true, encoding: .utf8)
    }

    private func start() throws -> CertificateReloader {
        try CertificateReloader(
            files, clocks: clocks, logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
    }

    private func lifetime(_ reloader: CertificateReloader) -> Int64 {
        reloader.expiry.milliseconds / 1000 - 2_000_000_000
    }

    @Test func `a mismatch while key and certificate are being replaced is not a failure`() throws {
        let reloader = try start()
        let next = P256.Signing.PrivateKey()
        // After 2049, dates have another encoding.
        try writeCertificate(next, valid: -10...1e9)
        reloader.check(isRequested: false)
        #expect(lifetime(reloader) == 1000)
        try write(next)
        reloader.check(isRequested: false)
        #expect(lifetime(reloader) == 1_000_000_000 && reloader.failureCount == 0)
    }

    @Test func `a lasting failure is reported once, and again on request`() throws {
        let reloader = try start()
        try write(P256.Signing.PrivateKey())
        for _ in 0..<10 { reloader.check(isRequested: false) }
        #expect(reloader.failureCount == 1)
        #expect(reloader.problems.first?.contains("does not match") == true)
        reloader.check(isRequested: true)
        #expect(reloader.failureCount == 2 && lifetime(reloader) == 1000)
        try write(key)
        reloader.check(isRequested: false)
        #expect(reloader.failureCount == 2 && reloader.problems.isEmpty)
    }

    @Test func `a certificate that is not yet valid is loaded once it becomes valid`() throws {
        let reloader = try start()
        try writeCertificate(key, valid: 100...2000)
        reloader.check(isRequested: true)
        #expect(lifetime(reloader) == 1000 && reloader.failureCount == 1)
        clocks.seconds.add(100, ordering: .relaxed)
        reloader.check(isRequested: false)
        #expect(lifetime(reloader) == 2000 && reloader.problems.isEmpty)
    }

    @Test func `a start allows five minutes of clock skew`() throws {
        try writeCertificate(key, valid: 300...2000)
        #expect(try lifetime(start()) == 2000)
        try writeCertificate(key, valid: 301...2000)
        #expect(throws: CertificateFileError.self) { try start() }
    }

    @Test func `a certificate that expires in use is a problem`() throws {
        let reloader = try start()
        clocks.seconds.add(1001, ordering: .relaxed)
        #expect(
            reloader.problems == ["the HTTPS certificate expired at 2033-05-18T03:50:00Z; renew it"]
        )
    }
}
