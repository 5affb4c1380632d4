//! Tests that need external tools, such as interpreters and compilers. `cargo xtask test --all` runs them.

mod brokers;
mod changes;
mod clients;
mod deploy;
mod haproxy;
mod interface;
mod locking;
mod previous;
mod promtool;
mod workers;
