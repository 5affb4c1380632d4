//! Tests of the test tools.
mod data;
mod envoy;
mod postgres;
mod postgres_pgbouncer;
mod process;
mod proxy;
mod redis;
mod server;
mod waiting;

fn is_alive(pid: u32) -> bool {
    // The link of a zombie cannot be read. A zombie has ended.
    std::fs::read_link(format!("/proc/{pid}/exe")).is_ok()
}
