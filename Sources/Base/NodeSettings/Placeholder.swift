/// Recognizes what a template holds in place of a secret that was never filled in.
package enum Placeholder {
    /// For `${NAME}`, `$(command)`, `{{ name }}`, `$NAME`, `%NAME%` and `<name>`, also in quotation
    /// marks. A random secret can contain any of those characters, so each form is narrow.
    package static func isUnexpanded(_ secret: String) -> Bool {
        var text: Substring = secret[...]
        if text.count > 2, text.first == text.last, text.first == "\"" || text.first == "'" {
            text = text.dropFirst().dropLast()
        }
        let whole =
            #/
            \$*\$ (?: \{.+\} | \(.+\) | [A-Z_][A-Z0-9_]* | [a-z]+(?:_[a-z0-9]+)+ | env:\w+ )
            | \$?\{\{.+\}\} | %[A-Za-z_]\w*% | <[A-Za-z][A-Za-z\x20_.-]*>
            /#
        let part = #/\$\{[A-Z_][A-Z0-9_]{2,}(?::?[-?][^}]*)?\}/#
        return text.wholeMatch(of: whole) != nil || text.contains(part)
    }
}
