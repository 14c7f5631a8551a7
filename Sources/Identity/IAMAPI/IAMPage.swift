import IAM
import S3

/// The part of a listing that `Marker` and `MaxItems` select.
struct IAMPage<Item> {
    private var members: [(item: Item, field: IAMField)] = []
    /// The elements that tell whether and where the listing continues.
    private(set) var continuation = [IAMField("IsTruncated", "false")]

    /// - Parameter key: Unique; the listing is in its order.
    init(
        _ items: [Item], for request: IAMRequest, key: (Item) -> String, member: (Item) -> IAMField
    ) throws(S3Error) {
        let countMax =
            try request.number("MaxItems", in: IAMAPILimits.pageItems)
            ?? IAMAPILimits.pageItemsDefault
        var last = ""
        if let marker = request["Marker"] {
            guard let bytes = Base64.decode(marker),
                let text = String(validating: bytes, as: UTF8.self)
            else { throw S3Error(.validationError, "Marker must come from the previous response.") }
            last = text
        }
        let rest = items.map { (key: key($0), item: $0) }.filter { $0.key > last }
        var bytes = 0
        for (key, item) in rest.sorted(by: { $0.key < $1.key }) {
            guard members.count < countMax, bytes < IAMAPILimits.pageBytes else {
                let marker = Base64.encode(Array(last.utf8))
                continuation = [IAMField("IsTruncated", "true"), IAMField("Marker", marker)]
                return
            }
            let field = member(item)
            members.append((item, field))
            bytes += field.bytes
            last = key
        }
    }

    func list(_ name: String, where includes: (Item) -> Bool) -> IAMField {
        IAMField(name, of: members.filter { includes($0.item) }.map { $0.field })
    }

    func fields(_ name: String) -> [IAMField] { [list(name) { _ in true }] + continuation }
}

extension IAMPage where Item == IAMEntity {
    /// Those under `PathPrefix`, by kind and name.
    init(
        entities: [IAMEntity], for request: IAMRequest, fields: (IAMEntity) -> [IAMField]
    ) throws(S3Error) {
        let prefix = request["PathPrefix"] ?? "/"
        guard prefix.hasPrefix("/") else {
            throw S3Error(.validationError, "PathPrefix must begin with /.")
        }
        try self.init(
            entities.filter { $0.path.hasPrefix(prefix) }, for: request,
            key: { "\($0.kind.rawValue) \($0.name.lowercased()) \($0.isBuiltIn)" },
            member: { IAMField("member", of: fields($0)) })
    }
}
