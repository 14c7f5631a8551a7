import Core

/// A setting that its format alone validates. ``NodeSettings`` holds its value.
///
/// It needs no lock: it has only constants.
package final class TypedSetting<Value: Sendable & Equatable>: Setting, FormattedSetting,
    @unchecked Sendable
{
    package let format: SettingFormat<Value>
    let defaultValue: Value

    init(
        _ name: String, _ format: SettingFormat<Value>, default text: String,
        roles: [NodeRole]? = nil, traits: [Trait] = [], shortFlag: String? = nil, _ purpose: String
    ) {
        guard case .valid(let value) = format.parse(text, nil) else {
            preconditionFailure("the default of \(name) is not valid")
        }
        self.format = format
        defaultValue = value
        super.init(name, default: text, roles: roles, traits: traits, shortFlag: shortFlag, purpose)
    }

    /// Without a default, the value is `nil` unless it is set.
    init<Wrapped>(
        _ name: String, _ format: SettingFormat<Wrapped>, roles: [NodeRole]? = nil,
        traits: [Trait] = [], _ purpose: String
    ) where Value == Wrapped? {
        self.format = format.optional
        defaultValue = nil
        super.init(name, roles: roles, traits: traits, purpose)
    }

    package var typed: TypedSetting<Value> { self }
}

/// A ``TypedSetting`` of any type.
package protocol FormattedSetting {
    associatedtype Value: Sendable & Equatable
    var typed: TypedSetting<Value> { get }
}
