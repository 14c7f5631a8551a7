import Core
import ObjectStore

/// Object listings, which must show exactly the bucket's content, with any page size.
extension SoleClient {
    func list(_ gateway: ObjectService) async {
        var request = ListRequest(bucket: bucket.name)
        let prefix = one(of: ["", "", "a/", "a/b", "c", "d/e/", "x"]) ?? ""
        let delimiter = one(of: ["", "/"]) ?? ""
        request.prefix = Array(prefix.utf8)
        request.delimiter = Array(delimiter.utf8)
        request.limit = one(of: [1, 2, 3, 1_000]) ?? 1_000
        let usesTokens = draw(0...1) == 0
        let marker = delimiter.isEmpty && draw(0...3) == 0 ? anyKey() ?? "" : ""
        if !marker.isEmpty { request.start = .after(Array(marker.utf8)) }
        var keys: [String] = []
        var prefixes: [String] = []
        var last: ListedObject?
        do {
            // Each page has an entry or is the last.
            for _ in 0...bucket.objects.count + bucket.uncertainKeys.count + 1 {
                let page = try await gateway.list(request)
                for object in page.objects { take(object, into: &keys) }
                last = page.objects.last ?? last
                prefixes += page.commonPrefixes.map { String(decoding: $0, as: UTF8.self) }
                guard page.isTruncated else {
                    let expected = bucket.list(
                        prefix: prefix, delimiter: delimiter, after: marker)
                    verify(keys, prefixes, expected, of: "'\(prefix)' by '\(delimiter)'")
                    if let last { try await compare(last, gateway) }
                    return
                }
                request.start =
                    usesTokens
                    ? .continuing(token: page.continuationToken ?? "") : .after(page.nextMarker)
            }
            reportProblem(
                "a list of '\(prefix)' by '\(delimiter)', \(request.limit) a page, has no end")
        } catch {
            recordError(error, "listing")
        }
    }

    /// Checks that a listing entry agrees with a HEAD of the object.
    private func compare(_ listed: ListedObject, _ gateway: ObjectService) async throws {
        guard bucket.objects["\(listed.key)"] != nil else { return }
        let info = try await gateway.head(HeadRequest(try address("\(listed.key)"))).info
        if info.modified != listed.modified || info.etag != listed.etag {
            reportProblem("a list says \(listed) of what says \(info) of itself")
        }
    }

    private func take(_ object: ListedObject, into keys: inout [String]) {
        let key = "\(object.key)"
        keys.append(key)
        if let content = bucket.objects[key], content.size != object.size {
            reportProblem("a list says that \(key) has \(object.size) bytes, not \(content.size)")
        }
    }

    private func verify(
        _ keys: [String], _ prefixes: [String], _ expected: SoleBucket.Expectation, of list: String
    ) {
        func verify(_ what: String, _ seen: [String], _ wanted: [String], _ maybe: Set<String>) {
            let known = Set(wanted)
            let certain = seen.filter { known.contains($0) || !maybe.contains($0) }
            if certain != wanted {
                reportProblem("a list of \(list) has the \(what) \(seen), and not \(wanted)")
            }
        }
        verify("keys", keys, expected.keys, expected.maybeKeys)
        verify("prefixes", prefixes, expected.prefixes, expected.maybePrefixes)
    }
}
