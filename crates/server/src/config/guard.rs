stanchion_kernel::section! {
    /// `[guard]`: load shedding and mitigations.
    [guard] GuardSection {
        /// Whether reads, writes and lists have adaptive concurrency limits. `server.max_in_flight` applies in any case.
        adaptive: bool = true, Boolean;
        /// Expected wait in the queue from which lists are rejected. It is four times as long for writes, and six times for reads.
        max_wait_ms: u64 = 250, Integer(1..=60_000);
        /// Longest time to live of a mitigation.
        max_ttl_seconds: u64 = 86_400, Integer(1..=604_800);
    }
}
