extension S3Error {
    /// The error as a website shows it, in HTML. All of its text is escaped.
    ///
    /// - Parameters:
    ///   - title: The HTTP status, such as `404 Not Found`.
    ///   - errorDocumentFailure: Why the website's own error document is not shown.
    package func page(title: String, requestID: String, errorDocumentFailure: S3Error?) -> String {
        let title = Self.escaped(title)
        var html = """
            <!DOCTYPE html>
            <html lang="en">
            <head><meta charset="utf-8"><title>\(title)</title></head>
            <body>
            <h1>\(title)</h1>

            """
        html += list(adding: [Detail(name: "RequestId", value: requestID)])
        if let errorDocumentFailure {
            html += "<h3>An Error Occurred While Attempting to Retrieve a Custom Error Document"
            html += "</h3>\n" + errorDocumentFailure.list(adding: [])
        }
        return html + "</body>\n</html>\n"
    }

    private func list(adding more: [Detail]) -> String {
        let first = [
            Detail(name: "Code", value: code.rawValue), Detail(name: "Message", value: message),
        ]
        let items = (first + details + more).map {
            "<li>\(Self.escaped($0.name)): \(Self.escaped($0.value))</li>\n"
        }
        return "<ul>\n\(items.joined())</ul>\n"
    }

    private static func escaped(_ text: String) -> String {
        var html = ""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "&": html += "&amp;"
            case "<": html += "&lt;"
            case ">": html += "&gt;"
            case "\"": html += "&quot;"
            case "'": html += "&#39;"
            case "\0"..<" ", "\u{7F}"..."\u{9F}": html += "\u{FFFD}"
            default: html.unicodeScalars.append(scalar)
            }
        }
        return html
    }
}
