//! A TCP proxy that adds the round trip of a network.
//!
//! The testkit's proxy waits on tokio's timers, which round up to whole milliseconds and would
//! about double this delay. Threads sleep more precisely.

use std::io::{self, Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{OnceLock, mpsc};
use std::thread;
use std::time::Duration;

use stanchion_kernel::Clock;

const CALIBRATION_DELAY: Duration = Duration::from_micros(1250);
const CALIBRATION_SAMPLES: usize = 501;
const CHUNK_BYTES: usize = 64 * 1024;
const QUEUED_CHUNKS: usize = 256;

/// Starts a proxy in front of a loopback port, and returns its own port. It listens until the
/// process ends.
pub(crate) fn start(target: u16, round_trip: Duration) -> io::Result<u16> {
    // Two releases can be compared only if their proxies have the same delay.
    static OVERHEAD: OnceLock<Duration> = OnceLock::new();
    let overhead = match OVERHEAD.get() {
        Some(overhead) => *overhead,
        None => calibrate()?,
    };
    let overhead = *OVERHEAD.get_or_init(|| overhead);
    start_with(target, (round_trip / 2).saturating_sub(overhead))
}

/// Measures how much longer than its delay a byte takes. Waking the threads takes time too, and
/// that differs between machines.
fn calibrate() -> io::Result<Duration> {
    let (mut client, mut server) = connected_pair(CALIBRATION_DELAY)?;
    client.set_nodelay(true)?;
    let clock = Clock::system();
    let mut overheads = Vec::new();
    for _ in 0..CALIBRATION_SAMPLES {
        let due = clock.monotonic() + CALIBRATION_DELAY;
        client.write_all(&[0])?;
        server.read_exact(&mut [0])?;
        overheads.push(clock.monotonic().saturating_sub(due));
    }
    overheads.sort_unstable();
    Ok(overheads[CALIBRATION_SAMPLES / 2])
}

/// Returns both ends of a connection through a new proxy.
fn connected_pair(delay: Duration) -> io::Result<(TcpStream, TcpStream)> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let port = start_with(listener.local_addr()?.port(), delay)?;
    let client = TcpStream::connect(("127.0.0.1", port))?;
    let (server, _) = listener.accept()?;
    Ok((client, server))
}

fn start_with(target: u16, delay: Duration) -> io::Result<u16> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let port = listener.local_addr()?.port();
    thread::spawn(move || -> io::Result<()> {
        loop {
            let (client, _) = listener.accept()?;
            let server = TcpStream::connect(("127.0.0.1", target))?;
            forward(client.try_clone()?, server.try_clone()?, delay)?;
            forward(server, client, delay)?;
        }
    });
    Ok(port)
}

/// Reads and writes in separate threads, so that the delays of consecutive chunks overlap as they
/// do on a wire.
#[expect(clippy::disallowed_methods, reason = "the delay is the purpose")]
fn forward(mut from: TcpStream, mut to: TcpStream, delay: Duration) -> io::Result<()> {
    to.set_nodelay(true)?;
    let (sender, queue) = mpsc::sync_channel(QUEUED_CHUNKS);
    let clock = Clock::system();
    let reader_clock = clock.clone();
    thread::spawn(move || {
        let mut buffer = vec![0; CHUNK_BYTES];
        while let Ok(length @ 1..) = from.read(&mut buffer) {
            let due = reader_clock.monotonic() + delay;
            if sender.send((due, buffer[..length].to_vec())).is_err() {
                break;
            }
        }
    });
    thread::spawn(move || {
        for (due, bytes) in queue {
            thread::sleep(due.saturating_sub(clock.monotonic()));
            to.write_all(&bytes)?;
        }
        to.shutdown(Shutdown::Write)
    });
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_directions_are_delayed_and_closed() {
        let delay = Duration::from_millis(1);
        let (client, server) = connected_pair(delay).unwrap();
        let clock = Clock::system();
        for (mut from, to) in [(&client, &server), (&server, &client)] {
            let sent = clock.monotonic();
            from.write_all(b"hello").unwrap();
            from.shutdown(Shutdown::Write).unwrap();
            assert_eq!(io::read_to_string(to).unwrap(), "hello");
            assert!(clock.monotonic() >= sent + delay);
        }
    }
}
