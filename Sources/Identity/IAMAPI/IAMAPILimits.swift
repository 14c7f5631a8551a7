/// The limits of requests and responses. `IAMLimits` has those of entities.
package enum IAMAPILimits {
    /// The largest provider settings fit, percent-encoded throughout.
    package static let bodyBytesMax = 200 << 10
    /// A provider with all its client ids and tags fits.
    static let parametersMax = 256
    /// `MaxItems`, as in AWS.
    static let pageItems = 1...1_000
    static let pageItemsDefault = 100
    /// A page ends with the item that reaches this size.
    static let pageBytes = 1 << 20
}
