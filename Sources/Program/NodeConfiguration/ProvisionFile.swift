import Foundation
import NodeSettings
import Provisioning

/// A validated provisioning file, with the secrets that it refers to.
package struct ProvisionFile {
    private static let problemsMax = 20

    package let spec: ProvisionSpec
    /// The body for the admin API.
    package let json: [UInt8]

    package init(path: String, environment: [String: String]) throws(ConfigurationProblems) {
        var problems: [ProvisionProblem] = []
        do throws(ProvisionProblem) {
            let document = try Self.document(at: path, environment: environment)
            if let spec = ProvisionSpec.read(document, problems: &problems) {
                self.spec = spec
                json = Array(document.json.utf8)
                return
            }
        } catch { problems.append(error) }
        throw ConfigurationProblems(
            problems: problems.prefix(Self.problemsMax).map {
                ConfigurationProblem(
                    place: $0.line > 0 ? "\(path):\($0.line)" : path, name: $0.path, text: $0.text,
                    advice: $0.advice)
            }, warnings: [])
    }

    private static func document(
        at path: String, environment: [String: String]
    ) throws(ProvisionProblem) -> DocumentValue {
        let text: String
        do { text = try TextFile.read(path, bytesMax: YAMLDocument.bytesMax) } catch {
            throw ProvisionProblem(error.text, error.advice)
        }
        var document = try YAMLTree.parse(text)
        var keys = document["keys"]?.items ?? []
        let isStream = path.hasPrefix("/dev/fd/") || path == "/dev/stdin"
        let directory = isStream ? "" : path.lastIndex(of: "/").map { String(path[...$0]) } ?? ""
        for index in keys.indices {
            for name in ["access_key", "secret"] {
                try resolve(name, in: &keys[index], at: "keys[\(index)]", directory, environment)
            }
        }
        if !keys.isEmpty { document["keys"]?.content = .list(keys) }
        guard var providers = document["iam"]?["providers"]?.items else { return document }
        for index in providers.indices {
            let place = "iam.providers[\(index)]"
            try resolve("ca_certificates", in: &providers[index], at: place, directory, environment)
            guard var console = providers[index]["console"] else { continue }
            try resolve(
                "client_secret", in: &console, at: place + ".console", directory, environment)
            providers[index]["console"] = console
        }
        document["iam"]?["providers"]?.content = .list(providers)
        return document
    }

    /// Replaces `NAME_file` or `NAME_env` by `NAME`.
    private static func resolve(
        _ name: String, in key: inout DocumentValue, at place: String, _ directory: String,
        _ environment: [String: String]
    ) throws(ProvisionProblem) {
        let given = [name, name + "_file", name + "_env"].filter { key[$0] != nil }
        guard let field = given.last, field != name, let reference = key[field] else { return }
        func problem(_ text: String, _ advice: String) -> ProvisionProblem {
            ProvisionProblem(text, advice, path: "\(place).\(field)", line: reference.line)
        }
        guard given.count == 1 else {
            throw problem("conflicts with \(given[0])", "keep one of them")
        }
        guard let source = reference.text, !source.isEmpty else {
            throw problem("is not a name", "put one value after the colon")
        }
        let value: String
        if field.hasSuffix("_file") {
            let path = source.hasPrefix("/") ? source : directory + source
            do { value = try TextFile.secret(path) } catch {
                throw problem("\(path) \(error.text)", error.advice)
            }
            if value.isEmpty { throw problem("\(path) is empty", "put the value into the file") }
        } else {
            value = environment[source]?.trimmed ?? ""
            // Anything else may be the secret itself, expanded by a template.
            let isName = source.allSatisfy { $0.isUppercase || $0.isNumber || $0 == "_" }
            if value.isEmpty {
                throw problem(
                    "the variable \(isName ? source + " " : "")is not set, or is empty",
                    "set it for this process, and give its name without $")
            }
        }
        key[field] = nil
        key[name] = DocumentValue(.text(value), line: reference.line)
    }
}
