import HTTPServer
import S3

extension S3Application {
    func redirect(onConsolePort head: S3RequestHead) -> Reply? {
        ConsoleSite.redirect(onConsolePort: head)
    }

    /// Leads a browser from `/` to the console. The location is relative, so it survives remapped
    /// ports. A signed request, or one from a script of another origin, remains a ListBuckets.
    func browserRedirect(_ head: S3RequestHead) -> Reply? {
        guard head.path == "/", head.headers["user-agent"]?.hasPrefix("Mozilla") == true,
            !head.headers.has("origin"), configuration.servesConsole,
            configuration.settings[.http.consoleRedirect]
        else { return nil }
        return ConsoleSite.redirect(onConsolePort: head).map { Reply(307, fields: $0.fields) }
    }

    /// Whether the request's host is the gateway's own, where the console and the admin API are.
    /// On the host of a bucket or a website, all paths are keys and the origin is another.
    func isOwnHost(_ head: S3RequestHead) -> Bool {
        if configuration.domain.isEmpty, configuration.websiteDomain.isEmpty { return true }
        return websiteBucket(of: head) == nil
            && S3Target.bucket(inHost: head.headers["host"], domain: configuration.domain) == nil
    }

    /// Needs no contact with the coordinators: the console shows an outage.
    func serveConsole(_ exchange: Exchange) async throws {
        var response: Reply
        do {
            try exchange.checkTLS()
            response = ConsoleSite.reply(to: exchange.head, isEnabled: configuration.servesConsole)
        } catch {
            response = reply(to: error, exchange)
            ContentSandbox.apply(to: &response.fields)
        }
        try await exchange.send(response)
    }
}
