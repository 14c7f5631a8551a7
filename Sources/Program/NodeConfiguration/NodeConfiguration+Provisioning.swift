import Core
import NodeSettings
import Provisioning

extension NodeConfiguration {
    /// Other roles ignore both settings, so that all nodes can share one environment.
    static func readProvisioning(
        _ reader: inout SettingReader, _ role: NodeRole?, _ sources: ConfigurationSources
    ) -> Redacted<ProvisionSpec> {
        let (path, buckets) = (reader.text(.s3.provisionFile), reader.text(.s3.defaultBuckets))
        var spec = ProvisionSpec()
        guard role == .gateway else { return Redacted(spec) }
        do throws(ConfigurationProblems) {
            if let path {
                spec = try ProvisionFile(path: path, environment: sources.environment).spec
            }
        } catch {
            for problem in error.problems {
                let parts = [problem.place, problem.name, problem.text].filter { !$0.isEmpty }
                reader.refuse(.s3.provisionFile, parts.joined(separator: ": "), problem.advice)
            }
        }
        do throws(ProvisionProblem) {
            if let buckets { try spec.addDefaultBuckets(buckets) }
        } catch {
            let entry = error.path.contains(":") ? "in '\(error.path.prefix(80))', " : ""
            reader.refuse(.s3.defaultBuckets, entry + error.text, error.advice)
            return Redacted(spec)
        }
        for bucket in spec.buckets where !bucket.isDeclared {
            reader.refuse(
                .s3.provisionFile, "a grant names the bucket \(bucket.name), which is not declared",
                "list it under buckets or in DEFAULT_BUCKETS")
        }
        for key in spec.keys where key.id == reader.values[.keys.rootAccessKey]?.text {
            reader.refuse(
                .s3.provisionFile, "the key \(key.id) is the root key", "use another access_key")
        }
        return Redacted(spec)
    }
}
