import ArgumentParser
import Core

/// Resolves the words that name a subcommand before the parser sees them: it accepts the usual
/// synonyms of a verb, and suggests a command for a word that is none. Pure.
enum CommandWords {
    struct Unknown: Error, CustomStringConvertible {
        let description: String
    }

    /// A command has at most one verb of each group, and any of the others selects it.
    private static let synonyms: [[String]] = [
        ["list", "ls"], ["create", "add"], ["delete", "remove", "revoke", "rm"],
    ]

    static func resolve(_ arguments: [String], in root: any ParsableCommand.Type) throws(Unknown)
        -> [String]
    {
        var arguments: [String] = arguments
        var command: any ParsableCommand.Type = root
        var path: String = root._commandName
        for (index, word) in arguments.enumerated() {
            let children: [any ParsableCommand.Type] = command.configuration.subcommands
            if children.isEmpty || word.hasPrefix("-") { break }
            if word == "help" { continue }
            guard let child = child(named: word, among: children) else {
                if command.configuration.defaultSubcommand != nil { break }
                throw Unknown(description: message(for: word, after: path, among: children))
            }
            arguments[index] = child._commandName
            (command, path) = (child, "\(path) \(child._commandName)")
        }
        return arguments
    }

    private static func names(of command: any ParsableCommand.Type) -> [String] {
        [command._commandName] + command.configuration.aliases
    }

    private static func child(named word: String, among children: [any ParsableCommand.Type])
        -> (any ParsableCommand.Type)?
    {
        let group: [String] = synonyms.first { $0.contains(word) } ?? []
        return children.first { names(of: $0).contains(word) }
            ?? children.first { group.contains($0._commandName) }
    }

    private static func message(
        for word: String, after path: String, among children: [any ParsableCommand.Type]
    ) -> String {
        let shown: [any ParsableCommand.Type] = children.filter { $0.configuration.shouldDisplay }
        // The word may be a command one level down, as `create` is.
        var guesses: [String] = shown.compactMap { parent in
            child(named: word, among: parent.configuration.subcommands).map {
                "\(parent._commandName) \($0._commandName)"
            }
        }
        if guesses.isEmpty {
            let nearest = Suggestion.nearest(to: word.lowercased(), among: shown.flatMap(names))
            guesses = nearest.map { [$0] } ?? []
        }
        let advice: String =
            guesses.isEmpty
            ? "Its commands are: \(shown.map { $0._commandName }.joined(separator: ", "))."
            : "Did you mean \(guesses.map { "`\(path) \($0)`" }.joined(separator: " or "))?"
        return "Error: `\(path)` has no command '\(word.prefix(100).printable)'. \(advice)\n"
            + "  See '\(path) --help' for more information."
    }
}
