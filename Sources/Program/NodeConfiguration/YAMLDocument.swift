import Core
import Foundation
import NodeSettings
import Yams

/// A configuration file: its settings, and the lines that they stand on.
struct YAMLDocument {
    static let bytesMax = 1 << 20
    private static let example = "use lines like node_type: storage"

    let path: String
    /// By setting key as written.
    private(set) var lines: [String: Int] = [:]
    /// By setting key; lists are joined by commas. Values that were refused are left out.
    private(set) var texts: [String: String] = [:]

    /// Reads the file and finds everything that is wrong with its shape.
    ///
    /// - Returns: `nil` where there is nothing to read values from.
    static func read(path: String, problems: inout [ConfigurationProblem]) -> YAMLDocument? {
        func refuse(_ place: String, _ text: String, _ advice: String) {
            problems.append(
                ConfigurationProblem(place: place, name: "", text: text, advice: advice))
        }
        let text: String
        do {
            text = try TextFile.read(path, bytesMax: bytesMax)
        } catch {
            refuse(path, error.text, error.advice)
            return nil
        }
        let failure: (line: Int, text: String)
        do {
            guard let root = try Yams.compose(yaml: text), root.null == nil else {
                return YAMLDocument(path: path, mapping: [:], problems: &problems)
            }
            if let mapping = root.mapping {
                return YAMLDocument(path: path, mapping: mapping, problems: &problems)
            }
            failure = (1, "is not a list of settings")
        } catch {
            failure = explain(error)
        }
        if let (line, mistake, advice) = commonMistake(in: text, upTo: failure.line) {
            refuse("\(path):\(line)", "is not YAML (\(mistake))", advice)
        } else {
            refuse("\(path):\(failure.line)", failure.text, example)
        }
        return nil
    }

    private init(
        path: String, mapping: Node.Mapping, problems: inout [ConfigurationProblem]
    ) {
        self.path = path
        let known = Setting.variableNames.map { $0.lowercased() }
        for (keyNode, value) in mapping {
            let line = keyNode.mark?.line ?? 1
            let key = keyNode.string ?? ""
            func refuse(_ text: String, _ advice: String) {
                problems.append(
                    ConfigurationProblem(
                        place: "\(path):\(line)", name: key, text: text, advice: advice))
            }
            guard known.contains(key) else {
                let plain = key.lowercased().replacing("-", with: "_")
                let nearest = Suggestion.nearest(to: plain, among: known.sorted())
                refuse(
                    "there is no such setting",
                    nearest.map { "did you mean \($0)?" } ?? Setting.referenceAdvice)
                continue
            }
            lines[key] = line
            let isList = Setting.all.contains { $0.key == key && $0.isList }
            if value.mapping != nil {
                refuse("has nested keys", "put one value after the colon")
            } else if let sequence = value.sequence {
                let items = sequence.compactMap { $0.scalar?.string }
                if !isList {
                    refuse("is a list", "put one value after the colon")
                } else if items.count < sequence.count {
                    refuse("has nested items", "use a list of plain values")
                } else {
                    texts[key] = items.joined(separator: ",")
                }
            } else if let text = value.scalar?.string, !text.trimmed.isEmpty, value.null == nil {
                texts[key] = text
            } else {
                refuse("is empty", "put a value after the colon or remove the line")
            }
        }
    }

    /// Never quotes the file, which may hold secrets.
    static func explain(_ error: any Error) -> (line: Int, text: String) {
        switch error as? YamlError {
        case .scanner(let context, let problem, let mark, _):
            // The scanner notices most mistakes late; the context is where the token began.
            let place = problem.contains("tab character") ? mark : context?.mark ?? mark
            return (place.line, "is not YAML (\(problem))")
        case .parser(_, let problem, let mark, _), .composer(_, let problem, let mark, _):
            return (mark.line, "is not YAML (\(problem))")
        case .reader(let problem, let offset, _, let yaml):
            return (
                yaml.prefix(offset ?? 0).count(where: \.isNewline) + 1, "is not YAML (\(problem))"
            )
        case .duplicatedKeysInMapping(let duplicates, let context):
            return (
                context.mark.line,
                "the same setting is given twice (\(duplicates.joined(separator: ", ")))"
            )
        default: return (1, "is not YAML")
        }
    }

    /// The parser reports these mistakes in its own terms, and often a line too late.
    private static func commonMistake(
        in text: String, upTo lastLine: Int
    ) -> (line: Int, mistake: String, advice: String)? {
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        for (number, line) in zip(1..., lines.prefix(lastLine)) {
            if line.first == "\t" { return (number, "a tab starts the line", "indent with spaces") }
            let key = line.prefix { $0.isLetter || $0.isNumber || $0 == "_" }
            guard Setting.variableNames.contains(key.uppercased()) else { continue }
            let rest = line.dropFirst(key.count).drop { $0 == " " }
            let advice = "use \(key.lowercased()): VALUE"
            if rest.first == "=" { return (number, "'=' in place of a colon", advice) }
            if rest.first == ":", let next = rest.dropFirst().first, next != " ", next != "\t" {
                let mistake = next.isWhitespace ? "'\(next)' in place of a space" : "no space"
                return (number, "\(mistake) after the colon", advice)
            }
        }
        return nil
    }
}
