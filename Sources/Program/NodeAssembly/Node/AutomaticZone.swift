import Cloud
import Core
import Foundation

/// Resolves `ZONE=auto` to the zone that the cloud's metadata service reports. The zone is saved on
/// disk, because a machine never changes zones and a node must be able to restart while the service
/// is unresponsive.
enum AutomaticZone {
    /// The attempts after which the node exits, to be restarted.
    static let triesMax = 10
    static let pause = Duration.seconds(2)

    /// - Parameter saved: The zone of the last start.
    /// - Throws: ``UnknownZone``.
    static func find(_ host: NodeHost, saved: String?) async throws -> String {
        var last = CloudError.noCloud
        // With a zone on disk one try is enough.
        for attempt in 1...(saved == nil ? triesMax : 1) {
            do throws(CloudError) {
                let zone = try await fetch(host.clouds)
                host.logger.info("zone detected", metadata: ["zone": "\(zone)"])
                return zone
            } catch {
                last = error
                if attempt == 1 {
                    host.logger.warning(
                        "zone lookup failed", metadata: ["error": "\(error)"])
                }
            }
            if saved == nil { try await Task.sleep(for: pause) }
        }
        guard let saved else { throw UnknownZone(reason: "\(last)") }
        host.logger.info("using the zone saved at the last start", metadata: ["zone": "\(saved)"])
        return saved
    }

    private static func fetch(_ clouds: CloudClients) async throws(CloudError) -> String {
        let cloud = try await clouds.detect()
        let zone = try await clouds.identity(of: cloud, clouds.shell.round()).zone
        guard isZone(zone) else { throw .malformed("the metadata service", what: "no zone") }
        return zone
    }

    private static func isZone(_ text: String) -> Bool {
        (1...64).contains(text.utf8.count)
            && text.utf8.allSatisfy { byte in
                byte < 128
                    && (Character(UnicodeScalar(byte)).isLetter
                        || Character(UnicodeScalar(byte)).isNumber || byte == UInt8(ascii: "-"))
            }
    }

    /// Saves the node's zone for its next start. Blocks.
    static func save(_ zone: String, for base: NodeBase) {
        guard zone != read(in: base.directory.path) else { return }
        do {
            try DurableFile.replace(base.directory.path(of: "zone"), with: Array(zone.utf8))
        } catch {
            // The next start asks again.
            base.logger.warning("cannot save the zone", metadata: ["error": "\(error)"])
        }
    }

    /// - Returns: `nil` for a file that is missing or damaged.
    static func read(in directory: String) -> String? {
        let path = directory + "/zone"
        guard let data = FileManager.default.contents(atPath: path), data.count <= 64 else {
            return nil
        }
        let text = String(decoding: data, as: UTF8.self)
        return isZone(text) ? text : nil
    }
}

/// `ZONE=auto` is set, but neither a metadata service nor the disk has the zone.
struct UnknownZone: Error, Equatable, CustomStringConvertible {
    let reason: String

    var description: String {
        "ZONE is auto, but the zone lookup failed: \(reason); or set ZONE to a name"
    }
}
