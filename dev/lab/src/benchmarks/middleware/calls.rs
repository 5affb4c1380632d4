//! The clients' other methods, with their own HTTP library and with one that the user passes.

use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};

use crate::report::Report;
use crate::server::Server;
use crate::tool;

struct Client {
    name: &'static str,
    /// The library that a user can pass instead.
    other_library: &'static str,
    interpreter: &'static str,
    file: &'static str,
    source: &'static str,
}

const CLIENTS: [Client; 2] = [
    Client {
        name: "Node.js",
        other_library: "`fetch`",
        interpreter: "node",
        file: "calls.cjs",
        source: include_str!("calls.cjs"),
    },
    Client {
        name: "async Python",
        other_library: "httpx",
        interpreter: "venv/bin/python",
        file: "calls.py",
        source: include_str!("calls.py"),
    },
];

/// Reads a product through the clients that are installed in `directory`.
pub(super) async fn compare(
    server: &Server,
    key: &str,
    directory: &Path,
    seconds: u32,
    report: &mut Report,
) -> anyhow::Result<()> {
    let product = json!({"sku": "TENT", "name": "Tent", "regular_price": 19_900, "currency": "EUR", "status": "active"});
    let created = server
        .call("POST", "/v1/products", key, &product.to_string())
        .await?;
    let created: Value = serde_json::from_str(&created)?;
    for client in &CLIENTS {
        std::fs::write(directory.join(client.file), client.source)?;
        for callers in [1, 32] {
            let measure = |transport: &str| -> anyhow::Result<String> {
                let mut command = Command::new("env");
                command
                    .args([client.interpreter, client.file])
                    .current_dir(directory)
                    .env("URL", format!("http://{}", server.address()))
                    .env("PRODUCT", created["id"].as_str().unwrap_or_default())
                    .env("CALLERS", callers.to_string())
                    .env("SECONDS", seconds.to_string())
                    .env("TRANSPORT", transport);
                let printed = tool::text(&mut command, "npm and python3-venv")?;
                let (rate, cpu_us): (f64, f64) = serde_json::from_str(&printed)?;
                Ok(format!("{rate:.0}/s, {cpu_us:.0} µs of CPU time each"))
            };
            report.note(
                &format!("{}, read a product, {callers} at once", client.name),
                measure("default")?,
                format!("{} with {}", measure("other")?, client.other_library),
            );
        }
    }
    Ok(())
}
