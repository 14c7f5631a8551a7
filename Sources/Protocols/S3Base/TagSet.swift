/// The tags of an object version or of a bucket, in the order of their keys' bytes.
package struct TagSet: Equatable, Sendable {
    /// Keys and values are compared as bytes: Unicode's equivalences do not apply.
    package struct Tag: Equatable, Sendable {
        package let key: String
        package let value: String

        package init(key: String, value: String) {
            self.key = key
            self.value = value
        }

        package static func == (left: Tag, right: Tag) -> Bool {
            left.key.utf8.elementsEqual(right.key.utf8)
                && left.value.utf8.elementsEqual(right.value.utf8)
        }
    }

    package enum Scope: String, Sendable {
        case object = "Object"
        case bucket = "Bucket"

        package var countMax: Int { self == .object ? 10 : 50 }
    }

    /// In UTF-16 code units, as S3 counts.
    package static let keyLengthMax = 128
    package static let valueLengthMax = 256
    package static let empty = TagSet(stored: [])

    package let tags: [Tag]

    /// Tags that were validated before they were stored.
    package init(stored tags: [Tag]) {
        self.tags = tags.sorted { $0.key.utf8.lexicographicallyPrecedes($1.key.utf8) }
    }

    /// - Throws: `InvalidTag`.
    package init(_ tags: [Tag], of scope: Scope) throws(S3Error) {
        guard tags.count <= scope.countMax else {
            throw S3Error(
                .invalidTag, "\(scope.rawValue) tags cannot be greater than \(scope.countMax)")
        }
        for tag in tags { try tag.check() }
        self.init(stored: tags)
        if let key = repeatedKey {
            throw S3Error(
                .invalidTag, "Cannot provide multiple Tags with the same key",
                details: [("TagKey", key)])
        }
    }

    package var isEmpty: Bool { tags.isEmpty }
    package var count: Int { tags.count }

    package subscript(key: String) -> String? {
        tags.first { $0.key.utf8.elementsEqual(key.utf8) }?.value
    }

    package var repeatedKey: String? {
        zip(tags, tags.dropFirst()).first { $0.key.utf8.elementsEqual($1.key.utf8) }?.0.key
    }
}

extension TagSet.Tag {
    fileprivate func check() throws(S3Error) {
        guard !key.isEmpty, Self.isValid(key, lengthMax: TagSet.keyLengthMax) else {
            throw S3Error(
                .invalidTag, "The TagKey you have provided is invalid", details: [("TagKey", key)])
        }
        guard !key.lowercased().utf8.starts(with: "aws:".utf8) else {
            throw S3Error(
                .invalidTag, "Your TagKey cannot be prefixed with aws:", details: [("TagKey", key)])
        }
        guard Self.isValid(value, lengthMax: TagSet.valueLengthMax) else {
            throw S3Error(
                .invalidTag, "The TagValue you have provided is invalid",
                details: [("TagKey", key), ("TagValue", value)])
        }
    }

    /// Letters with their marks, numbers and spaces of any script, and `_ . : / = + - @`.
    private static func isValid(_ text: String, lengthMax: Int) -> Bool {
        text.utf16.count <= lengthMax
            && text.unicodeScalars.allSatisfy { scalar in
                switch scalar.properties.generalCategory {
                case .uppercaseLetter, .lowercaseLetter, .titlecaseLetter, .modifierLetter,
                    .otherLetter, .nonspacingMark, .spacingMark, .decimalNumber, .letterNumber,
                    .otherNumber, .spaceSeparator, .lineSeparator, .paragraphSeparator:
                    true
                default: "_.:/=+-@".unicodeScalars.contains(scalar)
                }
            }
    }
}
