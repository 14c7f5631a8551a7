import S3

/// The label of an access key or a join token, which operators' terminals and logs will show.
enum AdminLabel {
    static func check(_ label: String) throws(S3Error) {
        guard label.utf8.count <= AdminLimits.keyLabelBytesMax,
            label.count <= AdminLimits.keyLabelCharactersMax
        else {
            throw S3Error(
                .invalidRequest,
                "A label has at most \(AdminLimits.keyLabelCharactersMax) characters and "
                    + "\(AdminLimits.keyLabelBytesMax) bytes of UTF-8.")
        }
        guard !label.unicodeScalars.contains(where: isControl) else {
            throw S3Error(.invalidRequest, "A label must not contain control characters.")
        }
    }

    private static func isControl(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.properties.generalCategory {
        case .control, .lineSeparator, .paragraphSeparator: true
        default: scalar.properties.isBidiControl
        }
    }
}
