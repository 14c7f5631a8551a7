// Nearly every declaration here takes an `ObjectSource` or throws a `SourceError`.
@_exported import SourceListing
