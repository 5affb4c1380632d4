use std::net::TcpListener;
use std::ops::Range;
use std::sync::{Mutex, PoisonError};

use stanchion_kernel::Entropy;

// These ports are below the range for outgoing connections. No such connection can take the port of
// a server that restarts.
const FIRST: u16 = 20_000;
const BLOCKS: u16 = 300;
const BLOCK: u16 = 40;

/// Returns a free TCP port of the loopback interface. No other test gets it while this process
/// runs, so it is also free while its server restarts. Other processes can take it at any time.
///
/// # Panics
/// If all 12,000 ports are reserved.
pub fn free_port() -> u16 {
    static PORTS: Mutex<Range<u16>> = Mutex::new(0..0);
    let mut ports = PORTS.lock().unwrap_or_else(PoisonError::into_inner);
    loop {
        match ports.find(|port| TcpListener::bind(("127.0.0.1", *port)).is_ok()) {
            Some(port) => return port,
            None => *ports = reserve_block(),
        }
    }
}

/// Reserves a block of ports among all test processes, by listening on its first port until this
/// process ends.
fn reserve_block() -> Range<u16> {
    let start = u16::try_from(Entropy::system().below(BLOCKS.into())).unwrap_or_default();
    let firsts = (start..start + BLOCKS).map(|block| FIRST + block % BLOCKS * BLOCK);
    let mut free =
        firsts.filter_map(|first| Some((first, TcpListener::bind(("127.0.0.1", first)).ok()?)));
    let (first, listener) = free.next().expect("a block of loopback ports is free");
    std::mem::forget(listener);
    first + 1..first + BLOCK
}
