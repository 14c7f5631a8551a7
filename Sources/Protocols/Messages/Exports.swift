@_exported import MessageTypes
@_exported import SystemMessageTypes
