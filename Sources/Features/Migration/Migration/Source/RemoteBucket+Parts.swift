import Core
import ObjectStore
import S3

extension RemoteBucket {
    func parts(of key: ObjectKey, _ object: SourceObject) async throws(SourceError) -> [SourcePart]
    {
        let count = Int(object.head.partCount)
        guard count > 0 else { return [] }
        func isComplete(_ sizes: [Int]) -> Bool {
            sizes.count == count && sizes.reduce(0) { $0 + Int128($1) } == object.head.size
        }
        let request = try await request(for: key, version: VersionID(bytes: object.head.version))
        let listed = try await attributes(request, of: object)
        if isComplete(listed.map(\.size)) { return listed }
        // Amazon S3 lists only parts with checksums, and MinIO their compressed or encrypted sizes.
        let sizes = try await sizes(request, count: count, etag: object.head.etag)
        guard isComplete(sizes) else { return [] }
        let numbers = listed.count == count ? listed.map(\.number) : Array(1...count)
        return zip(numbers, sizes).map(SourcePart.init)
    }

    /// GetObjectAttributes. It alone reveals gaps in the part numbers.
    private func attributes(
        _ base: SourceRequest, of object: SourceObject
    ) async throws(SourceError) -> [SourcePart] {
        var parts: [SourcePart] = []
        // MinIO's IsTruncated is wrong if there are gaps.
        while parts.count < object.head.partCount, !lacks(.attributes) {
            var request = base
            request.add("attributes")
            request.headers = [("x-amz-object-attributes", "ETag,ObjectParts")]
            if let last = parts.last {
                request.headers.append(("x-amz-part-number-marker", "\(last.number)"))
            }
            let response = try await connection.send(request) { download -> [UInt8]? in
                // Garage ignores the parameter and sends the object.
                if download.headers.has("etag"),
                    download.headers["content-length"] == "\(object.head.size)"
                {
                    noteLack(of: .attributes)
                    return nil
                }
                return try await download.collect(
                    upTo: SourceLimits.documentBytes, within: SourceLimits.listing)
            }
            guard case .success(let body?) = response, let root = try? XMLReader.read(body),
                root.text(of: "ETag").map(ETag.withoutQuotes) == object.head.etag,
                let page = root.child("ObjectParts")?.children.filter({ $0.name == "Part" }),
                !page.isEmpty
            else { return [] }
            for element in page {
                guard let number = Int(element.text(of: "PartNumber") ?? ""),
                    let size = Int(element.text(of: "Size") ?? ""), size >= 0,
                    number > parts.last?.number ?? 0, number <= Limits.partCountMax
                else { return [] }
                parts.append(SourcePart(number: number, size: size))
            }
        }
        return parts
    }

    /// - Returns: Nothing unless the source describes every part.
    private func sizes(_ base: SourceRequest, count: Int, etag: String) async throws(SourceError)
        -> [Int]
    {
        do {
            return try await withThrowingTaskGroup(of: (Int, Int?).self) { group in
                var sizes = [Int](repeating: 0, count: count)
                for step in 0..<count + SourceLimits.partRequests {
                    if step >= SourceLimits.partRequests, let (index, size) = try await group.next()
                    {
                        guard let size else { return [] }
                        sizes[index] = size
                    }
                    guard step < count else { continue }
                    group.addTask { (step, try await self.size(base, part: step + 1, etag: etag)) }
                }
                return sizes
            }
        } catch {
            throw error as? SourceError ?? SourceError(connection: error, to: connection.endpoint)
        }
    }

    private func size(_ base: SourceRequest, part: Int, etag: String) async throws(SourceError)
        -> Int?
    {
        var request = base
        request.method = .head
        request.add("partNumber", "\(part)")
        switch try await connection.send(request, receive: { $0.headers }) {
        case .success(let headers):
            // Some stores send the part's own ETag, which has no part count.
            let sent = ETag.withoutQuotes(headers["etag"] ?? "")
            guard sent == etag || !sent.contains("-") else { throw .changed }
            return headers["content-length"].flatMap { Int($0) }
        case .fault(let fault) where [400, 416, 501].contains(fault.status): return nil
        case .fault(let fault) where fault.status == 404: throw .changed
        case .fault(let fault): throw fault.error(ofObjectNeeding: "s3:GetObject")
        }
    }
}
