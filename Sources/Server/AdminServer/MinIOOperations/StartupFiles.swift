import Core
import Foundation
import S3

/// The files that a node reads only when it starts, with digests of what they held then.
package struct StartupFiles: Sendable {
    private static let thread = DiskThread(name: "startup-files", jobCountMax: 16)

    private let digests: [(path: String, digest: [UInt8]?)]

    /// Blocks on disk I/O.
    package init(_ paths: [String]) { digests = paths.map { ($0, Self.digest(of: $0)) } }

    /// A file that can no longer be read does not count: container entry points delete secrets.
    func firstChanged() async throws -> String? {
        do {
            return try await Self.thread.run {
                digests.first { ![nil, $0.digest].contains(Self.digest(of: $0.path)) }?.path
            }
        } catch DiskThreadError.overloaded {
            throw S3Error(.slowDown)
        }
    }

    /// `nil` for a pipe, which can be read only once.
    private static func digest(of path: String) -> [UInt8]? {
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
            let file = FileHandle(forReadingAtPath: path),
            let bytes = try? file.read(upToCount: AdminLimits.startupFileBytes)
        else { return nil }
        return Digest.of(Array(bytes), .sha256)
    }
}
