import ArgumentParser
import Core

/// A duration on the command line, written as in the settings.
struct DurationOption: ExpressibleByArgument, ExpressibleByStringLiteral, CustomStringConvertible {
    let description: String

    init(argument: String) { description = argument }

    init(stringLiteral text: String) { description = text }

    var defaultValueDescription: String { description }

    /// - Throws: `ValidationError`, which names `flag`.
    func value(of flag: String) throws -> Duration {
        guard let duration = DurationText.parse(description) else {
            throw ValidationError(
                "\(flag): '\(description.printable)' is not a duration; use a number and a unit, "
                    + "such as 30s or 1h30m")
        }
        return duration
    }
}

extension DurationOption {
    /// `--timeout` is what the commands with a `--wait` switch call it.
    static var waitNames: NameSpecification { [.long, .customLong("timeout")] }
}
