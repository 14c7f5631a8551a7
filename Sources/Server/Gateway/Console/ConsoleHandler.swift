import HTTPServer
import S3

/// Serves the console's static files on the gateway's own host.
struct ConsoleHandler: RequestHandler {
    let context: GatewayContext

    /// - Returns: `nil` for a request that is not for the console.
    func reply(to exchange: Exchange) -> Reply? {
        let head: S3RequestHead = exchange.head
        guard head.path.utf8.starts(with: "/-/".utf8), ConsoleSite.serves(head.path) else {
            return browserRedirect(head)
        }
        do {
            try exchange.checkTLS()
            return ConsoleSite.reply(to: head, isEnabled: configuration.servesConsole)
        } catch {
            var reply: Reply = .error(error, to: exchange)
            ContentSandbox.apply(to: &reply.fields)
            return reply
        }
    }

    /// Redirects a browser from `/` to the console. The location is relative, so it survives
    /// remapped ports. A signed request, or one from a script of another origin, remains a
    /// ListBuckets.
    private func browserRedirect(_ head: S3RequestHead) -> Reply? {
        guard head.path == "/", head.headers["user-agent"]?.hasPrefix("Mozilla") == true,
            !head.headers.has("origin"), configuration.servesConsole,
            configuration.settings[.http.consoleRedirect]
        else { return nil }
        return ConsoleSite.redirect(onConsolePort: head).map { Reply(307, fields: $0.fields) }
    }
}
