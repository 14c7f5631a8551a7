/// An operator of a `Condition` block, such as `ForAnyValue:StringNotLikeIfExists`.
struct ConditionOperator: Sendable {
    enum Family: Sendable {
        case string, stringIgnoringCase, stringLike, arn, binary
        case numeric, date, bool, address, null
    }

    /// How the request's number or date must relate to the policy's.
    enum Order: Sendable {
        case equal, less, lessOrEqual, greater, greaterOrEqual

        func holds(_ left: Double, _ right: Double) -> Bool {
            switch self {
            case .equal: left == right
            case .less: left < right
            case .lessOrEqual: left <= right
            case .greater: left > right
            case .greaterOrEqual: left >= right
            }
        }
    }

    let name: String
    let family: Family
    let order: Order
    /// The request's value must match none of the policy's, instead of one.
    let isNegated: Bool
    /// It must hold for each of the request's values, instead of for one.
    let isForAllValues: Bool
    /// The result for a request that lacks the key.
    let holdsIfAbsent: Bool

    init?(_ name: String) {
        let forAll = name.hasPrefix("ForAllValues:")
        let forAny = name.hasPrefix("ForAnyValue:")
        let ifExists = name.hasSuffix("IfExists")
        let base = name.dropFirst(
            forAll ? "ForAllValues:".count : forAny ? "ForAnyValue:".count : 0
        )
        .dropLast(ifExists ? "IfExists".count : 0)
        guard let entry = Self.table[String(base)], entry.family != .null || base == name
        else { return nil }
        self.name = name
        (family, order, isNegated) = entry
        isForAllValues = forAll || (isNegated && !forAny)
        holdsIfAbsent = ifExists || isForAllValues
    }

    static var names: [String] { table.keys.sorted().flatMap { [$0, $0 + "IfExists"] } }

    private typealias Entry = (family: Family, order: Order, isNegated: Bool)

    private static let table: [String: Entry] = {
        var table: [String: Entry] = [
            "Bool": (.bool, .equal, false), "Null": (.null, .equal, false),
            "BinaryEquals": (.binary, .equal, false),
        ]
        // "Not" goes between the two parts of a name.
        let negatable: [(String, String, Family)] = [
            ("String", "Equals", .string), ("String", "EqualsIgnoreCase", .stringIgnoringCase),
            ("String", "Like", .stringLike), ("Arn", "Equals", .arn), ("Arn", "Like", .arn),
            ("Numeric", "Equals", .numeric), ("Date", "Equals", .date), ("", "IpAddress", .address),
        ]
        for (start, end, family) in negatable {
            table[start + end] = (family, .equal, false)
            table[start + "Not" + end] = (family, .equal, true)
        }
        let orders: [(String, Order)] = [
            ("LessThan", .less), ("LessThanEquals", .lessOrEqual), ("GreaterThan", .greater),
            ("GreaterThanEquals", .greaterOrEqual),
        ]
        for (end, order) in orders {
            table["Numeric" + end] = (.numeric, order, false)
            table["Date" + end] = (.date, order, false)
        }
        return table
    }()
}
