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
        return RegularFile(result, status: status, path: path(of: name))
    }

    func status(of name: [UInt8]) throws -> stat? {
        var status = stat()
        let result = call(name) { fstatat(descriptor, $0, &status, AT_SYMLINK_NOFOLLOW) }
        return result == 0 ? status : try absent(name, -result)
    }

    func status() throws -> stat {
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { throw VolumeFault.system(errno, at: path) }
        return status
    }

    func isEmpty() throws -> Bool {
        struct Found: Error {}
        do { try forEachEntry { _, _ in throw Found() } } catch is Found { return false }
        return true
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

    /// Creates the directory unless it exists.
    func makeChild(_ name: [UInt8]) throws -> Directory? {
        try create(name) { mkdirat(descriptor, $0, 0o755) }
        return try child(name)
    }

    /// Creates an empty file unless the name exists.
    func makeFile(_ name: [UInt8]) throws {
        try create(name) {
            let file = openat(descriptor, $0, Self.flags | O_CREAT | O_EXCL, 0o644)
            return file < 0 ? file : close(file)
        }
    }

    private func create(_ name: [UInt8], _ body: (UnsafePointer<CChar>) -> Int32) throws {
        let code = -call(name, body)
        guard code == 0 || code == EEXIST else {
            throw VolumeFault.system(code, at: path(of: name))
        }
    }

    /// - Returns: Its size; 0 if there is no such regular file.
    /// - Throws: `SourceError.changed` if it has another `stamp` than the given one.
    func removeFile(_ name: [UInt8], stamp: [Int]? = nil) throws -> Int {
        guard let status = try status(of: name), status.type == S_IFREG else { return 0 }
        guard stamp == nil || stamp == status.stamp else { throw SourceError.changed }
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
    let status: stat
    let path: String

    var count: Int { Int(status.st_size) }

    fileprivate init(_ descriptor: Int32, status: stat, path: String) {
        (self.descriptor, self.status, self.path) = (descriptor, status, path)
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

    /// Changes when a file is written or replaced, or a directory gains or loses an entry.
    var stamp: [Int] { [Int(truncatingIfNeeded: st_ino), Int(st_size), st_ctim.nanoseconds] }
}

extension timespec {
    /// Since 1970. Times before that year, or after 2242, count as those limits.
    var nanoseconds: Int { tv_sec < 0 ? 0 : min(tv_sec, 1 << 33) * 1_000_000_000 + tv_nsec }
}
