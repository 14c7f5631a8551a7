import Core
import Foundation
import Messages

extension ModelBucket {
    func respond(_ query: ProtoGetObject) -> ProtoRangeResponse {
        var response = ProtoRangeResponse()
        response.versioning = settings.versioning
        response.isLockEnabled = settings.isLockEnabled
        let id = query.hasVersion ? query.version : nil
        if let (failure, marker) = absence(of: id, query.key) {
            response.failure = failure
            if let marker { response.marker = marker }
        } else if let found = version(id, of: query.key), let body = found.body {
            (response.object.key, response.object.head) = (query.key, found.head)
            response.object.noncurrentMs = found.noncurrentSince
            if query.withBody { response.object.body = body }
            if query.withTags, !found.tags.isEmpty { response.object.tags.tags = found.tags }
        }
        return response
    }

    private static func commonPrefix(of key: Data, _ prefix: Data, _ delimiter: Data) -> Data? {
        guard !delimiter.isEmpty else { return nil }
        return key.dropFirst(prefix.count).range(of: delimiter).map { Data(key[..<$0.upperBound]) }
    }

    func list(_ query: ProtoListObjects) -> ProtoObjectList {
        var list = ProtoObjectList()
        for key in sortedKeys where key.starts(with: query.prefix) {
            let common = Self.commonPrefix(of: key, query.prefix, query.delimiter)
            let entry = common ?? key
            // A marker is a key, or a common prefix that is passed over as a whole.
            guard let head = object(key)?.head, query.after.lexicographicallyPrecedes(entry),
                list.commonPrefixes.last != entry
            else { continue }
            if list.objects.count + list.commonPrefixes.count >= Int(query.limit) {
                list.isTruncated = true
                break
            }
            list.nextAfter = entry
            if common != nil {
                list.commonPrefixes.append(entry)
                continue
            }
            list.objects.append(
                .with {
                    ($0.key, $0.size, $0.etag) = (key, head.size, head.etag)
                    $0.modifiedMs = head.modifiedMs
                    $0.checksumAlgorithm = head.checksum.algorithm
                    $0.checksumIsComposite = head.checksum.isComposite
                    if query.withOwners { $0.owner = head.access.owner }
                })
        }
        if !list.isTruncated { list.nextAfter = Data() }
        return list
    }

    func list(_ query: ProtoListVersions) -> ProtoVersionList {
        // A common prefix has no version.
        var entries: [(key: Data, version: ProtoListedVersion?)] = []
        for key in sortedKeys where key.starts(with: query.prefix) {
            if let common = Self.commonPrefix(of: key, query.prefix, query.delimiter) {
                if query.afterKey.lexicographicallyPrecedes(common), entries.last?.key != common {
                    entries.append((common, nil))
                }
                continue
            }
            for (index, version) in (keys[key] ?? []).enumerated()
            where follows(version, of: key, query) {
                entries.append((key, version.listed(key, isLatest: index == 0)))
            }
        }
        let page = entries.prefix(Int(query.limit))
        var list = ProtoVersionList()
        list.versions = page.compactMap(\.version)
        list.commonPrefixes = page.filter { $0.version == nil }.map(\.key)
        list.isTruncated = entries.count > page.count
        if list.isTruncated, let last = page.last {
            list.nextKey = last.key
            if let version = last.version { list.nextVersion = marker(of: version) }
        }
        return list
    }

    private func marker(of listed: ProtoListedVersion) -> Data {
        guard listed.version.isEmpty, let order = version(Data(), of: listed.key)?.order,
            order > 0 || !listed.isLatest
        else { return listed.version }
        return Data(VersionID.marker(ofNullAt: UInt64(order)).bytes)
    }

    private func follows(_ version: Version, of key: Data, _ query: ProtoListVersions) -> Bool {
        guard key == query.afterKey, query.hasAfterVersion else {
            return query.afterKey.lexicographicallyPrecedes(key)
        }
        let marker = self.version(query.afterVersion, of: key)?.order ?? orders[query.afterVersion]
        return version.order < marker ?? Int(VersionID(bytes: query.afterVersion)?.sequence ?? 0)
    }
}

extension ModelBucket.Version {
    fileprivate func listed(_ key: Data, isLatest: Bool) -> ProtoListedVersion {
        var listed = ProtoListedVersion()
        (listed.key, listed.version) = (key, head.version)
        (listed.isLatest, listed.isMarker) = (isLatest, isMarker)
        (listed.size, listed.etag, listed.modifiedMs) = (head.size, head.etag, head.modifiedMs)
        listed.checksumAlgorithm = head.checksum.algorithm
        listed.checksumIsComposite = head.checksum.isComposite
        listed.owner = head.access.owner
        return listed
    }
}
