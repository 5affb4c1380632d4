//! Tests that need external tools, such as interpreters and compilers. `cargo xtask test --all`
//! runs them.

mod brokers;
mod changes;
mod clients;
mod console;
mod deploy;
mod design;
mod generators;
mod haproxy;
mod interface;
mod p95_chapter;
mod prometheus;
mod promtool;
mod spreadsheet;
mod storefront;

use std::path::Path;
use std::process::Command;

/// Runs a tool. Returns whether it succeeded, and all its output.
fn run(command: &mut Command) -> (bool, String) {
    let ended = command.output();
    let ended = ended.expect("`cargo xtask test --all -p stanchion` installs the tool");
    let output = [ended.stdout, ended.stderr].concat();
    let output = String::from_utf8_lossy(&output).into_owned();
    (ended.status.success(), output)
}

/// Makes the variants of the server in `directory` 31 days old, so that their next sale has a prior
/// price.
fn backdate_variants(directory: &Path) {
    const BACKDATE: &str = "UPDATE stanchion_catalog_variants SET created_at_us = created_at_us - 31 * 86400 * 1000000";
    let database = rusqlite::Connection::open(directory.join("shop.db")).expect("a database");
    database.execute(BACKDATE, []).expect("backdated");
}
