import Core
import Foundation
import Migration

/// A file that is damaged or cannot be read. Another drive may make up for it, whereas a
/// `SourceError` ends the request.
struct VolumeFault: Error, Equatable, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }

    static func invalid(_ subject: String) -> VolumeFault { VolumeFault("invalid \(subject)") }

    /// A shortage in this process says nothing about the file.
    static func system(_ code: Int32, at path: String) -> any Error {
        let text = "\(path.printable): \(String(cString: strerror(code)))"
        let isTransient = [EMFILE, ENFILE, ENOMEM, EINTR, EAGAIN].contains(code)
        return isTransient ? SourceError.unavailable(text) : VolumeFault(text)
    }

    /// Returns a fault as a value, and throws other errors.
    static func catching<Value>(_ body: () throws -> Value) throws -> Result<Value, VolumeFault> {
        do { return .success(try body()) } catch let fault as VolumeFault { return .failure(fault) }
    }
}

extension SourceError {
    init(reading error: any Error) { self = error as? SourceError ?? .unreadable("\(error)") }
}
