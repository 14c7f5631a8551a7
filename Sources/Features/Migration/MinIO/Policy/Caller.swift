/// Whose requests a policy is translated for.
enum Caller: Equatable, Sendable {
    /// Any user that has the same name here as in MinIO.
    case user
    /// One user that has another name here, with its name in MinIO.
    case renamed(String)
    case anonymous

    /// In MinIO each of these is the user's name, or that of a service account's parent.
    static let nameKeys = ["aws:username", "aws:userid", "ldap:username"]

    /// The claims that MinIO has keys for. Only OIDC sessions have values, there and here.
    static let claimKeys = Set(
        [
            "sub", "iss", "aud", "jti", "upn", "name", "groups", "given_name", "family_name",
            "middle_name", "nickname", "preferred_username", "profile", "picture", "website",
            "email", "gender", "birthdate", "phone_number", "address", "scope", "client_id",
        ].map { "jwt:" + $0 })

    /// Rewrites the policy variables. One without an equivalent becomes `*`, which is not exact.
    func rewrite(_ text: String) -> (text: String, isExact: Bool) {
        var (output, isExact) = ([UInt8](), true)
        var rest = Array(text.utf8)[...]
        while let byte = rest.popFirst() {
            guard byte == UInt8(ascii: "$"), rest.first == UInt8(ascii: "{") else {
                output.append(byte)
                continue
            }
            let name = rest.dropFirst().prefix { $0 != UInt8(ascii: "}") }
            let isClosed = name.endIndex < rest.endIndex
            let value = isClosed ? value(of: String(decoding: name, as: UTF8.self)) : nil
            output += (value ?? "*").utf8
            isExact = isExact && value != nil
            rest = rest.dropFirst(name.count + 2)
        }
        return (String(decoding: output, as: UTF8.self), isExact)
    }

    private func value(of variable: String) -> String? {
        if self == .anonymous { return nil }
        if Self.claimKeys.contains(variable) { return "${\(variable)}" }
        guard Self.nameKeys.contains(variable) else { return nil }
        guard case .renamed(let name) = self else { return "${aws:username}" }
        // A brace could form a variable with the text around it.
        if name.utf8.contains(UInt8(ascii: "{")) { return nil }
        return name.unicodeScalars.map { $0 == "$" ? "${$}" : String($0) }.joined()
    }
}
