import Core
import IAM
import Messages
import S3

/// Finds the entities that a request names.
extension IAMCall {
    func arn(_ resource: String) -> String {
        "arn:aws:iam::\(AccountID.of(account.name)):\(resource)"
    }

    /// The entity that the action works on.
    func target() throws(S3Error) -> IAMEntity {
        let entity = try selected(action.kind)
        guard action.isRead || !entity.isBuiltIn else {
            throw S3Error(.accessDenied, "The \(entity.title) is built in and cannot be changed.")
        }
        return entity
    }

    func selected(_ kind: ProtoEntityKind) throws(S3Error) -> IAMEntity {
        let text = request.text(kind.selector)
        let found: IAMEntity?
        if kind.isSelectedByARN {
            guard let parsed = EntityARN(text), parsed.kind == kind else {
                throw S3Error(
                    .invalidInput, "\(kind.selector) must look like \(arn("\(kind.arnType)/NAME"))."
                )
            }
            found = account.entity(at: parsed)
        } else {
            try IAMSyntax.check(name: text, of: kind)
            found = account.entity(kind, named: text)
        }
        guard let found else { throw .noSuchEntity(kind.arnType, text) }
        return found
    }

    /// The user that the request names, or else the caller.
    ///
    /// - Returns: `nil` for the account itself, which its own users and roles never stand for.
    func userOrAccount() throws(S3Error) -> IAMEntity? {
        if action.verb == .getLastUse { return account[id: try keyOfAccount().iamUser] }
        if request["UserName"] != nil { return try selected(.user) }
        if caller.managesAccount || caller.account != account.name { return nil }
        guard let id = caller.user, let user = account[id: id] else {
            throw S3Error(
                .validationError, "Must specify userName when calling with non-User credentials.")
        }
        return user
    }

    /// The name that a `Create` action gives.
    func newName() throws(S3Error) -> String {
        action.kind == .provider
            ? try IAMSyntax.providerName(ofURL: request.text("Url"))
            : request.text("\(action.kind.noun)Name")
    }

    func renamed(_ entity: IAMEntity) -> IAMEntity {
        var entity = entity
        entity.name = request["New\(entity.kind.noun)Name"] ?? entity.name
        entity.path = request["NewPath"] ?? entity.path
        return entity
    }
}
