import AdminAPI
import Core

/// The findings and omissions of a dry run or a verification. Text output names each finding as it
/// arrives, so only JSON has a limit.
struct MigrationFindings {
    static let keptMax = 100_000

    private let isJSON: Bool
    private(set) var count = 0
    private(set) var kept: [MigrationFinding] = []
    private(set) var omissions: [MigrationOmission] = []
    private var seen: Set<MigrationOmission> = []

    init(isJSON: Bool) { self.isJSON = isJSON }

    mutating func add(_ findings: [MigrationFinding], _ omitted: [MigrationOmission]) {
        count += findings.count
        for omission in omitted where seen.count < Self.keptMax && seen.insert(omission).inserted {
            omissions.append(omission)
        }
        if isJSON {
            kept += findings.prefix(Self.keptMax - kept.count)
        } else if !findings.isEmpty {
            Terminal.endProgress()
            Terminal.print(findings.map(Self.line).joined(separator: "\n"))
        }
    }

    var omissionLines: [String] {
        guard !omissions.isEmpty else { return [] }
        let lines = omissions.map {
            "  \($0.bucket.isEmpty ? "all buckets" : $0.bucket): \($0.subject): \($0.reason)"
                .printable
        }
        return ["Not carried over:"] + lines + [""]
    }

    static func counted(_ count: some BinaryInteger, _ noun: String) -> String {
        "\(count) \(noun)\(count == 1 ? "" : "s")"
    }

    private static func line(of finding: MigrationFinding) -> String {
        let key = finding.key.map { "/" + $0 } ?? ""
        let version = finding.versionId.map { " (version \($0))" } ?? ""
        return "\(finding.bucket)\(key)\(version): \(finding.detail)".printable
    }
}
