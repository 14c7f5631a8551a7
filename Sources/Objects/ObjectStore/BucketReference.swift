/// Identifies the bucket of an operation. A bucket can be deleted and its name reused, so an
/// operation that was authorized for one bucket pins that bucket's id.
package enum BucketReference: Hashable, Sendable {
    /// Whichever bucket has the name when the operation runs.
    case named(String)
    /// The bucket that a request was authorized for. A newer bucket with its name is never touched.
    case pinned(BucketInfo)

    package var name: String {
        switch self {
        case .named(let name): name
        case .pinned(let bucket): bucket.name
        }
    }

    /// Whether both references can denote the same bucket.
    func matches(_ other: BucketReference) -> Bool {
        guard case .pinned(let bucket) = self, case .pinned(let second) = other else {
            return name == other.name
        }
        return bucket.id == second.id
    }
}

/// A bucket's name, or a ``BucketInfo``, which pins the operation to that bucket's id.
package protocol BucketReferring: Sendable {
    var bucketReference: BucketReference { get }
}

extension String: BucketReferring {
    package var bucketReference: BucketReference { .named(self) }
}

extension BucketInfo: BucketReferring {
    package var bucketReference: BucketReference { .pinned(self) }
}

extension BucketReference: BucketReferring {
    package var bucketReference: BucketReference { self }
}
