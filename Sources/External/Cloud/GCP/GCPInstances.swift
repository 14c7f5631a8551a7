import Core
import HTTPTransport
import S3Base

/// `instances.aggregatedList` (Compute Engine API, v1): all zones in one list.
enum GCPInstances {
    static let permission = "compute.instances.list"

    /// The request for a cluster's running instances.
    ///
    /// - Parameters:
    ///   - cluster: Must be a valid label value, because the filter quotes it.
    ///   - allowsPartial: Without it, one unreachable zone fails the whole list.
    static func list(
        _ endpoint: HTTPEndpoint, project: String, cluster: String, token: String?,
        allowsPartial: Bool = true
    ) -> OutboundRequest {
        let filter = "(labels.\(CloudTag.cluster)=\"\(cluster)\") AND (status=\"RUNNING\")"
        var query = "filter=\(PercentCoding.encoded(filter))&maxResults=\(CloudLimits.gcpPageSize)"
        if allowsPartial { query += "&returnPartialSuccess=true" }
        if let token { query += "&pageToken=\(PercentCoding.encoded(token))" }
        return OutboundRequest(
            "GET", endpoint,
            "/compute/v1/projects/\(PercentCoding.encoded(project))/aggregated/instances?\(query)",
            replyBytesMax: CloudLimits.pageBytesMax)
    }

    package struct Page: Equatable {
        package var instances: [CloudInstance]
        package var nextToken: String?
        /// Zones and regions that did not respond.
        package var unreachables: [String]
        /// The warnings of zones and regions, other than that they are empty.
        package var warnings: [String]
    }

    private struct Document: Decodable {
        struct Scope: Decodable {
            let instances: [Instance]?
            let warning: Warning?
        }
        struct Warning: Decodable { let code: String? }
        struct Instance: Decodable {
            struct Interface: Decodable {
                let networkIP: String?
                let ipv6Address: String?
            }

            let id: String?
            let name: String
            let status: String
            let labels: [String: String]?
            let zone: String?
            let networkInterfaces: [Interface]?
        }

        let items: [String: Scope]?
        let nextPageToken: String?
        let unreachables: [String]?
    }

    static func page(_ reply: OutboundResponse, _ host: String) throws(CloudError) -> Page {
        let document = try JSONReply.decode(Document.self, reply, from: host)
        var page = Page(
            instances: [], nextToken: document.nextPageToken,
            unreachables: (document.unreachables ?? []).prefix(100).map(ErrorText.sanitized),
            warnings: [])
        if page.nextToken?.isEmpty == true { page.nextToken = nil }
        // Sorted, so that the list has a stable order.
        for (name, scope) in (document.items ?? [:]).sorted(by: { $0.key < $1.key }) {
            page.instances += (scope.instances ?? []).map { instance($0, scope: name) }
            // Every zone without instances has this warning.
            if let code = scope.warning?.code, code != "NO_RESULTS_ON_PAGE" {
                page.warnings.append(ErrorText.sanitized("\(name): \(code)"))
            }
        }
        return page
    }

    private static func instance(_ from: Document.Instance, scope: String) -> CloudInstance {
        let state: CloudInstance.State =
            switch from.status {
            case "RUNNING": .running
            case "PROVISIONING", "STAGING": .pending
            default: .gone(ErrorText.sanitized(from.status.lowercased()))
            }
        let interfaces = from.networkInterfaces ?? []
        let addresses = interfaces.compactMap(\.networkIP) + interfaces.compactMap(\.ipv6Address)
        return CloudInstance(
            id: from.id ?? from.name, name: from.name, state: state,
            addresses: addresses.filter { !$0.isEmpty },
            zone: GCPMetadata.lastPart(from.zone ?? scope),
            tags: (from.labels ?? [:]).filter { CloudInstance.keeps(tag: $0.key) })
    }
}

extension GCPClient {
    /// The instances of a cluster in this project, all zones.
    package func instances(
        cluster: String, _ deadline: CloudDeadline
    ) async throws(CloudError) -> CloudInstanceList {
        let project = try await text("project/project-id", deadline)
        guard GCPMetadata.isProject(project) else {
            throw .malformed(metadataHost, what: "no project")
        }
        do {
            return try await list(project, cluster, allowsPartial: true, deadline)
        } catch {
            // Google recommends returnPartialSuccess, but its discovery document of 2026-11-30 no
            // longer lists it. Discovery must keep working if it is rejected.
            guard case .refused(_, 400, _) = error else { throw error }
            var whole = try await list(project, cluster, allowsPartial: false, deadline)
            whole.callCount += 1
            return whole
        }
    }

    private func list(
        _ project: String, _ cluster: String, allowsPartial: Bool, _ deadline: CloudDeadline
    ) async throws(CloudError) -> CloudInstanceList {
        let endpoint = shell.endpoints.compute
        var list = CloudInstanceList()
        var token: String?
        for _ in 0..<CloudLimits.pagesMax {
            let request = GCPInstances.list(
                endpoint, project: project, cluster: cluster, token: token,
                allowsPartial: allowsPartial)
            let (reply, callCount) = try await authorized(
                request, permission: GCPInstances.permission, deadline)
            let page = try GCPInstances.page(reply, endpoint.authority)
            list.callCount += callCount
            for place in page.unreachables { list.note(partial: "\(place) did not respond") }
            for warning in page.warnings { list.note(partial: warning) }
            guard list.append(page.instances) else { return list }
            token = page.nextToken
            if token == nil { return list }
        }
        list.note(partial: "more than \(CloudLimits.pagesMax) pages")
        return list
    }
}
