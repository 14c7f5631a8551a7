extension CatalogueError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .damaged(let path, let detail): "\(path) is damaged: \(detail)"
        case .unknownSchema(let path, let found, let known):
            "\(path) has schema version \(found); this binary supports \(known)"
        case .unsupportedFeatureVersion(let path, let found, let known):
            "\(path) uses feature version \(found); this binary supports up to \(known)"
        case .foreign(let path, let detail): "\(path) does not belong to this range: \(detail)"
        case .gap(let path, let applied, let next):
            "\(path) ends at entry \(applied), but the Raft log continues at entry \(next)"
        case .full(let path): "the disk of \(path) is full"
        case .failed(let path, let detail): "cannot access \(path): \(detail)"
        }
    }
}
