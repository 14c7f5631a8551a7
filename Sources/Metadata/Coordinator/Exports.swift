// Nearly every job and service here takes a `Consensus`.
@_exported import RaftGroups
