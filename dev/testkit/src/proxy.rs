mod connection;
mod faults;
mod listener;

use std::io::ErrorKind;
use std::net::{SocketAddr, TcpListener, TcpStream, ToSocketAddrs};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};

use self::faults::Shared;
use self::listener::Command;

pub use self::faults::Direction;

/// A TCP proxy on the loopback interface that injects faults.
///
/// It has its own thread and clock, so that neither a blocked test nor tokio's paused time delays
/// it. Each method returns when the fault is active.
#[derive(Debug)]
pub struct Proxy {
    address: SocketAddr,
    shared: Arc<Shared>,
    commands: Option<mpsc::UnboundedSender<Command>>,
    thread: Option<JoinHandle<()>>,
}

impl Proxy {
    /// Starts a proxy in front of `target`. If the target refuses a connection, the proxy closes
    /// the client's connection.
    ///
    /// # Panics
    /// If `target` cannot be resolved.
    pub fn start(target: impl ToSocketAddrs) -> Self {
        let target = target
            .to_socket_addrs()
            .ok()
            .and_then(|mut addresses| addresses.next())
            .expect("the proxy's target is an address");
        let socket = TcpListener::bind(("127.0.0.1", crate::free_port()))
            .expect("a free loopback port can be bound");
        let address = socket.local_addr().expect("a bound socket has an address");
        let shared = Arc::new(Shared::default());
        let (commands, received) = mpsc::unbounded_channel();
        let thread = std::thread::spawn({
            let shared = Arc::clone(&shared);
            move || listener::run(socket, target, shared, received)
        });
        Self {
            address,
            shared,
            commands: Some(commands),
            thread: Some(thread),
        }
    }

    /// Address for clients. [`Proxy::cut`] and [`Proxy::heal`] do not change it.
    pub fn addr(&self) -> SocketAddr {
        self.address
    }

    /// Sends new connections to another loopback port, like a changed DNS name. Open connections
    /// stay.
    pub fn redirect(&self, port: u16) {
        self.command(|done| Command::Redirect(([127, 0, 0, 1], port).into(), done));
    }

    /// Delays all bytes in both directions. Zero ends the delay.
    pub fn delay(&self, delay: Duration) {
        self.shared.change(|faults| faults.delay = delay);
    }

    /// Closes all connections and refuses new ones until [`Proxy::heal`].
    ///
    /// # Panics
    /// If the proxy's thread has panicked, or the port stays open.
    pub fn cut(&self) {
        self.command(Command::Cut);
        // A process that another thread is starting has a copy of the listening socket until it
        // calls `exec`.
        let is_refused = |_| {
            let result = TcpStream::connect_timeout(&self.address, Duration::from_millis(10));
            result.is_err_and(|error| error.kind() == ErrorKind::ConnectionRefused)
        };
        assert!((0..5_000).any(is_refused), "the port is still open");
    }

    /// Drops all bytes in this direction until [`Proxy::heal`]. Connections stay open, because the
    /// end of a stream is dropped, too. One direction gives half-open connections, both directions
    /// a black hole.
    pub fn drop_bytes(&self, direction: Direction) {
        self.shared.change(|faults| faults.lose(direction));
    }

    /// Drops all bytes of the open connections for ever, without closing them. New connections
    /// reach the target. This simulates a server whose address moved to another machine.
    pub fn blackhole(&self) {
        self.shared.change(faults::Faults::blackhole);
    }

    /// Ends all faults except [`Proxy::blackhole`]. Connections that lost bytes are closed, because
    /// their streams are incomplete.
    ///
    /// # Panics
    /// If another process took the port after [`Proxy::cut`].
    pub fn heal(&self) {
        self.shared.change(faults::Faults::clear);
        self.command(Command::Listen);
    }

    /// Number of bytes that were delivered in this direction.
    pub fn delivered_bytes(&self, direction: Direction) -> u64 {
        self.shared.delivered.sum(direction)
    }

    /// Number of bytes that were dropped in this direction.
    pub fn dropped_bytes(&self, direction: Direction) -> u64 {
        self.shared.dropped.sum(direction)
    }

    fn command(&self, command: impl FnOnce(oneshot::Sender<()>) -> Command) {
        let (done, wait) = oneshot::channel();
        let commands = self.commands.as_ref().expect("open until dropped");
        commands
            .send(command(done))
            .expect("the proxy's thread runs");
        // The caller can be a thread of a tokio runtime, where a blocking receive panics.
        std::thread::scope(|scope| {
            let waiter = scope.spawn(|| wait.blocking_recv());
            let response = waiter.join().expect("the waiter does not panic");
            response.expect("the proxy's thread executes the command");
        });
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        drop(self.commands.take());
        if let Some(thread) = self.thread.take() {
            // A panic of the thread has been printed. A second panic here would hide the failure of
            // the test.
            let _panicked = thread.join();
        }
    }
}
