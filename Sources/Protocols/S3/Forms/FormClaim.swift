import Core

/// The access key and signature with which a form upload claims that its policy was signed. Parsed,
/// not yet verified.
package struct FormClaim: Sendable {
    package let accessKey: String
    /// Of temporary credentials.
    package let sessionToken: String?
    /// The Base64 text, which is what is signed.
    let policy: String
    private let signature: String
    /// `nil` for Signature Version 2.
    private let version4: (scope: CredentialScope, time: WallTime)?

    private static let version4Fields = ["x-amz-algorithm", "x-amz-credential", "x-amz-signature"]
    private static let otherFields = [
        "awsaccesskeyid", "signature", "policy", "x-amz-security-token",
    ]

    /// - Returns: `nil` for an anonymous form.
    /// - Throws: `InvalidArgument` for one that has only a part of a signature.
    package static func parse(_ form: PostForm) throws(S3Error) -> FormClaim? {
        let isVersion4 = version4Fields.contains { form[$0] != nil }
        guard isVersion4 || otherFields.contains(where: { form[$0] != nil }) else { return nil }
        return try FormClaim(form, isVersion4: isVersion4)
    }

    private init(_ form: PostForm, isVersion4: Bool) throws(S3Error) {
        func field(_ name: String) throws(S3Error) -> String {
            guard let value = form[name.lowercased()] else { throw PostForm.missing(name) }
            return value
        }
        sessionToken = form["x-amz-security-token"]
        policy = try field("policy")
        guard isVersion4 else {
            accessKey = try field("AWSAccessKeyId")
            signature = try field("signature")
            version4 = nil
            return
        }
        guard try field("X-Amz-Algorithm") == SigV4Claim.algorithm else {
            throw PostForm.invalid("X-Amz-Algorithm", "must be \(SigV4Claim.algorithm)")
        }
        guard let (accessKey, scope) = SigV4Claim.split(try field("X-Amz-Credential")) else {
            throw PostForm.invalid(
                "X-Amz-Credential", "must be KEY/YYYYMMDD/REGION/s3/aws4_request")
        }
        let date = try field("X-Amz-Date")
        guard let time = ISODate.parseBasic(date), date.hasPrefix(scope.date) else {
            throw PostForm.invalid(
                "X-Amz-Date", "must be YYYYMMDDTHHMMSSZ, on the credential's day")
        }
        self.accessKey = accessKey
        signature = try field("X-Amz-Signature")
        version4 = (scope, time)
    }

    /// What bucket policies see of it.
    package var facts: PolicyContext.Signature {
        .init(place: .form, isVersion4: version4 != nil, signedAt: version4?.time)
    }

    /// Proves that the key signed the policy, not that the form satisfies it.
    ///
    /// - Parameter region: A signature for another is refused; `nil`: it may be for any.
    package func verify(
        secret: String, region: String?, now: WallTime
    ) throws(S3Error) -> SigV4Proof {
        let expected: String
        if let (scope, time) = version4 {
            if let region, scope.region != region {
                throw S3Error(
                    .invalidArgument,
                    "The region '\(scope.region)' is wrong; expecting '\(region)'",
                    details: [("ArgumentName", "X-Amz-Credential"), ("Region", region)])
            }
            guard (time.milliseconds - now.milliseconds) / 1000 <= S3Limits.clockSkewSeconds else {
                throw S3Error(.accessDenied, "Request is not yet valid")
            }
            expected = SigningKey(secret: secret, scope: scope).signature(of: Array(policy.utf8))
        } else {
            expected = Base64.encode(HMACSHA1.of(Array(policy.utf8), key: Array(secret.utf8)))
        }
        guard isEqualInConstantTime(Array(expected.utf8), Array(signature.utf8)) else {
            throw S3Error(.signatureDoesNotMatch, details: [("AWSAccessKeyId", accessKey)])
        }
        return SigV4Proof(unsignedPayloadOf: accessKey)
    }
}
