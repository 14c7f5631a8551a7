import Foundation
import Logging

/// Writes a simulated node's log to standard error, with timestamps from the node's own clock.
struct SimulatedLog: LogHandler {
    private let name: String
    /// The node's directory. It differs between runs, so it is replaced to keep the lines
    /// identical.
    private let home: String
    private let clocks: SimulatedClocks
    var metadata: Logger.Metadata = [:]
    var logLevel = Logger.Level.info

    init(_ name: String, home: String, _ clocks: SimulatedClocks) {
        self.home = home
        self.name = name
        self.clocks = clocks
    }

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) {
        let details = (event.metadata ?? [:]).sorted { $0.key < $1.key }
            .map { " \($0.key)=\($0.value)" }.joined()
        let line = "\(clocks.wall.milliseconds) \(name) \(event.level) \(event.message)\(details)\n"
        FileHandle.standardError.write(Data(line.replacing(home, with: name).utf8))
    }
}
