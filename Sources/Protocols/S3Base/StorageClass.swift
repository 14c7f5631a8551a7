/// The storage classes that S3 serves without a restore. Here a class is a label: all objects get
/// their bucket's redundancy.
package enum StorageClass: String, Sendable, CaseIterable {
    case standard = "STANDARD"
    case reducedRedundancy = "REDUCED_REDUNDANCY"
    case standardIA = "STANDARD_IA"
    case oneZoneIA = "ONEZONE_IA"
    case intelligentTiering = "INTELLIGENT_TIERING"
    case glacierIR = "GLACIER_IR"

    package static let headerName = "x-amz-storage-class"

    /// What an object stores for the class of this name: nothing for `STANDARD` or an unknown one.
    package static func stored(_ name: String?) -> String? {
        guard let name, let known = StorageClass(rawValue: name) else { return nil }
        return known == .standard ? nil : name
    }

    /// The name for a response.
    package static func shown(_ stored: String?) -> String { stored ?? standard.rawValue }
}
