import S3

/// A bucket policy as `mc anonymous` sees it: a level of anonymous access for each key prefix.
/// Statements of any other form are preserved.
package struct AnonymousPolicy {
    package enum Level: String, CaseIterable, Sendable {
        case `private`, download, upload, `public`

        fileprivate var reads: Bool { self == .download || self == .public }
        fileprivate var writes: Bool { self == .upload || self == .public }

        fileprivate func includes(_ action: String) -> Bool {
            self == .public || (writes && AnonymousPolicy.writeActions.contains(action))
                || (reads && ["s3:get", "s3:list"].contains(where: action.lowercased().hasPrefix))
        }
    }

    private struct Scope: Hashable {
        let resource: String
        /// The value that `s3:prefix` must have.
        var listedPrefix: String?
    }

    private struct Grant: Hashable {
        let action: String
        let scope: Scope
    }

    private static let writeActions = [
        "s3:AbortMultipartUpload", "s3:DeleteObject", "s3:ListMultipartUploadParts", "s3:PutObject",
    ]

    private let bucketARN: String
    /// The members of the document other than its statements, as JSON.
    private var header = [#""Version":"2012-10-17""#]
    /// As read. A statement of another form has no grants.
    private var statements: [(json: String, grants: Set<Grant>)] = []
    private var grants: Set<Grant> = []

    /// - Parameter document: `nil` if the bucket has no policy.
    package init(_ document: [UInt8]?, bucket: String) throws(FormatError) {
        bucketARN = "arn:aws:s3:::\(bucket)"
        guard let document else { return }
        let root = try JSONValue.read(document)
        header = try root.members().filter { $0.name != "Statement" }
            .map { JSONValue.quoted($0.name) + ":" + MinIOBucketPolicy.json($0.value) }
        for statement in try root.required("Statement").elements {
            let own = Self.grants(of: statement, bucketARN: bucketARN)
            statements.append((MinIOBucketPolicy.json(statement), own))
            grants.formUnion(own)
        }
    }

    /// Replaces what is granted for exactly this prefix.
    package mutating func set(_ level: Level, prefix: String) {
        let (bucket, objects) = (Scope(resource: bucketARN), objects(prefix))
        let listing = Scope(resource: bucketARN, listedPrefix: prefix.isEmpty ? nil : prefix)
        grants = grants.filter { $0.scope != objects }
        set("s3:GetObject", objects, level.reads)
        set("s3:ListBucket", listing, level.reads)
        for action in Self.writeActions { set(action, objects, level.writes) }
        // All prefixes share these two, so they go with the last prefix that needs them.
        let remaining = grants.filter { $0.scope.resource != bucketARN }
        if level != .private || remaining.isEmpty {
            set("s3:GetBucketLocation", bucket, level != .private)
        }
        if level.writes || !remaining.contains(where: { $0.action == "s3:PutObject" }) {
            set("s3:ListBucketMultipartUploads", bucket, level.writes)
        }
    }

    /// Includes what shorter prefixes grant.
    ///
    /// - Returns: `nil` if no level is granted but the policy has other statements.
    package func level(prefix: String) -> Level? {
        let wanted = objects(prefix).resource
        let actions = grants.filter {
            let resource = $0.scope.resource
            return resource.hasSuffix("*") && wanted.utf8.starts(with: resource.utf8.dropLast())
        }.map(\.action)
        switch (actions.contains("s3:GetObject"), actions.contains("s3:PutObject")) {
        case (true, true): return .public
        case (true, false): return .download
        case (false, true): return .upload
        case (false, false): return document == nil ? .private : nil
        }
    }

    /// Whether a statement of any form may allow anonymous clients more than `level` on the whole
    /// prefix. Conditions and denials are not evaluated.
    package func mayExceed(_ level: Level, prefix: String) throws(FormatError) -> Bool {
        guard let document else { return false }
        let start = "\(bucketARN)/\(prefix)".utf8
        return try JSONValue.read(document).required("Statement").elements.contains { statement in
            let principals = try? statement["Principal"].flatMap { $0["AWS"] ?? $0 }?.texts()
            // With NotResource or NotAction, assume the most.
            let resources = (try? statement["Resource"]?.texts()) ?? ["*"]
            let actions = (try? statement["Action"]?.texts()) ?? ["*"]
            let covers = resources.contains {
                $0.hasSuffix("*") && start.starts(with: $0.utf8.prefix { !"*?".utf8.contains($0) })
            }
            return (try? statement["Effect"]?.text()) == "Allow" && covers
                && principals?.contains("*") == true && !actions.allSatisfy(level.includes)
        }
    }

    /// `nil` if no statement is left.
    package var document: [UInt8]? {
        let kept = statements.filter { $0.grants.isSubset(of: grants) }
        let added = Dictionary(grouping: grants.subtracting(kept.flatMap(\.grants)), by: \.scope)
        let all = kept.map(\.json) + added.map { Self.statement($1.map(\.action), $0) }.sorted()
        guard !all.isEmpty else { return nil }
        let members = header + [#""Statement":[\#(all.joined(separator: ","))]"#]
        return Array("{\(members.joined(separator: ","))}".utf8)
    }

    private func objects(_ prefix: String) -> Scope { Scope(resource: "\(bucketARN)/\(prefix)*") }

    private mutating func set(_ action: String, _ scope: Scope, _ isGranted: Bool) {
        let grant = Grant(action: action, scope: scope)
        if isGranted { grants.insert(grant) } else { grants.remove(grant) }
    }

    private static func grants(of statement: JSONValue, bucketARN: String) -> Set<Grant> {
        let principal = statement["Principal"].flatMap { $0.sole("AWS") ?? $0 }
        let prefixes = try? statement["Condition"]?.sole("StringEquals")?.sole("s3:prefix")?.texts()
        guard (try? statement["Effect"]?.text()) == "Allow", (try? principal?.texts()) == ["*"],
            let actions = try? statement["Action"]?.texts(),
            let resources = try? statement["Resource"]?.texts(),
            statement["Condition"] == nil
                || (prefixes != nil && actions == ["s3:ListBucket"] && resources == [bucketARN])
        else { return [] }
        let bucketActions = [
            "s3:GetBucketLocation", "s3:ListBucket", "s3:ListBucketMultipartUploads",
        ]
        let objectActions = writeActions + ["s3:GetObject"]
        guard actions.allSatisfy((bucketActions + objectActions).contains),
            resources.allSatisfy({ $0 == bucketARN || $0.hasPrefix(bucketARN + "/") })
        else { return [] }
        let scopes =
            prefixes?.map { Scope(resource: bucketARN, listedPrefix: $0) }
            ?? resources.map { Scope(resource: $0) }
        return Set(
            scopes.flatMap { scope in
                (scope.resource == bucketARN ? bucketActions : objectActions)
                    .filter(actions.contains).map { Grant(action: $0, scope: scope) }
            })
    }

    private static func statement(_ actions: [String], _ scope: Scope) -> String {
        let names = actions.sorted().map(JSONValue.quoted).joined(separator: ",")
        let condition = scope.listedPrefix.map {
            #","Condition":{"StringEquals":{"s3:prefix":[\#(JSONValue.quoted($0))]}}"#
        }
        return #"{"Effect":"Allow","Principal":{"AWS":["*"]},"Action":[\#(names)],"#
            + #""Resource":[\#(JSONValue.quoted(scope.resource))]\#(condition ?? "")}"#
    }
}

extension JSONValue {
    /// The member of that name, if the object has no other.
    fileprivate func sole(_ name: String) -> JSONValue? {
        (try? members())?.count == 1 ? self[name] : nil
    }
}
