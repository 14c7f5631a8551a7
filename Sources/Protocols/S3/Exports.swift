// Nearly every declaration here takes an `S3RequestHead` or throws an `S3Error`.
@_exported import S3Base
