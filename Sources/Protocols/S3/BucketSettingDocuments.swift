/// The documents of settings whose features are always off.
extension BucketSetting {
    /// Large enough that a real configuration is refused for what it asks, not for its size.
    package static let bytesMax = 256 << 10

    private var root: String {
        switch self {
        case .location: "LocationConstraint"
        case .logging: "BucketLoggingStatus"
        case .requestPayment: "RequestPaymentConfiguration"
        case .accelerate: "AccelerateConfiguration"
        case .abac: "AbacStatus"
        case .analytics: "ListBucketAnalyticsConfigurationResult"
        case .inventory: "ListInventoryConfigurationsResult"
        case .metrics: "ListMetricsConfigurationsResult"
        case .intelligentTiering: "ListBucketIntelligentTieringConfigurationsOutput"
        }
    }

    var isList: Bool { [.analytics, .inventory, .metrics, .intelligentTiering].contains(self) }

    /// The only element of a setting with two values.
    private var toggle: (name: String, off: String, on: String)? {
        switch self {
        case .requestPayment: ("Payer", "BucketOwner", "Requester")
        case .accelerate: ("Status", "Suspended", "Enabled")
        case .abac: ("Status", "Disabled", "Enabled")
        case .location, .logging, .analytics, .inventory, .metrics, .intelligentTiering: nil
        }
    }

    /// - Parameters:
    ///   - region: Of this server.
    ///   - isAccelerationSet: As in S3, a bucket has no acceleration status until one is put.
    package func document(region: String, isAccelerationSet: Bool = false) -> [UInt8] {
        var xml = XMLWriter()
        xml.openRoot(root)
        // S3 reports its first region as an empty name.
        if self == .location, region != "us-east-1" { xml.text(region) }
        if isList { xml.element("IsTruncated", false) }
        if let toggle, self != .accelerate || isAccelerationSet {
            xml.element(toggle.name, toggle.off)
        }
        xml.close(root)
        return xml.bytes
    }

    /// Checks that a document which is put leaves the feature off.
    ///
    /// - Returns: Its value, such as `Suspended`; `nil` for an empty document.
    /// - Throws: `MalformedXML`; `NotImplemented` if it turns the feature on.
    package func offValue(in document: [UInt8]) throws(S3Error) -> String? {
        let element = try XMLElement(settings: document, root: root, bytesMax: Self.bytesMax)
        guard element.trimmedText.isEmpty else { throw XMLReader.malformed }
        guard let child = element.children.first else {
            guard self == .requestPayment else { return nil }
            throw S3Error(.malformedXML, "\(root) needs a Payer.")
        }
        guard let toggle else {
            throw S3Error(
                .notImplemented, "\(child.name) is not supported: a \(root) must be empty.")
        }
        try element.expect(leaves: [toggle.name])
        guard child.trimmedText == toggle.off else {
            throw S3Error(
                child.trimmedText == toggle.on ? .notImplemented : .malformedXML,
                "\(root) supports only the \(toggle.name) \(toggle.off).")
        }
        return toggle.off
    }
}

extension XMLWriter {
    /// - Parameter element: `Owner` or `Initiator`.
    package mutating func owner(_ id: String, element: String = "Owner") {
        open(element)
        self.element("ID", id)
        self.element("DisplayName", id)
        close(element)
    }
}
