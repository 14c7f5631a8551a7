@_exported import MessageTypes
