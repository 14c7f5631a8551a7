import Foundation
import NodeSettings

extension MinIOSettings {
    /// With a certificate, MinIO serves only HTTPS.
    mutating func translateCertificates() {
        var directory = flag("certs-dir")
        let scheme = take("SCHEME")
        if let scheme, scheme.text.lowercased() != "http" {
            if isSet(.http.tlsCertFile) { return requireTLS(scheme.place) }
            directory = directory ?? take("CERTS_DIR") ?? ("/certs", scheme.place)
        } else if let given = directory, Self.lacksCertificate(absolute(given.text)) {
            if isSet(.http.tlsCertFile) { return requireTLS(given.place) }
            if scheme != nil { return }
            if own(.http.tlsRequired).map(MinIOVariables.isOff) != false {
                service.emptyCertificateDirectory = absolute(given.text)
                service.startupFiles.append(absolute(given.text) + "/public.crt")
                return
            }
        }
        guard let directory = directory ?? defaultCertificateDirectory else {
            if let parent = configDirectory {
                service.startupFiles += [parent + "/certs/public.crt"]
            }
            return
        }
        map(.http.tlsCertFile, (absolute(directory.text) + "/public.crt", directory.place))
        map(.http.tlsKeyFile, (absolute(directory.text) + "/private.key", directory.place))
        requireTLS(directory.place)
    }

    /// `nil` if its certificate would not be used.
    private var configDirectory: String? {
        guard arguments != nil, !isSet(.http.tlsCertFile) else { return nil }
        return homeDirectory
    }

    /// Where MinIO looks for further CAs.
    var authorityDirectory: String? {
        let given = flag("certs-dir")?.text ?? environment["MINIO_CERTS_DIR"]
        return (given ?? homeDirectory.map { $0 + "/certs" }).map { absolute($0) + "/CAs" }
    }

    private var homeDirectory: String? {
        let home = sources.machine.isImage ? "/root" : environment["HOME"]
        return flag("config-dir")?.text ?? home.map { $0 + "/.minio" }
    }

    private var defaultCertificateDirectory: Given? {
        // A mounted directory that this user cannot search may hold a certificate too.
        guard let parent = configDirectory, access(parent, F_OK) == 0,
            access(parent + "/certs/public.crt", F_OK) == 0 || errno == EACCES
        else { return nil }
        return (parent + "/certs", "MinIO's certificate directory")
    }

    /// Half a pair, a broken link and an unreadable directory all mean that HTTPS is wanted.
    private static func lacksCertificate(_ directory: String) -> Bool {
        ["public.crt", "private.key"].allSatisfy { name in
            var status = stat()
            return lstat("\(directory)/\(name)", &status) != 0 && errno == ENOENT
        }
    }

    private mutating func requireTLS(_ place: String) {
        setDefault(.http.tlsRequired, "true", place: place)
    }
}
