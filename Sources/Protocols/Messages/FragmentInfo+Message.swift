import Core

extension FragmentInfo {
    /// Not validated: compare it with the chunk's `StripeLayout`.
    package init(_ message: ProtoFragmentInfo) {
        self.init(slot: Int(message.slot), chunkBytes: Int(message.chunkBytes))
    }

    package var message: ProtoFragmentInfo {
        var message = ProtoFragmentInfo()
        message.slot = UInt32(slot)
        message.chunkBytes = UInt32(chunkBytes)
        return message
    }
}
