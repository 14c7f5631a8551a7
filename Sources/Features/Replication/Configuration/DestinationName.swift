import Messages
import S3

/// A bucket at a target.
package struct DestinationName: Hashable, Sendable {
    package let target: String
    package let bucket: String

    /// - Parameters:
    ///   - role: Names the target of an S3 ARN, because Terraform accepts no other form.
    ///   - isMirror: Set if the name asks for the replication of deletions, for which S3's own
    ///     clients can send no element.
    init(arn: String, role: String, isMirror: inout Bool) throws(S3Error) {
        let fields = arn.split(separator: ":", omittingEmptySubsequences: false)
        var name: Substring?
        if fields.count == 6, fields[0] == "arn" {
            if ["dstorage", "minio"].contains(fields[1]), fields[2] == "replication" {
                name = fields[4]
            } else if fields[1] == "dstorage", fields[2] == "mirror" {
                (name, isMirror) = (fields[4], true)
            } else if arn.hasPrefix("arn:aws:s3:::"), let last = role.split(separator: ":").last,
                last.hasPrefix("role/")
            {
                isMirror = last.hasPrefix("role/mirror/")
                name = last.dropFirst((isMirror ? "role/mirror/" : "role/").count)
            }
        }
        guard let name, (1...ChangeLogLimits.targetNameBytesMax).contains(name.utf8.count),
            BucketName.isValid(String(fields[5]))
        else {
            throw .invalidArgument(
                "Bucket", arn,
                "A destination is arn:dstorage:replication::TARGET:BUCKET, "
                    + "arn:dstorage:mirror::TARGET:BUCKET, or arn:aws:s3:::BUCKET "
                    + "with a Role that ends in role/TARGET.")
        }
        (target, bucket) = (String(name), String(fields[5]))
    }
}
