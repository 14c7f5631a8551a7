import AdminAPI
import HTTPServer
import Logging
import S3

/// `mc admin service`. Init scripts restart MinIO to apply their changes. Here every change that
/// was accepted is in effect already, so the request succeeds, and lists no restarted server.
struct MinIOServiceControl: AdminHandlers {
    let logger: Logger
    let files: StartupFiles

    func register(in router: inout AdminRouter) {
        router.minIO("POST /service", .serviceRestart, resource: "action") { call in
            guard call.name == "restart" else {
                throw MinIOUnsupported.error(
                    "A service action other than restart",
                    "Stop a node with SIGTERM, and an account's requests with "
                        + "`dstnode account disable`.")
            }
            if let path = try await files.firstChanged() {
                throw MinIOUnsupported.error(
                    "A restart that applies the change to \(path)",
                    "Restart the process or its container.")
            }
            let query: S3Query = try call.query()
            logger.notice("service restart skipped: changes through the admin API need no restart")
            guard query["type"] == "2" else { return Reply(200) }
            let result: JSONObject = ["action": call.name, "dryRun": query["dry-run"] == "true"]
            return try .json(object: result)
        }
    }
}
