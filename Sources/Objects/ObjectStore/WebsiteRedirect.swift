import Messages

// An object's website redirect: the location to which the website endpoint redirects requests for
// it. It is stored as one of the object's headers.
extension ObjectAttributes {
    package static let websiteRedirectName = "x-amz-website-redirect-location"

    package var websiteRedirect: String? {
        get { headers.first { $0.name == Self.websiteRedirectName }?.value }
        set {
            headers.removeAll { $0.name == Self.websiteRedirectName }
            guard let newValue, !newValue.isEmpty else { return }
            headers.append(
                .with {
                    $0.name = Self.websiteRedirectName
                    $0.value = newValue
                })
        }
    }

    func checkWebsiteRedirect() throws(ObjectStoreError) {
        guard let location = websiteRedirect?.utf8 else { return }
        guard ["/", "http://", "https://"].contains(where: { location.starts(with: $0.utf8) }),
            location.count <= ObjectStoreLimits.websiteRedirectBytesMax,
            !location.contains(where: { $0 < 0x20 || $0 == 0x7f })
        else { throw .invalidRedirectLocation }
    }
}

extension ObjectInfo {
    package var websiteRedirect: String? { ObjectAttributes(headers: headers).websiteRedirect }
}
