import Foundation

/// A file of whole lines that is renamed to `PATH.1`, `PATH.2` and so on when it is full.
///
/// Each append locks the file and checks that the path still names it. So several gateways may
/// share a path, and the file may be moved, truncated or deleted from outside.
package struct RotatingFile: ~Copyable {
    package struct Failure: Error, CustomStringConvertible {
        package let description: String

        package init(_ action: String, _ path: String, code: Int32 = errno) {
            description =
                "cannot \(action) \(path): \(String(cString: strerror(code)).lowercased())"
        }
    }

    /// Times that one append follows the path to a new file.
    private static let reopeningsMax = 8
    private static let lineFeed = UInt8(ascii: "\n")

    private let path: String
    private let bytesMax: Int
    private let keep: Int
    private var descriptor: Int32

    /// - Parameter keep: The number of rotated files, at least 1.
    init(path: String, bytesMax: Int, keep: Int) throws(Failure) {
        let descriptor = try Self.open(path)
        // Rotation renames the file, not a symbolic link to it.
        self.path = URL(fileURLWithPath: path).resolvingSymlinksInPath().path
        self.bytesMax = bytesMax
        self.keep = keep
        self.descriptor = descriptor
    }

    deinit { close(descriptor) }

    /// Appends whole lines from the start of `lines`, at least one.
    ///
    /// - Returns: The number of bytes appended.
    mutating func append(_ lines: ArraySlice<UInt8>) throws(Failure) -> Int {
        for _ in 0..<Self.reopeningsMax {
            if let count = try appendIfCurrent(lines) { return count }
            let next = try Self.open(path)
            close(descriptor)
            descriptor = next
        }
        throw Failure("append to", path, code: EBUSY)
    }

    func sync() throws(Failure) {
        guard fsync(descriptor) == 0 else { throw Failure("sync", path) }
    }

    private static func open(_ path: String) throws(Failure) -> Int32 {
        let descriptor = Foundation.open(path, O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC, 0o640)
        guard descriptor >= 0 else { throw Failure("open", path) }
        return descriptor
    }

    /// - Returns: `nil` if the path no longer names the open file.
    private func appendIfCurrent(_ lines: ArraySlice<UInt8>) throws(Failure) -> Int? {
        guard flock(descriptor, LOCK_EX) == 0 else { throw Failure("lock", path) }
        defer { flock(descriptor, LOCK_UN) }
        var (opened, named) = (stat(), stat())
        guard fstat(descriptor, &opened) == 0 else { throw Failure("inspect", path) }
        guard stat(path, &named) == 0,
            (opened.st_dev, opened.st_ino) == (named.st_dev, named.st_ino)
        else { return nil }
        let size = try endLastLine(size: Int(opened.st_size))
        if let end = lines.prefix(max(0, bytesMax - size)).lastIndex(of: Self.lineFeed) {
            return try write(lines[...end], at: size)
        }
        if size == 0, let end = lines.firstIndex(of: Self.lineFeed) {
            return try write(lines[...end], at: size)
        }
        try rotate()
        return nil
    }

    /// Ends a line that a crash cut short, so that it does not spoil the next.
    ///
    /// - Returns: The new size.
    private func endLastLine(size: Int) throws(Failure) -> Int {
        var last = Self.lineFeed
        guard size == 0 || pread(descriptor, &last, 1, off_t(size - 1)) >= 0 else {
            throw Failure("read", path)
        }
        return last == Self.lineFeed ? size : size + (try write([Self.lineFeed], at: size))
    }

    /// After a short write, as on a full disk, the partial line is removed.
    private func write(_ lines: ArraySlice<UInt8>, at size: Int) throws(Failure) -> Int {
        let (count, code) = lines.withUnsafeBytes {
            (Foundation.write(descriptor, $0.baseAddress, $0.count), errno)
        }
        guard count >= 0 else { throw Failure("write to", path, code: code) }
        guard count < lines.count else { return count }
        let end = lines.prefix(count).lastIndex(of: Self.lineFeed)
        let kept = end.map { $0 + 1 - lines.startIndex } ?? 0
        guard ftruncate(descriptor, off_t(size + kept)) == 0 else {
            throw Failure("truncate", path)
        }
        guard kept > 0 else { throw Failure("write to", path, code: ENOSPC) }
        return kept
    }

    /// Shifts files only up to the first unused number, so that retrying a failed rotation does not
    /// push out more old files.
    private func rotate() throws(Failure) {
        try sync()
        let last = (1..<keep).first { access("\(path).\($0)", F_OK) != 0 } ?? keep
        for number in (1...last).reversed() {
            let source = number == 1 ? path : "\(path).\(number - 1)"
            guard rename(source, "\(path).\(number)") == 0 else { throw Failure("rename", source) }
        }
    }
}
