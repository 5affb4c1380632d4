//! The proxy's thread, which accepts and closes connections.

use std::net::SocketAddr;
use std::sync::Arc;

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;

use super::connection;
use super::faults::Shared;

/// A command of the test. The sender reports its completion.
#[derive(Debug)]
pub(super) enum Command {
    Cut(oneshot::Sender<()>),
    Listen(oneshot::Sender<()>),
    Redirect(SocketAddr, oneshot::Sender<()>),
}

/// Runs until the sender of the commands is dropped.
pub(super) fn run(
    socket: std::net::TcpListener,
    target: SocketAddr,
    shared: Arc<Shared>,
    commands: mpsc::UnboundedReceiver<Command>,
) {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .expect("a runtime can be made");
    runtime.block_on(serve(socket, target, shared, commands));
}

async fn serve(
    socket: std::net::TcpListener,
    mut target: SocketAddr,
    shared: Arc<Shared>,
    mut commands: mpsc::UnboundedReceiver<Command>,
) {
    let address = socket.local_addr().expect("a bound socket has an address");
    let mut listener = Some(register(socket));
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            // A command comes before the next new connection.
            biased;
            command = commands.recv() => match command {
                None => return,
                Some(Command::Cut(done)) => {
                    listener = None;
                    connections.shutdown().await;
                    let _receiver_gone = done.send(());
                }
                Some(Command::Redirect(address, done)) => {
                    target = address;
                    let _receiver_gone = done.send(());
                }
                Some(Command::Listen(done)) => {
                    listener = listener.or_else(|| Some(register(bind(address))));
                    let _receiver_gone = done.send(());
                }
            },
            Some(client) = accept(listener.as_ref()) => {
                connections.spawn(connection::forward(client, target, Arc::clone(&shared)));
            }
            // The set must not grow with each finished connection.
            Some(_) = connections.join_next() => {}
        }
    }
}

async fn accept(listener: Option<&TcpListener>) -> Option<TcpStream> {
    let (client, _) = listener?.accept().await.ok()?;
    Some(client)
}

fn bind(address: SocketAddr) -> std::net::TcpListener {
    std::net::TcpListener::bind(address).expect("no other process took the proxy's port")
}

fn register(socket: std::net::TcpListener) -> TcpListener {
    socket
        .set_nonblocking(true)
        .and_then(|()| TcpListener::from_std(socket))
        .expect("a bound socket can be registered")
}
