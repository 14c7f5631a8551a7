import Core
import S3

/// An element of a response.
package struct IAMField: Sendable {
    let name: String
    private(set) var text = ""
    private(set) var children: [IAMField] = []

    init(_ name: String, _ text: String) { (self.name, self.text) = (name, text) }

    init(_ name: String, of children: [IAMField]) { (self.name, self.children) = (name, children) }

    init(_ name: String, members: [[IAMField]]) {
        self.init(name, of: members.map { IAMField("member", of: $0) })
    }

    init(_ name: String, texts: [String]) {
        self.init(name, of: texts.map { IAMField("member", $0) })
    }

    /// In whole seconds, as in AWS.
    init(_ name: String, milliseconds: Int64) {
        self.init(name, ISODate.format(WallTime(milliseconds: milliseconds / 1000 * 1000)))
    }

    /// Clients expect policies to be percent-encoded.
    init(_ name: String, document: String) { self.init(name, PercentCoding.encoded(document)) }

    /// Without markup characters.
    var bytes: Int { children.reduce(2 * name.utf8.count + text.utf8.count) { $0 + $1.bytes } }

    fileprivate var document: [UInt8] {
        var xml = XMLWriter()
        write(
            to: &xml, attributes: " xmlns=\"https://iam.amazonaws.com/doc/\(IAMRequest.version)/\"")
        return xml.bytes
    }

    private func write(to xml: inout XMLWriter, attributes: String = "") {
        xml.open(name, attributes: attributes)
        xml.text(text)
        for child in children { child.write(to: &xml) }
        xml.close(name)
    }
}

extension IAMAction {
    /// - Parameter result: `nil` for an action that has no result element.
    package func response(_ result: [IAMField]?, requestID: String) -> [UInt8] {
        var fields = [IAMField("ResponseMetadata", of: [IAMField("RequestId", requestID)])]
        if let result { fields.insert(IAMField("\(name)Result", of: result), at: 0) }
        return IAMField("\(name)Response", of: fields).document
    }
}

extension S3Error {
    /// With the code that IAM has for it.
    package var inIAM: S3Error {
        switch code {
        case .noSuchUser, .noSuchAccessKey: S3Error(.noSuchEntity, message)
        case .malformedPolicy: S3Error(.malformedPolicyDocument, message)
        default: inSTS
        }
    }

    package func iamDocument(requestID: String) -> [UInt8] {
        let fields = [
            IAMField("Type", status < 500 ? "Sender" : "Receiver"), IAMField("Code", code.rawValue),
            IAMField("Message", message),
        ]
        let error = IAMField("Error", of: fields + details.map { IAMField($0.name, $0.value) })
        return IAMField("ErrorResponse", of: [error, IAMField("RequestId", requestID)]).document
    }
}
