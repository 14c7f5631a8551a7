import ArgumentParser

/// `dstnode server`: `start`, with MinIO's command line.
struct ServerCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "server", abstract: "Run a node with all roles, from MinIO's command line.",
        usage: "dstnode server <directory> [--address :9000] [--console-address :9001]",
        discussion: """
            The same as `dstnode start` with NODE_TYPE=all and the directory as DATA_PATH. \
            --address is LISTEN_ADDRESS and --console-address is CONSOLE_ADDRESS. --certs-dir (-S) \
            names a directory with public.crt and private.key, which make HTTPS required; \
            --config-dir (-C) is searched only for certs/. --json is LOG_FORMAT=json. --quiet \
            omits the lines that MinIO prints at start. --compat has no effect. \
            With --no-compat, a take-over does not check ETags. \
            Several directories become DATA_PATHS. \
            URLs such as http://node{1...4}/data form a cluster. Other flags are refused. \
            The root key comes from MINIO_ROOT_USER and MINIO_ROOT_PASSWORD.
            """)

    @Argument(parsing: .captureForPassthrough, help: "The data directory and flags, in any order.")
    var arguments: [String] = []

    func run() async throws {
        if arguments.contains(where: ["--help", "-help", "-h"].contains) {
            throw CleanExit.helpRequest(self)
        }
        // The settings get the arguments from ``Container/serverArguments``, as other commands do.
        try await StartCommand.parse([]).run()
    }
}
