import ObjectStore

extension ObjectAttributes {
    /// With one item of user metadata, or none.
    init(note: String?) {
        self.init()
        guard let note else { return }
        userMetadata = [
            .with {
                $0.name = "note"
                $0.value = note
            }
        ]
    }
}
