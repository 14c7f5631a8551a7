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

    /// `NAME:BASE64`. During a rotation there are two, the new one first.
    mutating func translateStaticKey() {
        let current =
            credential("KMS_SECRET_KEY")
            ?? (hasMinIODefaults ? defaultSecret("kms_master_key") : nil)
        guard let given = current ?? take("KMS_MASTER_KEY", "SSE_MASTER_KEY") else { return }
        // Every object is encrypted in any case.
        _ = (take("KMS_AUTO_ENCRYPTION"), take("SSE_AUTO_ENCRYPTION"))
        let keys = given.text.split(separator: ",", omittingEmptySubsequences: false)
            .map { MinIOService.StaticKey($0.trimmed, isHex: current == nil) }
        guard keys.count <= 2, !keys.contains(nil) else {
            return refuse(
                given.place,
                "is not a name, a colon and 32 bytes in \(current == nil ? "hex" : "Base64")",
                "`echo my-key:$(openssl rand -base64 32)` generates a MINIO_KMS_SECRET_KEY")
        }
        service.staticKeys = keys.compactMap { $0 }
        if let key = service.staticKey, Set(key.bytes.value).count < 12 {
            warn(given.place, "is not random", "rotate to a key from `openssl rand -base64 32`")
        }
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

    /// MinIO's image reads these Docker secrets without being told.
    private mutating func defaultSecret(_ name: String) -> Given? {
        let path = Self.secretsDirectory + name
        guard arguments != nil, sources.machine.isImage, access(path, F_OK) == 0 else { return nil }
        return read(path, place: "secret \(name)")
    }

    private mutating func read(_ path: String, place: String) -> Given? {
        service.startupFiles.append(path)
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
