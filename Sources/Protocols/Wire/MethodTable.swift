/// A map from ``Method`` to a value, used for method rules and handlers. It is read for every
/// message, and method numbers are small, so it is an array and not a hash table.
struct MethodTable<Value: Sendable>: Sendable, ExpressibleByDictionaryLiteral {
    private var values: [Value?] = []

    init(dictionaryLiteral pairs: (Method, Value)...) {
        for (method, value) in pairs { self[method] = value }
    }

    subscript(method: Method) -> Value? {
        get { Int(method.rawValue) < values.count ? values[Int(method.rawValue)] : nil }
        set {
            let index = Int(method.rawValue)
            values += repeatElement(nil, count: max(0, index + 1 - values.count))
            values[index] = newValue
        }
    }
}
