/// Something for each of some methods. Looked into for every message, so not hashed: the numbers
/// of methods are small.
struct MethodTable<Value: Sendable>: Sendable, ExpressibleByDictionaryLiteral {
    private var values: [Value?] = []

    init(dictionaryLiteral pairs: (Method, Value)...) {
        for (method, value) in pairs { self[method] = value }
    }

    subscript(method: Method) -> Value? {
        get { Int(method.rawValue) < values.count ? values[Int(method.rawValue)] : nil }
        set {
            let place = Int(method.rawValue)
            values += repeatElement(nil, count: max(0, place + 1 - values.count))
            values[place] = newValue
        }
    }
}
