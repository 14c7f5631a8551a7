import ClusterClient
import AdminAPI
import ClusterView
import Core
import Jobs
import Logging
import Messages
import ObjectStore
import S3
import Synchronization

/// Starts a salvage in the background and pages through its results. One at a time per gateway.
package final class SalvageService: Sendable {
    /// How long a hold that was set through another gateway may take to arrive here.
    private static let holdWait = Duration.seconds(1)

    private let context: any JobContext
    private let current = Mutex<(job: SalvageJob, task: Task<Void, Never>)?>(nil)

    package init(_ context: any JobContext) { self.context = context }

    package func page(for poll: SalvagePoll) async throws -> SalvagePage {
        guard let job = current.withLock({ $0?.job }), job.id == poll.id else {
            return SalvagePage(id: poll.id, state: .unknown)
        }
        return try await job.page(after: poll.received)
    }

    package func start(_ request: NewSalvage, for client: QueueClient) async throws -> SalvagePage {
        let follower = context.follower
        guard await follower.wait(atMost: Self.holdWait, until: { $0.hold.isSet }) else {
            throw S3Error(
                .invalidRequest,
                "Salvage needs the cluster on hold, so that the sweep deletes nothing meanwhile. "
                    + "Run `dstnode hold set` first.")
        }
        let state = follower.state
        var settings = Salvage.Settings(
            bucket: try await prepareBucket(request), isDryRun: request.dryRun ?? false,
            hold: WallTime(milliseconds: state.hold.setMs))
        for (name, bucket) in state.bucketsByName {
            settings.bucketNames[BucketID(rawValue: bucket.id)] = name
        }
        let job = SalvageJob(
            SalvageSummary(bucket: settings.bucket, dryRun: settings.isDryRun),
            clocks: context.clocks, cluster: { follower.state })
        let salvage = Salvage(
            settings, objects: context.objects.acting(for: Caller(client: client)),
            client: RemoteSalvageClient(pool: context.pool, follower: follower), observer: job)
        current.withLock { current in
            current?.job.control.stop(because: "another salvage was started")
            // It outlives this request, and ends soon after its client stops polling.
            let task = Task { [earlier = current?.task, logger = context.logger] in
                await earlier?.value
                await Self.run(salvage, as: job, logger: logger)
            }
            current = (job, task)
        }
        return try await job.page(after: 0)
    }

    /// An application's bucket that happens to be called `lost-found` is used only on request.
    private func prepareBucket(_ request: NewSalvage) async throws -> String {
        let name = request.bucket ?? NewSalvage.defaultBucket
        guard BucketName.isValid(name) else {
            throw S3Error(.invalidBucketName, details: [("BucketName", name)])
        }
        let owner: String
        do {
            owner = try await context.objects.bucket(name).owner
        } catch {
            guard error == .noSuchBucket else { throw error }
            if request.dryRun == true { return name }
            return try await context.objects.createBucket(name, owner: Salvage.owner).name
        }
        guard owner == Salvage.owner || request.bucket != nil else {
            throw S3Error(
                .invalidRequest,
                "Bucket \(name) exists and was not created by salvage. Name another one with "
                    + "--bucket, or pass --bucket \(name) to add the copies to it.")
        }
        return name
    }

    private static func run(_ salvage: Salvage, as job: SalvageJob, logger: Logger) async {
        do {
            try await salvage.run()
            job.end(error: nil)
        } catch {
            job.end(error: Salvage.text(error))
        }
        let summary = job.control.progress
        logger.notice(
            "salvage ended",
            metadata: [
                "bucket": "\(summary.bucket)", "dry.run": "\(summary.dryRun)",
                "copied": "\(summary.copied)", "failed": "\(summary.failed)",
                "outcome": "\(summary.error ?? "complete")",
            ])
    }
}
