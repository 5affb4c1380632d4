stanchion_kernel::section! {
    /// `[jobs]`: the job queue, its workers and the autoscaler.
    [jobs] JobsSection {
        /// Duration of a job's lease. The jobs of a dead worker are retried after at most `lease_ms` + `scan_ms`.
        lease_ms: u64 = 8_000, Integer(1_000..=600_000);
        /// Interval at which each server looks for expired leases.
        scan_ms: u64 = 2_000, Integer(100..=60_000);
        /// Interval at which an idle worker looks for jobs when no notification arrives. A delayed job starts at most this
        /// late.
        poll_ms: u64 = 250, Integer(10..=10_000);
        /// Maximum number of concurrent jobs of a worker.
        concurrency: usize = 100, Integer(1..=10_000);
        /// CPU time for the concurrent jobs of a worker, in thousandths of a core. A job that needs more runs alone.
        cpu_millis: u32 = 1_000, Integer(1..=1_000_000);
        /// Memory for the concurrent jobs of a worker, in MiB. A job that needs more runs alone.
        memory_mb: u64 = 1_024, Integer(1..=1_048_576);
        /// Time for running jobs to finish when a worker stops. Jobs that are still running then are released.
        grace_ms: u64 = 20_000, Integer(0..=600_000);
        /// Waiting time after which a job is treated as one priority higher.
        aging_seconds: u64 = 60, Integer(1..=86_400);
        /// Number of reported crashes of child processes after which an input is quarantined. The first crash only makes it suspected.
        max_crashes: u32 = 2, Integer(2..=100);
        /// Time after its last crash for which an input stays suspected or quarantined.
        quarantine_seconds: u64 = 86_400, Integer(60..=31_536_000);
        /// Retention time of completed and cancelled jobs.
        keep_done_seconds: u64 = 86_400, Integer(60..=31_536_000);
        /// Retention time of dead letters.
        keep_dead_seconds: u64 = 2_592_000, Integer(60..=31_536_000);
        /// Maximum waiting time of a claim over HTTP. It is limited to three quarters of `server.request_timeout_ms`.
        claim_wait_ms: u64 = 10_000, Integer(0..=60_000);
        /// Maximum number of waiting claims over HTTP. Further claims get 503 with `Retry-After`.
        max_waiting: usize = 256, Integer(1..=100_000);
        /// Whether `stanchion serve` runs jobs too. If not, it still retries the jobs of dead workers, deletes old jobs and
        /// collects metrics.
        embedded_worker: bool = true, Boolean;
        /// Autoscaler: number of concurrent jobs of a worker process.
        slots: u32 = 1, Integer(1..=10_000);
        /// Autoscaler: target time for working off a backlog.
        drain_seconds: u64 = 60, Integer(1..=86_400);
        /// Autoscaler: time of lower load after which workers are stopped.
        scale_down_delay_seconds: u64 = 60, Integer(0..=86_400);
        /// Autoscaler: averaging time of the arrival rate. Job durations are averaged over four times as long.
        smoothing_seconds: u64 = 30, Integer(1..=3_600);
        /// Autoscaler: spare capacity that must remain after workers are stopped, in percent of the load.
        spare_percent: u32 = 15, Integer(0..=1_000);
        /// Autoscaler: assumed duration of a job until the first one has finished.
        assumed_service_ms: u64 = 1_000, Integer(1..=86_400_000);
        /// Autoscaler: interval at which the load is measured.
        interval_ms: u64 = 1_000, Integer(100..=60_000);
        /// Time between the end of a stopping worker's grace periods and the kill of its process.
        kill_margin_ms: u64 = 5_000, Integer(0..=600_000);
        /// Delay before a crashed worker process is replaced. It doubles with each further crash.
        restart_first_ms: u64 = 500, Integer(10..=60_000);
        /// Maximum of this delay.
        restart_longest_ms: u64 = 30_000, Integer(10..=3_600_000);
        /// Uptime of a worker process that resets this delay.
        restart_well_seconds: u64 = 60, Integer(1..=86_400);
    }
}
