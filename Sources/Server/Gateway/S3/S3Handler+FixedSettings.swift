import HTTPServer
import Core
import Messages
import S3

/// Bucket settings of features that are not supported: they can be read, and put as off.
extension S3Handler {
    func getBucketSetting(_ setting: BucketSetting, _ request: S3Request) throws -> Reply {
        let isSet = try request.bucketAccess().content(of: .acceleration) != nil
        return .xml(
            200, setting.document(region: configuration.location, isAccelerationSet: isSet))
    }

    func putBucketSetting(_ setting: BucketSetting, _ request: S3Request) async throws -> Reply {
        let value = try setting.offValue(
            in: try await settings(of: request, bytesMax: BucketSetting.bytesMax))
        if setting == .accelerate, let value {
            try await changeDocuments(request) { _ in .put(.acceleration, Array(value.utf8)) }
        }
        return Reply(200)
    }
}
