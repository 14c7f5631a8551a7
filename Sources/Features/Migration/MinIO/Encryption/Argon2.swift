import Foundation
import S3

/// Argon2id with the parameters of MinIO's admin API, from the system's library. That is loaded on
/// use, so a node starts without it, and installing it needs no restart.
package enum Argon2 {
    package static let memoryBytes = 64 << 20
    private static let passes: UInt32 = 1
    private static let lanes: UInt32 = 4
    private static let keyBytes = 32

    private typealias Hash =
        @convention(c) (
            UInt32, UInt32, UInt32, UnsafeRawPointer?, Int, UnsafeRawPointer?, Int,
            UnsafeMutableRawPointer?, Int
        ) -> Int32

    /// Blocks.
    package static func key(password: [UInt8], salt: [UInt8]) throws -> [UInt8] {
        let library = dlopen("libargon2.so.1", RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE)
        defer { if let library { dlclose(library) } }
        guard let library, let symbol = dlsym(library, "argon2id_hash_raw") else {
            throw S3Error(
                .notImplemented,
                "The gateway cannot load libargon2.so.1, which this request needs. Install the "
                    + "package libargon2-1 or libargon2.")
        }
        var key = [UInt8](repeating: 0, count: keyBytes)
        let status = unsafeBitCast(symbol, to: Hash.self)(
            passes, UInt32(memoryBytes >> 10), lanes, password, password.count, salt, salt.count,
            &key, keyBytes)
        guard status == 0 else {
            throw S3Error(
                .serviceUnavailable, "Argon2 failed with code \(status). Retry the request.")
        }
        return key
    }
}
