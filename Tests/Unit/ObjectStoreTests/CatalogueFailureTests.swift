import Messages
import Testing

@testable import ObjectStore

struct CatalogueFailureTests {
    @Test func `a part's number comes from the text only without the field`() {
        var result = ProtoRangeResult.with { ($0.failure, $0.detail) = (.invalidPart, "part 4") }
        #expect(ObjectStoreError(result) == .invalidPart(number: 4))
        result.partNumber = 5
        #expect(ObjectStoreError(result) == .invalidPart(number: 5))
    }

    @Test func `a lack of versioning is recognized by the field or the text`() {
        var result = ProtoRangeResult.with { ($0.failure, $0.detail) = (.invalidBucketState, "a") }
        #expect(ObjectStoreError(result) == .invalidBucketState("a"))
        result.isNeverVersioned = true
        #expect(ObjectStoreError(result) == .neverVersioned)
        (result.isNeverVersioned, result.detail) = (false, CatalogueDetail.neverVersioned)
        #expect(ObjectStoreError(result) == .neverVersioned)
    }
}
