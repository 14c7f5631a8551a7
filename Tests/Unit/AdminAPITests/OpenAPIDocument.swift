import AdminAPI
import Foundation
import S3

/// The route table as an OpenAPI 3.1 document.
struct OpenAPIDocument {
    private typealias Object = [String: Any]

    private var schemas: Object = [:]
    private var paths: [String: Object] = [:]

    init() throws {
        for (group, name, operation) in adminAPI.operations {
            let variants = operation.paths(with: "{\(operation.pathParameter ?? "")}")
            for path in variants {
                var entry = try describe(operation, at: path)
                entry["operationId"] = "\(group)_\(name)" + (path == variants.last ? "" : "All")
                entry["tags"] = [group]
                paths[AdminRoutes.root + path, default: [:]][operation.method.lowercased()] = entry
            }
        }
    }

    func text() throws -> String {
        let signature = [
            "type": "apiKey", "in": "header", "name": "Authorization",
            "description": "AWS Signature Version 4 for the service s3.",
            "x-amazon-apigateway-authtype": "awsSigv4",
        ]
        let error: Object = [
            "description": "An S3 error document, with Code and Message.",
            "content": ["application/xml": Object()],
        ]
        let document: Object = [
            "openapi": "3.1.0",
            "info": [
                "title": "dstorage admin API", "version": "1",
                "description": "Generated from the route table. Later releases may add fields.",
            ],
            "security": [["sigv4": [String]()]],
            "paths": paths,
            "components": [
                "schemas": schemas, "responses": ["Error": error],
                "securitySchemes": ["sigv4": signature],
            ],
        ]
        return try Self.format(document, indent: "") + "\n"
    }

    /// Keeps short values on one line, so that a change is easy to review.
    private static func format(_ value: Any, indent: String) throws -> String {
        let data = try JSONSerialization.data(
            withJSONObject: value,
            options: [.sortedKeys, .withoutEscapingSlashes, .fragmentsAllowed])
        guard data.count > 120, let object = value as? Object else {
            return String(decoding: data, as: UTF8.self)
        }
        let lines = try object.sorted { $0.key < $1.key }.map {
            "\(indent)  \"\($0.key)\": " + (try format($0.value, indent: indent + "  "))
        }
        return "{\n" + lines.joined(separator: ",\n") + "\n\(indent)}"
    }

    private mutating func describe(_ operation: AdminOperation, at path: String) throws -> Object {
        var success: Object = ["description": "Success."]
        success["content"] = try content(operation.response, isStrict: false)
        var entry: Object = [
            "summary": operation.summary, "x-body-bytes-max": operation.bodyBytesMax,
            "responses": [
                "\(operation.status)": success, "default": ["$ref": "#/components/responses/Error"],
            ],
        ]
        entry["x-right"] = operation.right?.name
        if let body = try content(operation.request, isStrict: true) {
            entry["requestBody"] = [
                "required": !operation.traits.contains(.optionalBody), "content": body,
            ]
        }
        var parameters: [Object] = operation.query.map {
            switch $0 {
            case .text(let name): ["name": name, "in": "query", "schema": ["type": "string"]]
            case .flag(let name):
                ["name": name, "in": "query", "schema": ["type": "boolean"]]
            }
        }
        if path.contains("{"), let name = operation.pathParameter {
            parameters.append([
                "name": name, "in": "path", "required": true, "schema": ["type": "string"],
            ])
        }
        if !parameters.isEmpty { entry["parameters"] = parameters }
        return entry
    }

    private mutating func content(_ type: Any.Type, isStrict: Bool) throws -> Object? {
        if type == DocumentBody.self {
            return [DocumentBody.mediaType: ["schema": ["type": "object"]]]
        }
        if let raw = type as? any RawBody.Type { return [raw.mediaType: Object()] }
        guard let type = type as? any Decodable.Type else { return nil }
        let shape = try JSONShape(of: type)
        var body = isStrict ? object(shape.fields) : schema(shape)
        if isStrict { body["additionalProperties"] = false }
        return ["application/json": ["schema": body]]
    }

    private mutating func schema(_ shape: JSONShape) -> Object {
        switch shape {
        case .boolean: return ["type": "boolean"]
        case .number: return ["type": "number"]
        case .string: return ["type": "string"]
        case .base64: return ["type": "string", "contentEncoding": "base64"]
        case .integer(isSigned: true): return ["type": "integer", "format": "int64"]
        case .integer(isSigned: false): return ["type": "integer", "format": "int64", "minimum": 0]
        case .choice(let names): return ["type": "string", "enum": names]
        case .array(let element): return ["type": "array", "items": schema(element)]
        case .map(let value): return ["type": "object", "additionalProperties": schema(value)]
        case .object(let type, let fields):
            let name = String(reflecting: type).replacing("AdminAPI.", with: "")
            schemas[name] = object(fields)
            return ["$ref": "#/components/schemas/\(name)"]
        }
    }

    private mutating func object(_ fields: [JSONShape.Field]) -> Object {
        [
            "type": "object", "required": fields.filter { !$0.isOptional }.map(\.name),
            "properties": Dictionary(
                uniqueKeysWithValues: fields.map { ($0.name, schema($0.shape)) }),
        ]
    }
}
