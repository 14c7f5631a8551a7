/// Rules a statement out by its actions and the start of its resources. It holds no references,
/// so passing over the policies for other buckets costs no reference counting.
struct StatementFilter: Sendable {
    let isDeny: Bool
    private let actions: PolicyActionSet
    /// What all resources begin with, as in ``head(of:)``, and the bits that it takes.
    private let prefix: UInt128
    private let mask: UInt128

    init(_ statement: PolicyStatement) {
        (isDeny, actions) = (statement.isDeny, statement.actions)
        let starts = statement.isNotResource ? [] : statement.resources.map(\.widest.literalStart)
        let common = starts.reduce(starts.first ?? []) { common, start in
            zip(common, start).prefix { $0 == $1 }.map(\.0)
        }
        prefix = Self.head(of: common)
        mask = Self.head(of: common.map { _ in .max })
    }

    /// The first 16 bytes of a resource's path, the first one lowest.
    static func head(of path: [UInt8]) -> UInt128 {
        path.prefix(16).reversed().reduce(0) { $0 << 8 | UInt128($1) }
    }

    func mayApply(_ action: PolicyAction, head: UInt128) -> Bool {
        head & mask == prefix && actions.contains(action)
    }
}
