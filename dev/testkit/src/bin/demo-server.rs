//! Runs `BINARY serve --demo OPTION...` in the working directory for `cargo xtask`, and prints its
//! address and admin key on one line.
//!
//! A line on the standard input stops the server, which must exit with code 0. If the input ends
//! without one, the caller has failed, so the server's output is printed to help find the cause.

use std::io::{self, Write as _};

use stanchion_testkit::{Process, Server, free_port};

#[tokio::main(flavor = "current_thread")]
async fn main() -> io::Result<()> {
    let binary = std::env::args_os().nth(1).expect("the path of the binary");
    let listen = format!("127.0.0.1:{}", free_port());
    let process = Process::new(binary).args(["serve", "--demo", "--listen", &listen]);
    let server = Server::start(process.args(std::env::args_os().skip(2))).await;
    let key = server.demo_key().await;
    writeln!(io::stdout(), "{} {key}", server.address())?;
    if io::stdin().read_line(&mut String::new())? == 0 {
        let output = server.running.stdout() + &server.running.stderr();
        return writeln!(io::stderr(), "output of the server:\n{output}");
    }
    // SIGINT would not do: a shell script starts its background jobs with that signal ignored, and
    // their children inherit this.
    server.terminate().await;
    Ok(())
}
