import IAM
import Messages

extension IAMEntity {
    var nameAndID: [IAMField] {
        [IAMField("\(kind.noun)Name", name), IAMField("\(kind.noun)Id", id)]
    }

    /// AWS's `User`, `Group`, `Role` or `Policy`, without tags and the number of attachments.
    var fields: [IAMField] {
        var fields = nameAndID
        fields.append(IAMField("Path", path))
        fields.append(IAMField("Arn", arn))
        fields.append(IAMField("CreateDate", milliseconds: createdMs))
        if !summary.isEmpty { fields.append(IAMField("Description", summary)) }
        if kind == .role {
            fields.append(IAMField("AssumeRolePolicyDocument", document: trustPolicy))
            fields.append(IAMField("MaxSessionDuration", "\(maxSessionSeconds)"))
        }
        if kind == .policy {
            fields.append(IAMField("DefaultVersionId", "v\(defaultVersion)"))
            fields.append(IAMField("IsAttachable", "true"))
            fields.append(IAMField("PermissionsBoundaryUsageCount", "0"))
            fields.append(
                IAMField("UpdateDate", milliseconds: versions.last?.createdMs ?? createdMs))
        }
        return fields
    }

    func fields(attachments: [String: Int]) -> [IAMField] {
        fields + [IAMField("AttachmentCount", "\(attachments[id] ?? 0)")]
    }

    var tagFields: [IAMField] { tags.isEmpty ? [] : [IAMField("Tags", of: tags.map(\.member))] }

    var attachmentFields: [IAMField] { [IAMField("PolicyName", name), IAMField("PolicyArn", arn)] }

    /// AWS returns the URL without `https://`. One with a port keeps it, or Terraform would fail to
    /// parse it and replace the provider in every plan.
    var providerFields: [IAMField] {
        let omitsScheme = provider.url.hasPrefix("https://") && !name.contains(":")
        return [
            IAMField("Url", omitsScheme ? name : provider.url),
            IAMField("ClientIDList", texts: provider.clientIds),
            IAMField("ThumbprintList", texts: provider.thumbprints),
            IAMField("CreateDate", milliseconds: createdMs),
            IAMField("Tags", of: tags.map(\.member)),
        ]
    }

    func fields(of version: ProtoPolicyVersion, withDocument: Bool) -> [IAMField] {
        let fields = [
            IAMField("VersionId", "v\(version.number)"),
            IAMField("IsDefaultVersion", "\(version.number == defaultVersion)"),
            IAMField("CreateDate", milliseconds: version.createdMs),
        ]
        return withDocument ? fields + [IAMField("Document", document: version.document)] : fields
    }
}

extension ProtoIAMTag {
    var member: IAMField {
        IAMField("member", of: [IAMField("Key", key), IAMField("Value", value)])
    }
}

extension ProtoInlinePolicy {
    var fields: [IAMField] {
        [IAMField("PolicyName", name), IAMField("PolicyDocument", document: document)]
    }
}
