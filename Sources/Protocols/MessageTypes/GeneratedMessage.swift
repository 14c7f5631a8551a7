import SwiftProtobuf

/// Gives all generated messages one `==`. With an overload for each of several hundred messages,
/// the type checker would try them all for every comparison in every module that imports them.
package protocol GeneratedMessage: _MessageImplementationBase {
    static func areEqual(lhs: Self, rhs: Self) -> Bool
}

extension GeneratedMessage {
    @inlinable
    package static func == (lhs: Self, rhs: Self) -> Bool { areEqual(lhs: lhs, rhs: rhs) }
}
