import Foundation
import NodeSettings

extension MinIOSettings {
    private static let secretsDirectory = "/run/secrets/"

    /// - Returns: Whether MinIO's variables give the root key.
    mutating func translateRootKey() -> Bool {
        let hasOwn = isSet(.keys.rootAccessKey) || isSet(.keys.rootSecretKey)
        var user = credential("ROOT_USER")
        var password = credential("ROOT_PASSWORD")
        // Beside another root key, the old names are usually an application's, from a shared file.
        if user == nil, password == nil, !hasOwn {
            user = credential("ACCESS_KEY") ?? defaultSecret("access_key")
            password = credential("SECRET_KEY") ?? defaultSecret("secret_key")
        }
        map(.keys.rootAccessKey, user)
        map(.keys.rootSecretKey, password)
        if let password, password.text.utf8.count >= 8,
            password.text.count < 16 || Set(password.text).count < 6 || password.text == user?.text
                || ["minio", "password"].contains(where: password.text.lowercased().contains)
        {
            warn(
                password.place, "is a weak password",
                "use 16 or more random characters; `openssl rand -hex 16` generates them")
        }
        let isGiven = user != nil || password != nil
        if isGiven || arguments != nil, problems.isEmpty {
            for (setting, name) in [
                (Setting.keys.rootAccessKey, "USER"), (.keys.rootSecretKey, "PASSWORD"),
            ]
            where !isSet(setting) {
                refuse(
                    "MINIO_ROOT_\(name)", "is not set, and there is no default such as minioadmin",
                    "set it, or MINIO_ROOT_\(name)_FILE")
            }
        }
        return isGiven
    }

    /// As in MinIO, a file that exists wins, and a bare file name is that of a Docker secret.
    private mutating func credential(_ name: String) -> Given? {
        let variable = MinIOVariables.prefix + name
        guard var path = environment[variable + "_FILE"] else { return take(name) }
        if !path.hasPrefix("/"), access(path, F_OK) != 0 { path = Self.secretsDirectory + path }
        if access(path, F_OK) != 0, errno == ENOENT, let direct = take(name) { return direct }
        guard let file = take(name + "_FILE") else { return nil }
        return read(path, place: file.place)
    }

    /// MinIO's image reads these two Docker secrets without being told.
    private mutating func defaultSecret(_ name: String) -> Given? {
        let path = Self.secretsDirectory + name
        guard arguments != nil, sources.machine.isImage, access(path, F_OK) == 0 else { return nil }
        return read(path, place: "secret \(name)")
    }

    private mutating func read(_ path: String, place: String) -> Given? {
        do {
            let text = try TextFile.secret(path)
            if !text.isEmpty { return (text, place) }
            refuse(place, "\(path) is empty", "put the value into the file")
        } catch {
            refuse(place, "\(path) \(error.text)", error.advice)
        }
        return nil
    }
}
