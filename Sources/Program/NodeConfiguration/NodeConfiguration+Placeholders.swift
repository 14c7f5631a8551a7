import NodeSettings

extension NodeConfiguration {
    /// Refuses secrets such as `${ROOT_SECRET_KEY}` at a first start: every copy of the template
    /// has that value. An existing node has clients that use it, so it starts and reports it.
    mutating func checkPlaceholders(_ reader: inout SettingReader) {
        var suspects: [(setting: Setting, subject: String)] = Setting.all
            .filter(reader.placeholders.contains).map { ($0, "is") }
        if provisioning.value.secrets.contains(where: Placeholder.isUnexpanded) {
            suspects.append((.s3.provisionFile, "has a secret that is"))
        }
        guard !suspects.isEmpty else { return }
        let isExisting: Bool = hasStartedBefore
        for (setting, subject) in suspects {
            let text: String = "\(subject) a placeholder, such as ${NAME}, which is not expanded"
            guard isExisting else {
                reader.refuse(setting, text, "give the secret itself, or a file that holds it")
                continue
            }
            let advice: String =
                "anyone with the template knows it: set a random secret, and restart"
            reader.warn(setting, text, advice)
            problems.append("\(setting.name) \(text): \(advice)")
        }
    }
}
