import Coordinator

extension Coordinator: TokenRegistry {}
