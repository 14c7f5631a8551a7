import Core
import Foundation
import HTTPTransport
import Testing

@testable import Cloud

@Suite struct DetectionTests {
    private static let azureDocument =
        #"{"compute":{"subscriptionId":"s","resourceGroupName":"g","name":"v","location":"l"}}"#

    private func detected(
        aws: OutboundResponse? = nil, gcp: OutboundResponse? = nil, azure: OutboundResponse? = nil
    ) async -> Result<Cloud, CloudError> {
        let fixture = CloudFixture { request, _ in
            let reply: OutboundResponse? =
                switch request.target {
                case "/latest/api/token": aws
                case "/computeMetadata/v1/project/project-id": gcp
                default: azure
                }
            return reply.map { .success($0) } ?? .failure(.late("x"))
        }
        do throws(CloudError) {
            return .success(try await CloudClients(shell: fixture.shell).detect())
        } catch {
            return .failure(error)
        }
    }

    @Test func `each cloud is detected by its metadata response`() async {
        let google = OutboundResponse.text("p", status: 200, ["metadata-flavor": "Google"])
        #expect(await detected(aws: .text("AQAEAFAKE==")) == .success(.aws))
        #expect(await detected(gcp: google) == .success(.gcp))
        #expect(await detected(azure: .text(Self.azureDocument)) == .success(.azure))
        #expect(
            await detected(aws: .text("AQAEAFAKE=="), gcp: google)
                == .failure(.ambiguous([.aws, .gcp])))
        #expect(await detected() == .failure(.noCloud))
    }

    @Test func `an unrelated server is not detected as a cloud`() async {
        let page = OutboundResponse.text("<html><body>welcome to this network</body></html>")
        #expect(await detected(aws: page, gcp: page, azure: page) == .failure(.noCloud))
        let refusal = OutboundResponse.text("no", status: 404)
        #expect(await detected(aws: refusal, gcp: refusal, azure: refusal) == .failure(.noCloud))
    }
}
