use std::process::Command;

use anyhow::{Context as _, ensure};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;

use crate::tool;

/// Number of connections, and of pipelined commands on each.
#[derive(Clone, Copy)]
pub(crate) struct Shape {
    pub connections: usize,
    pub pipelined: usize,
}

/// Number of commands in a first run. Its rate determines the number of commands for the measurement.
const TRIAL: f64 = 20_000.0;

/// Records the first `EVALSHA` command that the server receives during `call`, and returns its arguments.
pub(crate) async fn record_script<F: Future>(port: u16, call: F) -> anyhow::Result<Vec<String>> {
    let mut stream = BufReader::new(TcpStream::connect(("127.0.0.1", port)).await?);
    stream.write_all(b"MONITOR\r\n").await?;
    let mut line = String::new();
    stream.read_line(&mut line).await?;
    ensure!(line == "+OK\r\n", "MONITOR: {line}");
    call.await;
    loop {
        line.clear();
        let length = stream.read_line(&mut line).await?;
        ensure!(length > 0, "the server closed the connection");
        if let Some(words) = words(&line)
            && words[0].eq_ignore_ascii_case("EVALSHA")
        {
            return Ok(words);
        }
    }
}

/// Parses the quoted arguments in a line of MONITOR. Returns `None` for lines with escapes, because our scripts need none.
fn words(line: &str) -> Option<Vec<String>> {
    let (_, quoted) = line.trim_end().split_once("] \"")?;
    let inner = quoted.strip_suffix('"')?;
    (!inner.contains('\\')).then(|| inner.split("\" \"").map(str::to_owned).collect())
}

/// Measures commands per second for about `seconds`.
pub(crate) fn run(port: u16, shape: Shape, words: &[String], seconds: u32) -> anyhow::Result<f64> {
    let rate = requests(port, shape, words, TRIAL)?;
    requests(port, shape, words, rate * f64::from(seconds))
}

fn requests(port: u16, shape: Shape, words: &[String], count: f64) -> anyhow::Result<f64> {
    let mut command = Command::new("redis-benchmark");
    command
        .args(["-h", "127.0.0.1", "-p", &port.to_string(), "--csv"])
        .args(["-c", &shape.connections.to_string()])
        .args(["-P", &shape.pipelined.to_string()])
        .args(["-n", &format!("{:.0}", count.max(1.0))])
        .args(words);
    let text = tool::text(&mut command, "redis-tools")?;
    per_second(&text).with_context(|| format!("unexpected output of redis-benchmark: {text}"))
}

/// Parses the rate, which is the second field of the last line.
fn per_second(csv: &str) -> Option<f64> {
    let last = csv.trim_end().lines().last()?;
    let (_, rest) = last.split_once("\",\"")?;
    rest.split('"').next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_is_read() {
        let csv = "\"test\",\"rps\",\"avg_latency_ms\"\n\"EVALSHA a 2 b c\",\"1234.50\",\"0.1\"\n";
        assert_eq!(per_second(csv), Some(1234.5));
        assert_eq!(per_second("ERR"), None);
    }

    #[test]
    fn the_arguments_of_a_recorded_command_are_parsed() {
        let line = "+1700000000.1 [0 127.0.0.1:5] \"EVALSHA\" \"ab\" \"2\" \"x:{0}:epoch\"\r\n";
        let expected = ["EVALSHA", "ab", "2", "x:{0}:epoch"].map(str::to_owned);
        assert_eq!(words(line), Some(expected.to_vec()));
        assert_eq!(words("+OK\r\n"), None);
        assert_eq!(words("+1 [0 lua] \"SET\" \"k\" \"\\x97\"\r\n"), None);
    }
}
