import Core
import S3

@testable import MinIO
@testable import MinIOVolume
@testable import NodeConfiguration

let minIOVolumeTargets = [
    FuzzTarget(name: "minio-metadata", runCount: 10_000, seeds: metadataSeeds, run: feedMetadata),
    FuzzTarget(name: "minio-data", runCount: 10_000, seeds: dataSeeds, run: feedData),
    FuzzTarget(name: "minio-system", runCount: 3_000, seeds: systemSeeds, run: feedSystemFile),
]

private let zeroKey = [UInt8](repeating: 0, count: 32)
private let time: [UInt8] = [0xC7, 12, 5] + zeroKey.prefix(12)

private func binary(_ bytes: [UInt8]) -> [UInt8] {
    [0xC6] + withUnsafeBytes(of: UInt32(bytes.count).bigEndian, Array.init) + bytes
}

private func string(_ text: String) -> [UInt8] { [0xD9, UInt8(text.utf8.count)] + text.utf8 }

private func map(_ pairs: KeyValuePairs<String, [UInt8]>) -> [UInt8] {
    [0xDE, 0, UInt8(pairs.count)] + pairs.flatMap { string($0.key) + $0.value }
}

private func metadataFile(_ content: [UInt8], minor: UInt8) -> [UInt8] {
    let hash = withUnsafeBytes(of: MetadataFile.hash(content[...]).bigEndian) { Array($0[4...]) }
    let inline = map(["null": binary(HighwayHash.of([7]) + [7])])
    return [Array("XL2 ".utf8), [1, 0, minor, 0], binary(content), [0xCE], hash, [1], inline]
        .flatMap { $0 }
}

@Sendable private func metadataSeeds() -> [[UInt8]] {
    let id = binary(Array(zeroKey[..<16]))
    let headers = map([
        "etag": string("00-1"), "X-Amz-Tagging": string("a=b"), "expires": string("2030-01-01"),
        "x-amz-object-lock-mode": string("GOVERNANCE"),
        "x-amz-object-lock-retain-until-date": string("2030-01-01T00:00:00Z"),
    ])
    let objects = [
        map(["x-minio-internal-crc": binary([0x48, 1, 2, 3, 4, 1])]),
        map(["x-minio-internal-compression": string(CompressedPart.schemes[0])]),
        map(["x-minio-internal-server-side-encryption-s3-kms-sealed-key": string("e30=")]),
    ].map { system in
        let object = map([
            "ID": id, "DDir": id, "EcAlgo": [1], "CSumAlgo": [1], "EcM": [1], "EcN": [1],
            "EcBSize": [9], "EcIndex": [2], "PartNums": [0x91, 1], "PartSizes": [0x91, 1],
            "PartASizes": [0x91, 1], "Size": [1], "MTime": [1], "MetaUsr": headers,
            "MetaSys": system, "EcDist": [0x92, 1, 2],
        ])
        return map(["Type": [1], "V2Obj": object])
    }
    let legacy = map([
        "Stat": map(["Size": [1], "ModTime": time]),
        "Parts": [0x91] + map(["n": [1], "s": [1], "as": [1]]),
        "Erasure": map([
            "DataBlocks": [1], "ParityBlocks": [0], "BlockSize": [9], "Index": [1],
            "Distribution": [0x91, 1],
        ]),
    ])
    let list: [UInt8] = [3, 3, 1] + binary([0x91] + id) + binary(objects[0])
    return objects + [
        map(["Type": [2], "DelObj": map(["ID": id, "MTime": [1]])]),
        map(["Type": [3], "V1Obj": legacy]), list, metadataFile(list, minor: 3),
    ]
}

/// The input is a file, a version list and a version, since damage would not get past the checksum.
private func feedMetadata(_ input: [UInt8]) {
    let single = metadataFile(map(["Versions": [0x91] + input]), minor: 2)
    for bytes in [input, metadataFile(input, minor: 3), single] {
        guard let file = try? MetadataFile(bytes) else { continue }
        _ = try? file.versions(id: .null)
        for (id, range) in (try? file.positions()) ?? [] {
            check((try? StoredVersion(MessagePack(bytes[range])))?.id == id, "a wrong position")
        }
        for version in (try? file.versions()) ?? [] where !version.isPurged {
            let key = StaticKey(bytes: zeroKey)
            guard let object = try? VolumeObject(version, bucket: "b", key: [1], staticKey: key),
                let part = object.layout.parts.first
            else { continue }
            if let head = try? object.described(checksETag: true).head {
                check(head.size == object.size, "size")
            }
            let stored = ErasurePart(count: part.storedSize, layout: object.layout) { slot in
                guard slot >= version.shard.slot(at: 1) ?? 0,
                    let shard = try file.inlineData(named: ["null"])
                else { throw VolumeFault("missing") }
                return shard
            }
            _ = try? object.content(ofPart: 0, stored: stored).read(object.parts[0].size, at: 0)
        }
    }
}

@Sendable private func dataSeeds() -> [[UInt8]] {
    let block: [UInt8] = [24, 4, 97, 98, 1, 2, 6, 2, 0, 7, 2, 0, 0, 0, 1, 0, 21, 0, 2]
    let crc = CRC32C.of((try? S2Block.decode(block[...])) ?? [])
    let masked: UInt32 = (crc >> 15 | crc << 17) &+ 0xA282_EAD8
    let frame = [0, 23, 0, 0] + withUnsafeBytes(of: masked.littleEndian, Array.init) + block
    let sizeOffsetAndTable: [UInt8] = [48, 30, 7, 96, 108, 48, 4, 0, 0, 30]
    let header: [UInt8] = [0x20, 0, 0, 0, 0x80] + zeroKey.prefix(11)
    var cipher = BlockCipher(key: zeroKey)
    let encrypted = cipher.encrypt(
        [7], nonce: Array(header[4...]), authenticating: Array(header[..<4]))
    return [block, sizeOffsetAndTable + frame + frame, header + encrypted]
}

private func feedData(_ input: [UInt8]) {
    _ = try? S2Block.decode(input[...])
    let plain = (try? EncryptedPart.decrypt(input, key: zeroKey)) ?? []
    check(plain.isEmpty || plain == [7], "a forged package is accepted")
    var script = Script(input)
    let (size, offset) = (Int(script.byte()), Int(script.byte()))
    let table = script.bytes(Int(script.byte()))
    let part = CompressedPart(script.all(), count: size, index: table)
    for start in [offset, 0] {
        guard let bytes = try? part.read(size - start, at: start) else { continue }
        check(bytes.count == size - start, "a range has another length")
    }
}

@Sendable private func systemSeeds() -> [[UInt8]] {
    let claims = #"{"parent":"p","sa-policy":"embedded-policy","sessionPolicy":"e30="}"#
    let header = #"{"kmskey":"e30=","nonce":"AAAAAAAAAAA=","algorithm":"AES-256-GCM"}"#
    let texts = [
        #"{"version":"1","format":"xl","id":"d","xl":{"version":"3","this":"a","sets":[["a"]]}}"#,
        #"{"status":"enabled","members":["a"],"policy":"a,b","Policy":{"Statement":[]}}"#,
        #"{"credentials":{"secretKey":"s","status":"on","parentUser":"p","#
            + #""sessionToken":"h.\#(Base64.encode(Array(claims.utf8))).s"}}"#,
        #"{"version":"1","format":"fs","fs":{"version":"2"}}"#, #""readwrite""#,
        #"{"version":"1.0.2","meta":{"etag":"a-2","X-Minio-Internal-compression":"a"},"#
            + #""parts":[{"number":1,"size":3,"actualSize":9},{"number":3,"size":4}]}"#,
        #"{"version":"33","worm":"on","notify":{"nats":{"1":{"enable":true,"address":"a:1","#
            + #""subject":"s","streaming":{"enable":false}}}},"policy":{"opa":{"url":"u"}}}"#,
        #"{"notify_webhook":{"a":[{"key":"enable","value":"on"},{"key":"endpoint","value":"h://u@h"}]}}"#,
        "a/../b__XLDIR__/", #"{"api":{"_":[{"key":"k","value":"v"}]}}"#,
    ]
    let maps = [
        map([
            "pls": [0x91] + map(["cl": string("http://n{1...4}:9/d"), "dec": map(["cmp": [0xC2]])])
        ]),
        map(["Created": time, "LifecycleConfigXML": string("<ExpiryUpdatedAt></ExpiryUpdatedAt>")]),
    ]
    let encrypted: [UInt8] = [1, UInt8(header.count), 0, 0, 0] + Array(header.utf8) + [0xFF]
    let files: [[UInt8]] = maps.map { [1, 0, 1, 0] + $0 }
    return texts.map { Array($0.utf8) } + files + [encrypted]
}

private func feedSystemFile(_ input: [UInt8]) {
    _ = try? DriveFormat(input[...], drive: "")
    _ = try? PoolList(input).hasSeveralHosts
    _ = HealingTracker(input[...])
    if let values = try? ServerSettings(input).values {
        let settings = StoredMinIOSettings(values, environment: [:], service: MinIOService())
        check(settings.targets.keys.allSatisfy { $0.hasPrefix("minio-") }, "a foreign target")
    }
    if let version = try? FileMetadata(input[...]).version(
        key: input, size: 7, modified: 0, stamp: []),
        let object = try? VolumeObject(
            version, bucket: "b", key: input, staticKey: StaticKey(bytes: zeroKey))
    {
        check(object.layout.parts.reduce(0) { $0 + $1.storedSize } == 7, "parts beyond the file")
        _ = try? object.described(checksETag: true)
    }
    if let path = FileBucket.path(of: input) {
        check(!path.folders.contains { $0.text == ".." }, "a key leaves its bucket")
    }
    _ = try? BucketMetadata(input)
    _ = try? StaticKey(bytes: zeroKey).plaintext(of: input, path: input.text)
    var files = IAMFiles(isEarlyLayout: input.count % 2 == 0)
    files.add(.users, at: IAMFiles.Kind.users.folder + "users/policy.json", input)
    for (kind, name) in zip(
        IAMFiles.Kind.allCases, ["policy", "identity", "members", "identity", "a"])
    {
        files.add(kind, at: "\(kind.folder)\(kind)/\(name).json", input)
    }
    _ = files.finish()
    if let names = KeyDirectory(key: input)?.names {
        check(!names.contains { $0.text == ".." || $0.contains(0) }, "a key leaves its bucket")
        check(KeyDirectory.key(of: Array(names.joined(separator: [0x2F]))) == input, "an alias")
    }
}
