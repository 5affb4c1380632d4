//! Runs a private PostgreSQL server until the standard input ends. Prints the URL, the process id
//! of the server and its directory on separate lines.

use std::io::{Read as _, Write as _};

use stanchion_testkit::{Postgres, PostgresOptions};

#[tokio::main(flavor = "current_thread")]
async fn main() -> std::io::Result<()> {
    stanchion_testkit::allow_servers();
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let mut output = std::io::stdout();
    writeln!(output, "{}", postgres.url())?;
    writeln!(output, "{}", postgres.pid().unwrap_or_default())?;
    writeln!(output, "{}", postgres.directory().display())?;
    output.flush()?;
    std::io::stdin().read_to_end(&mut Vec::new())?;
    Ok(())
}
