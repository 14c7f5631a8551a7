import Provisioning
import Yams

/// Converts YAML to a `DocumentValue`. Scalars stay as written, so `007` and `no` are text.
struct YAMLTree {
    /// Aliases can make a small file arbitrarily large.
    private var bytesLeft = ProvisionSpec.jsonBytesMax

    /// - Returns: An empty mapping for a file without content.
    static func parse(_ text: String) throws(ProvisionProblem) -> DocumentValue {
        var roots: [Node] = []
        do {
            let parser = try Parser(yaml: text)
            while roots.count < 2, let root = try parser.nextRoot() {
                if root.null == nil { roots.append(root) }
            }
        } catch YamlError.duplicatedKeysInMapping(let names, let context) {
            throw ProvisionProblem(
                "a field is given twice (\(names.joined(separator: ", ")))",
                "keep one, or begin a new entry with a hyphen", line: context.mark.line)
        } catch {
            let (line, text) = YAMLDocument.explain(error)
            throw ProvisionProblem(
                text, "indent with spaces, and quote values with special characters such as *",
                line: line)
        }
        guard let root = roots.first else { return DocumentValue(.mapping([:])) }
        guard roots.count == 1 else {
            throw ProvisionProblem(
                "has a second YAML document", "merge the two", line: roots[1].mark?.line ?? 0)
        }
        var tree = YAMLTree()
        return try tree.convert(root, line: root.mark?.line ?? 1, depth: 1)
    }

    private mutating func convert(
        _ node: Node, line: Int, depth: Int
    ) throws(ProvisionProblem) -> DocumentValue {
        bytesLeft -= 4 + (node.scalar?.string.utf8.count ?? 0)
        guard bytesLeft >= 0, depth <= DocumentValue.depthMax else {
            throw ProvisionProblem(
                "is nested too deeply, or too large with its aliases", "simplify it", line: line)
        }
        // `secret: !env NAME` must not make NAME the secret.
        guard !node.tag.description.hasPrefix("!") else {
            throw ProvisionProblem(
                "YAML tags are not supported", "quote a value that begins with !", line: line)
        }
        if let mapping = node.mapping {
            return DocumentValue(.mapping(try fields(of: mapping, depth: depth)), line: line)
        }
        if let sequence = node.sequence {
            var items: [DocumentValue] = []
            for item in sequence {
                items.append(try convert(item, line: item.mark?.line ?? line, depth: depth + 1))
            }
            return DocumentValue(.list(items), line: line)
        }
        guard let scalar = node.scalar, node.null == nil else {
            return DocumentValue(.null, line: line)
        }
        let isBoolean = scalar.style == .plain && Bool(scalar.string) != nil
        return DocumentValue(isBoolean ? .literal(scalar.string) : .text(scalar.string), line: line)
    }

    private mutating func fields(
        of mapping: Node.Mapping, depth: Int
    ) throws(ProvisionProblem) -> [String: DocumentValue] {
        var fields: [String: DocumentValue] = [:]
        for (key, node) in mapping {
            let line = key.mark?.line ?? 0
            guard let name = key.scalar?.string, fields[name] == nil else {
                throw ProvisionProblem(
                    "a field's name is repeated or is not text", "write FIELD: VALUE", line: line)
            }
            bytesLeft -= name.utf8.count
            fields[name] = try convert(node, line: line, depth: depth + 1)
        }
        guard let merged = fields.removeValue(forKey: "<<") else { return fields }
        for base in merged.items ?? [merged] {
            guard case .mapping(let inherited) = base.content else {
                throw ProvisionProblem("<< needs a mapping", "write <<: *ANCHOR", line: base.line)
            }
            fields.merge(inherited) { own, _ in own }
        }
        return fields
    }
}
