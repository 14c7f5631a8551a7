import ArgumentParser
import Core
import S3Base

/// The flags that select the gateway and the account for `dstnode iam`.
struct IAMOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Another account than the key's, by name or id. Needs admin rights.", valueName: "name")
    )
    var account: String?
    @Flag(help: "Print JSON.")
    var json = false
    @OptionGroup var gateway: ClientOptions

    func client() throws -> IAMClient { try IAMClient(try gateway.client(), account: account) }
}

/// Requests to the Query API of IAM or STS.
struct IAMClient {
    typealias Parameters = [String: String]

    private static let pagesMax = 10_000
    private static let bounds = XMLReader.Bounds(
        bytesMax: EndpointConnection.responseBytesMax, elementsMax: 1_000_000)

    private let client: SignedClient
    private var common: Parameters

    init(
        _ base: SignedClient, account: String? = nil, service: String = "iam",
        version: String = "2010-05-08"
    ) throws {
        var signer = base.signer
        signer.service = service
        client = try SignedClient(endpoint: base.endpoint, tls: base.tls, signer: signer)
        common = ["Version": version]
        common["Account"] = account
    }

    /// - Returns: The result, or the whole response for an action that has none.
    @discardableResult
    func call(_ action: String, _ parameters: Parameters = [:]) async throws -> XMLElement {
        let pairs = parameters.merging(common) { $1 }.map { "\($0)=\(PercentCoding.encoded($1))" }
        let response = try await client.s3.response(
            "POST", "/", headers: [("content-type", "application/x-www-form-urlencoded")],
            body: Array((["Action=\(action)"] + pairs.sorted()).joined(separator: "&").utf8),
            replyBytesMax: Self.bounds.bytesMax)
        guard response.isSuccess else {
            throw CommandFailure(
                "\(action): \(response.status) \(SignedClient.errorText(response.text))")
        }
        guard let root = try? XMLReader.read(response.body, within: Self.bounds),
            root.name == action + "Response"
        else {
            throw CommandFailure(
                "\(client.endpoint): the response is not from the IAM API; check that the endpoint "
                    + "is a dstorage gateway")
        }
        return root.child(action + "Result") ?? root
    }

    /// The members of the element `name`, from all pages.
    func list(
        _ name: String, by action: String, _ parameters: Parameters = [:]
    ) async throws -> [XMLElement] {
        var parameters = parameters
        var members = [XMLElement]()
        for _ in 0..<Self.pagesMax {
            let page = try await call(action, parameters)
            members += page.child(name)?.children ?? []
            guard page.text(of: "IsTruncated") == "true" else { return members }
            parameters["Marker"] = try page.field("Marker").text
        }
        throw CommandFailure("\(action): the list has more than \(Self.pagesMax) pages")
    }
}

extension XMLElement {
    func field(_ name: String) throws -> XMLElement {
        guard let element = child(name) else { throw CommandFailure("the response has no \(name)") }
        return element
    }

    /// The API percent-encodes policies.
    var policyText: String {
        PercentCoding.decode(text.utf8).map { String(decoding: $0, as: UTF8.self) } ?? text
    }
}

extension [XMLElement] {
    func texts(of name: String) -> [String] { compactMap { $0.text(of: name) } }
}
