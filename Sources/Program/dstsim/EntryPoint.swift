import CAllocator
import CBuild
import CSQLite
import Telemetry

@main
enum EntryPoint {
    static func main() async {
        dst_allocator_configure()
        let code: Int32 = dst_sqlite_configure()
        precondition(code == 0, "nothing has used SQLite yet")
        BuildInfo.commit = String(cString: dst_commit())
        await SimulateCommand.main()
    }
}
