stanchion_kernel::section! {
    /// `[stock]`: stock and reservations.
    [stock] StockSection {
        /// Number of batch queues. Each one has at most one batch, and so one connection, in progress.
        batch_queues: usize = 8, Integer(1..=1_000);
        /// Maximum number of changes that wait in a batch queue. Half as many can wait for locked SKUs. Further changes get 503
        /// with `Retry-After`.
        max_waiting: usize = 4_096, Integer(1..=1_000_000);
        /// Maximum number of lines in one transaction.
        batch_lines: usize = 1_000, Integer(1..=10_000);
        /// Timeout for a change in its queue, and then for its locks and retries. The client then gets 503 with `Retry-After`.
        deadline_ms: u64 = 2_000, Integer(10..=60_000);
        /// Maximum number of attempts when concurrent changes conflict. After the last one the client gets 409 with the
        /// current stock level.
        attempts: u32 = 10, Integer(1..=1_000);
        /// Interval at which expired reservations are released.
        sweep_ms: u64 = 500, Integer(10..=60_000);
    }
}
