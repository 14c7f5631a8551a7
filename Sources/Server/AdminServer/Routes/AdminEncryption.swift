import ClusterClient
import AdminAPI
import ClusterView
import Core
import Messages
import S3
import Vault

/// The admin API for the cluster's key ring. A gateway with a wrong key serves it too.
struct AdminEncryption: AdminHandlers {
    let context: AdminContext
    let controller: KeyRingController

    func register(in router: inout AdminRouter) {
        router.on(adminAPI.encryption.show) { _ in status }
        router.on(adminAPI.encryption.adopt) { _ in
            try await controller.adopt()
            return status
        }
        router.on(adminAPI.encryption.exportRing) { _ in
            let view = controller.check.loaded.view
            guard view.exists else {
                throw S3Error(.invalidRequest, "This gateway has not loaded a key ring.")
            }
            return ExportedKeyRing(try KeyRingFile.encode(view.ring))
        }
    }

    private var status: EncryptionStatus {
        let check = controller.check
        let (view, refusal) = (check.loaded.view, check.refusal)
        let ring = view.ring.current
        let value = ring.valueIDs.first(where: view.valueIDs.contains) ?? view.firstID
        var status = EncryptionStatus(
            clusterKeys: ring.valueIDs.reversed().map(KeyID.name),
            gatewayKeys: view.valueIDs.map(KeyID.name),
            activeKey: refusal == nil ? value.map(KeyID.name) : nil, problem: refusal)
        status.vault = controller.vault.map {
            .init(url: "\($0.settings.endpoint)", problem: controller.vaultProblem)
        }
        guard view.exists else { return status }
        let transitKeys = ring.slots.reversed().filter { $0.transit != nil }.map {
            EncryptionStatus.TransitKey(
                id: KeyID.name($0.valueID), name: $0.transitKey,
                version: VaultDataKey.version(of: $0.transitCiphertext))
        }
        status.transitKeys = transitKeys.isEmpty ? nil : transitKeys
        status.ring = EncryptionStatus.Ring(
            keys: ring.keyIds.count, isFull: view.isFull,
            activeKey: view.activeKey.map(KeyID.name),
            isRotationComplete: view.isRetired && ring.nextKey == 0,
            rotatedMilliseconds: view.ring.rotatedMs == 0 ? nil : view.ring.rotatedMs,
            removableKeys: view.removableValues.map(KeyID.name),
            missingKeys: view.ring.others.flatMap(\.valueIDs).map(KeyID.name))
        return status
    }
}
