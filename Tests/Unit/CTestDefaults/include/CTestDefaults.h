// SwiftPM requires a header. The target only has a constructor.
