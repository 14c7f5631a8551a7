import AdminAPI
import Core
import S3

/// Which requests a listener wants. Pure.
package struct TraceFilter: Codable, Sendable, Equatable {
    private static let units: [Substring: Double] = [
        "ns": 1, "us": 1e3, "µs": 1e3, "ms": 1e6, "s": 1e9, "m": 60e9, "h": 3600e9,
    ]

    private var includesS3 = true
    private var includesAdmin = false
    private var isErrorsOnly = false
    private var nanosecondsMin: Int64 = 0
    private var bucket: String?

    package init(_ request: AdminRequest) throws(S3Error) {
        let query = try S3Query(request.head.query)
        includesAdmin = request.has(flag: "all")
        isErrorsOnly = request.has(flag: "errors")
        nanosecondsMin = try Self.nanoseconds(query["threshold"] ?? "")
        bucket = query["bucket"]
    }

    /// MinIO counts admin requests as `internal`. Its oldest clients name no type.
    package init(minIO query: S3Query) throws(S3Error) {
        let isAll = query["all"] == "true"
        includesS3 = isAll || query["s3"] != "false"
        includesAdmin = isAll || query["internal"] == "true" || query["admin"] == "true"
        isErrorsOnly = query["err"] == "true"
        nanosecondsMin = try Self.nanoseconds(query["threshold"] ?? "")
        guard includesS3 || includesAdmin else {
            throw MinIOUnsupported.error(
                "Tracing this type of call", "`dstnode trace --all` shows S3 and admin requests.")
        }
    }

    /// The part that is known before a record is built.
    func accepts(_ outcome: TraceOutcome) -> Bool {
        outcome.nanoseconds >= nanosecondsMin && (!isErrorsOnly || outcome.isError)
    }

    func accepts(_ record: TraceRecord) -> Bool {
        (record.isAdmin ? includesAdmin : includesS3) && (bucket == nil || bucket == record.bucket)
    }

    /// Unlike the settings, Go's clients write fractions and microseconds: `1m0.5s`, `250µs`.
    private static func nanoseconds(_ text: String) throws(S3Error) -> Int64 {
        var (rest, total) = (text[...], 0.0)
        while !rest.isEmpty {
            let digits = rest.prefix { "0123456789.".contains($0) }
            let unit = rest[digits.endIndex...].prefix(while: \.isLetter)
            guard let number = Double(digits), let factor = units[unit],
                total + number * factor < 1e18
            else {
                throw .invalidArgument(
                    "threshold", text, "The threshold must be a duration such as 250ms or 1.5s.")
            }
            total += number * factor
            rest = rest[unit.endIndex...]
        }
        return Int64(total)
    }
}
