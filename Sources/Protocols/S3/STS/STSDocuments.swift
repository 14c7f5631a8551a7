import Core

extension STSRequest {
    /// The response to an action that issues credentials.
    ///
    /// - Parameter token: Of AssumeRoleWithWebIdentity.
    package func response(
        issuing credentials: TemporaryCredentials, arn: String, userID: String,
        token: (issuer: String, subject: String, audience: String)? = nil, requestID: String
    ) -> [UInt8] {
        response(requestID: requestID) { xml in
            xml.open("Credentials")
            xml.element("AccessKeyId", credentials.accessKey)
            xml.element("SecretAccessKey", credentials.secret)
            xml.element("SessionToken", credentials.token)
            xml.element("Expiration", ISODate.format(credentials.expires))
            xml.close("Credentials")
            guard action != .getSessionToken else { return }
            xml.open("AssumedRoleUser")
            xml.element("Arn", arn)
            xml.element("AssumedRoleId", userID)
            xml.close("AssumedRoleUser")
            guard let token else { return }
            xml.element("SubjectFromWebIdentityToken", token.subject)
            xml.element("Provider", token.issuer)
            xml.element("Audience", token.audience)
        }
    }

    /// The response to GetCallerIdentity: the principal that policies see.
    package func response(identifying principal: PolicyPrincipal, requestID: String) -> [UInt8] {
        response(requestID: requestID) { xml in
            switch principal {
            case .user(let account, let key):
                xml.element("Arn", "arn:aws:iam::\(account):user/\(key)")
                xml.element("UserId", account)
                xml.element("Account", account)
            case .iam(let caller, _):
                xml.element("Arn", caller.arn)
                xml.element("UserId", caller.userID)
                xml.element("Account", AccountID.of(caller.account))
            case .anonymous: break
            }
        }
    }

    private func response(requestID: String, result: (inout XMLWriter) -> Void) -> [UInt8] {
        var xml = XMLWriter()
        xml.open("\(action.rawValue)Response", attributes: stsNamespace)
        xml.open("\(action.rawValue)Result")
        result(&xml)
        xml.close("\(action.rawValue)Result")
        xml.open("ResponseMetadata")
        xml.element("RequestId", requestID)
        xml.close("ResponseMetadata")
        xml.close("\(action.rawValue)Response")
        return xml.bytes
    }
}

extension S3Error {
    /// With the code that the Security Token Service has for it.
    package var inSTS: S3Error {
        code == .invalidAccessKeyID || code == .invalidToken ? S3Error(.invalidClientTokenID) : self
    }

    /// The error document of the query protocol.
    package func stsDocument(requestID: String) -> [UInt8] {
        var xml = XMLWriter()
        xml.open("ErrorResponse", attributes: stsNamespace)
        xml.open("Error")
        xml.element("Type", status < 500 ? "Sender" : "Receiver")
        xml.element("Code", code.rawValue)
        xml.element("Message", message)
        xml.close("Error")
        xml.element("RequestId", requestID)
        xml.close("ErrorResponse")
        return xml.bytes
    }
}

private let stsNamespace = " xmlns=\"https://sts.amazonaws.com/doc/\(STSRequest.version)/\""
