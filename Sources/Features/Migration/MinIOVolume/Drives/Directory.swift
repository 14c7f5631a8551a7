import Core
import Foundation
import Migration

/// An open directory. All access to a drive goes through it, one name at a time and without
/// following links, so no name leads out of it. Blocks.
///
/// `nil` means that an entry does not exist. Every other failure throws.
final class Directory {
    private static let flags = O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY

    private let descriptor: Int32
    /// For messages.
    let path: String

    private init(_ descriptor: Int32, path: String) {
        (self.descriptor, self.path) = (descriptor, path)
    }

    deinit { close(descriptor) }

    /// A path from the configuration, which may be a link.
    static func root(_ path: String) throws -> Directory? {
        let descriptor = openat(AT_FDCWD, path, flags | O_DIRECTORY)
        if descriptor >= 0 { return Directory(descriptor, path: path) }
        if errno == ENOENT || errno == ENOTDIR { return nil }
        throw VolumeFault.system(errno, at: path)
    }

    static func isName(_ name: [UInt8]) -> Bool {
        !name.contains { $0 == 0 || $0 == .slash }
            && (name.count > 2 || name.contains { $0 != .dot })
    }

    func child(_ name: [UInt8]) throws -> Directory? {
        let result = call(name) { openat(descriptor, $0, Self.flags | O_NOFOLLOW | O_DIRECTORY) }
        if result >= 0 { return Directory(result, path: path(of: name)) }
        guard -result == ENOTDIR || -result == ELOOP else { return try absent(name, -result) }
        guard try status(of: name)?.type == S_IFLNK else { return nil }
        throw VolumeFault("\(path(of: name).printable) is a symbolic link, which is not followed")
    }

    func descend(_ names: some Sequence<[UInt8]>) throws -> Directory? {
        try names.reduce(self as Directory?) { try $0?.child($1) }
    }

    /// - Returns: `nil` also for a directory, which belongs to another key.
    func file(_ name: [UInt8]) throws -> RegularFile? {
        guard let status = try status(of: name), status.type != S_IFDIR else { return nil }
        guard status.type == S_IFREG else {
            throw VolumeFault("\(path(of: name).printable) is not a regular file")
        }
        let result = call(name) { openat(descriptor, $0, Self.flags | O_NOFOLLOW) }
        guard result >= 0 else { return try absent(name, -result) }
        return RegularFile(result, count: Int(status.st_size), path: path(of: name))
    }

    func status(of name: [UInt8]) throws -> stat? {
        var status = stat()
        let result = call(name) { fstatat(descriptor, $0, &status, AT_SYMLINK_NOFOLLOW) }
        return result == 0 ? status : try absent(name, -result)
    }

    /// Changes when entries are added or removed.
    func stamp() throws -> [Int] {
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { throw VolumeFault.system(errno, at: path) }
        return [
            Int(truncatingIfNeeded: status.st_ino), status.st_ctim.tv_sec, status.st_ctim.tv_nsec,
        ]
    }

    /// - Parameter body: Gets each name, in no order, and its `S_IFMT` bits.
    func forEachEntry(_ body: ([UInt8], mode_t) throws -> Void) throws {
        let own = openat(descriptor, ".", Self.flags | O_DIRECTORY)
        guard own >= 0, let stream = fdopendir(own) else {
            defer { if own >= 0 { close(own) } }
            throw VolumeFault.system(errno, at: path)
        }
        defer { closedir(stream) }
        // An entry can be shorter than `dirent`, so its name must not be copied as a tuple.
        let nameOffset = MemoryLayout<dirent>.offset(of: \.d_name) ?? 0
        errno = 0
        while let entry = readdir(stream) {
            let start = (UnsafeRawPointer(entry) + nameOffset).assumingMemoryBound(to: CChar.self)
            let name = Array(UnsafeRawBufferPointer(start: start, count: strlen(start)))
            let stated = mode_t(entry.pointee.d_type) << 12
            if Self.isName(name), let type = stated != 0 ? stated : try status(of: name)?.type {
                try body(name, type)
            }
            errno = 0
        }
        guard errno == 0 else { throw VolumeFault.system(errno, at: path) }
    }

    /// - Returns: Its size; 0 if there is no such regular file.
    func removeFile(_ name: [UInt8]) throws -> Int {
        guard let status = try status(of: name), status.type == S_IFREG else { return 0 }
        let result = call(name) { unlinkat(descriptor, $0, 0) }
        return result == 0 ? Int(status.st_size) : try absent(name, -result) ?? 0
    }

    /// - Returns: Whether the directory is gone.
    func removeIfEmpty(_ name: [UInt8]) throws -> Bool {
        let result = call(name) { unlinkat(descriptor, $0, AT_REMOVEDIR) }
        if [ENOTEMPTY, EEXIST, EBUSY, ENOTDIR].contains(-result) { return false }
        return try result == 0 || absent(name, -result) ?? true
    }

    private func path(of name: [UInt8]) -> String { "\(path)/\(name.text)" }

    /// - Returns: The result, or the negated error number.
    private func call(_ name: [UInt8], _ body: (UnsafePointer<CChar>) -> Int32) -> Int32 {
        guard Self.isName(name) else { return -ENOENT }
        let terminated = name.map { CChar(truncatingIfNeeded: $0) } + [0]
        return withExtendedLifetime(terminated) {
            let result = body(terminated)
            return result < 0 ? -errno : result
        }
    }

    private func absent<Value>(_ name: [UInt8], _ code: Int32) throws -> Value? {
        if code == ENOENT || code == ENAMETOOLONG { return nil }
        throw VolumeFault.system(code, at: path(of: name))
    }
}

/// A file that is open for reading.
final class RegularFile: ByteRanges {
    private let descriptor: Int32
    let count: Int
    let path: String

    fileprivate init(_ descriptor: Int32, count: Int, path: String) {
        (self.descriptor, self.count, self.path) = (descriptor, count, path)
    }

    deinit { close(descriptor) }

    func prefix(of range: Range<Int>) throws -> ArraySlice<UInt8> {
        try [UInt8](unsafeUninitializedCapacity: range.count) { buffer, filled in
            let result = pread(descriptor, buffer.baseAddress, range.count, off_t(range.lowerBound))
            guard result > 0 else { throw VolumeFault.system(result == 0 ? EIO : errno, at: path) }
            filled = result
        }[...]
    }
}

extension stat {
    var type: mode_t { st_mode & S_IFMT }
}
