import Foundation

/// `open(2)` for files without which a node exits. While no file descriptor is free it waits, for
/// up to a minute: that is no fault of the disk, and ends when connections close. Blocks.
///
/// - Returns: The descriptor, or -1 with `errno` set.
package func openWaiting(_ path: UnsafePointer<CChar>, _ flags: Int32, _ mode: mode_t = 0) -> Int32
{
    for _ in 0..<3000 {
        let descriptor = open(path, flags, mode)
        if descriptor >= 0 || errno != EMFILE && errno != ENFILE { return descriptor }
        usleep(20_000)
    }
    return open(path, flags, mode)
}
