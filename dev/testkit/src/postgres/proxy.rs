//! A proxy that reads PostgreSQL's protocol, so that a test can count round trips and stop at an
//! exact message.

use std::collections::HashMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::oneshot;
use tokio::task::JoinSet;

use crate::Direction;

/// The driver writes a pipeline at once, or in parts of at least this size.
const PART_BYTES: usize = 8 * 1024;
/// The longest wait for the next part.
const NEXT_PART: Duration = Duration::from_millis(50);

/// A proxy in front of PostgreSQL or a pooler, for connections without TLS. It runs on the test's
/// runtime.
#[derive(Debug)]
pub struct PostgresProxy {
    url: String,
    shared: Arc<Mutex<Shared>>,
    _listener: JoinSet<()>,
}

/// A transaction, or a single flight outside of one.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Exchange {
    /// The statements of each round trip. A new one begins whenever the client sends something
    /// after it has received a response.
    pub pipelines: Vec<Vec<String>>,
}

/// A connection that has stopped in one direction. It continues when this value is dropped.
#[derive(Debug)]
pub struct Paused(oneshot::Sender<()>);

#[derive(Debug, Default)]
struct Shared {
    exchanges: Vec<Arc<Mutex<Exchange>>>,
    breakpoint: Option<Breakpoint>,
}

#[derive(Debug)]
struct Breakpoint {
    sql: String,
    direction: Direction,
    messages_left: usize,
    reached: oneshot::Sender<Paused>,
}

impl PostgresProxy {
    /// Starts a proxy for the database at `url`.
    ///
    /// # Panics
    /// If the URL does not have the form `postgres://user@host:port/…`.
    pub async fn start(url: &str) -> Self {
        let target = url.split(['@', '/']).nth(3).expect("the URL has a host");
        let target = target.to_owned();
        let socket = TcpListener::bind("127.0.0.1:0")
            .await
            .expect("a loopback port is free");
        let address = socket.local_addr().expect("a bound socket has an address");
        let url = url.replacen(&target, &address.to_string(), 1);
        let shared = Arc::default();
        let mut listener = JoinSet::new();
        listener.spawn(listen(socket, target, Arc::clone(&shared)));
        Self {
            url,
            shared,
            _listener: listener,
        }
    }

    /// The database's URL through the proxy.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Returns the exchanges that have begun since the last call.
    pub fn take_exchanges(&self) -> Vec<Exchange> {
        let exchanges = std::mem::take(&mut lock(&self.shared).exchanges);
        exchanges
            .iter()
            .map(|exchange| lock(exchange).clone())
            .collect()
    }

    /// Lets this many messages pass in one direction, and holds back the rest.
    ///
    /// Counting starts with the next pipeline that contains the text `sql`, and stays on its
    /// connection, so background tasks do not disturb it. The future is ready when a message is
    /// held back. Dropping it cancels the pause.
    pub fn pause_after(
        &self,
        sql: &str,
        direction: Direction,
        messages: usize,
    ) -> impl Future<Output = Paused> + use<> {
        let (reached, paused) = oneshot::channel();
        lock(&self.shared).breakpoint = Some(Breakpoint {
            sql: sql.to_owned(),
            direction,
            messages_left: messages,
            reached,
        });
        async {
            match paused.await {
                Ok(paused) => paused,
                Err(_closed_before) => std::future::pending().await,
            }
        }
    }
}

impl Paused {
    /// Closes the connection. The server still gets the messages that have passed.
    pub fn cut(self) {
        let _already_closed = self.0.send(());
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("the proxy has not panicked")
}

async fn listen(socket: TcpListener, target: String, shared: Arc<Mutex<Shared>>) {
    let mut connections = JoinSet::new();
    while let Ok((client, _)) = socket.accept().await {
        connections.spawn(forward(client, target.clone(), Arc::clone(&shared)));
    }
}

async fn forward(
    mut client: TcpStream,
    target: String,
    shared: Arc<Mutex<Shared>>,
) -> io::Result<()> {
    let mut server = TcpStream::connect(target).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    // Only the startup message has no type.
    let startup = read_body(&mut client).await?;
    server.write_all(&with_length(&startup)).await?;

    let session = Mutex::new(Session {
        shared,
        ..Session::default()
    });
    let (from_client, to_client) = client.split();
    let (from_server, to_server) = server.split();
    let _closed = tokio::try_join!(
        pump(from_client, to_server, Direction::ToServer, &session),
        pump(from_server, to_client, Direction::ToClient, &session),
    );
    drop(client);
    // Unread responses would reset the connection, and the server might never run its last
    // messages.
    server.shutdown().await?;
    tokio::io::copy(&mut server, &mut tokio::io::sink()).await?;
    Ok(())
}

async fn pump(
    from: ReadHalf<'_>,
    mut to: WriteHalf<'_>,
    direction: Direction,
    session: &Mutex<Session>,
) -> io::Result<()> {
    let mut from = BufReader::new(from);
    loop {
        let messages = read_available(&mut from).await?;
        if direction == Direction::ToServer {
            lock(session).record_requests(&messages);
        } else {
            lock(session).record_responses(&messages);
        }
        let mut bytes = Vec::new();
        for message in messages {
            let breakpoint = lock(session).count_message(direction);
            if let Some(breakpoint) = breakpoint {
                to.write_all(&std::mem::take(&mut bytes)).await?;
                let (cut, decision) = oneshot::channel();
                if breakpoint.reached.send(Paused(cut)).is_ok() && decision.await.is_ok() {
                    return Err(io::ErrorKind::ConnectionAborted.into());
                }
            }
            bytes.push(message.kind);
            bytes.extend(with_length(&message.body));
        }
        to.write_all(&bytes).await?;
    }
}

struct Message {
    kind: u8,
    body: Vec<u8>,
}

impl Message {
    /// Returns one of the strings with which the body begins.
    fn text(&self, index: usize) -> String {
        let bytes = self.body.split(|byte| *byte == 0).nth(index);
        String::from_utf8_lossy(bytes.unwrap_or_default()).into_owned()
    }
}

/// Reads all messages that were sent together. If the first were forwarded early, its response
/// would seem to divide the pipeline.
async fn read_available(from: &mut BufReader<ReadHalf<'_>>) -> io::Result<Vec<Message>> {
    let mut messages = Vec::new();
    let mut bytes = 0;
    loop {
        let kind = from.read_u8().await?;
        let body = read_body(from).await?;
        bytes += size_of::<u8>() + size_of::<u32>() + body.len();
        messages.push(Message { kind, body });
        if from.buffer().is_empty() && (bytes < PART_BYTES || !has_more(from.get_mut()).await) {
            return Ok(messages);
        }
    }
}

async fn has_more(from: &mut ReadHalf<'_>) -> bool {
    let peeked = tokio::time::timeout(NEXT_PART, from.peek(&mut [0])).await;
    matches!(peeked, Ok(Ok(1)))
}

async fn read_body(from: &mut (impl tokio::io::AsyncRead + Unpin)) -> io::Result<Vec<u8>> {
    let length = from.read_u32().await? as usize;
    let mut body = vec![0; length - size_of::<u32>()];
    from.read_exact(&mut body).await?;
    Ok(body)
}

fn with_length(body: &[u8]) -> Vec<u8> {
    let length = (size_of::<u32>() + body.len()) as u32;
    [&length.to_be_bytes(), body].concat()
}

/// The state of one connection.
#[derive(Default)]
struct Session {
    shared: Arc<Mutex<Shared>>,
    exchange: Arc<Mutex<Exchange>>,
    /// The text of each prepared statement, by its name.
    prepared: HashMap<String, String>,
    has_response: bool,
    is_in_transaction: bool,
    breakpoint: Option<Breakpoint>,
}

impl Session {
    fn record_requests(&mut self, messages: &[Message]) {
        let mut statements = Vec::new();
        for message in messages {
            // Parse, Bind, Query and Terminate.
            match message.kind {
                b'P' => drop(self.prepared.insert(message.text(0), message.text(1))),
                b'B' => statements.extend(self.prepared.get(&message.text(1)).cloned()),
                b'Q' => statements.push(message.text(0)),
                b'X' => return,
                _ => {}
            }
        }
        let mut shared = lock(&self.shared);
        if let Some(breakpoint) = &shared.breakpoint
            && statements.iter().any(|sql| sql.contains(&breakpoint.sql))
        {
            self.breakpoint = shared.breakpoint.take();
        }
        let is_new_pipeline = std::mem::take(&mut self.has_response);
        if is_new_pipeline && !self.is_in_transaction {
            self.exchange = Arc::default();
            shared.exchanges.push(Arc::clone(&self.exchange));
        }
        let pipelines = &mut lock(&self.exchange).pipelines;
        match pipelines.last_mut() {
            Some(pipeline) if !is_new_pipeline => pipeline.extend(statements),
            _ => pipelines.push(statements),
        }
    }

    fn record_responses(&mut self, messages: &[Message]) {
        self.has_response = true;
        // ReadyForQuery.
        if let Some(ready) = messages.iter().rfind(|message| message.kind == b'Z') {
            self.is_in_transaction = ready.body != b"I";
        }
    }

    /// Returns the breakpoint if the next message must wait.
    fn count_message(&mut self, direction: Direction) -> Option<Breakpoint> {
        let breakpoint = self.breakpoint.as_mut()?;
        if breakpoint.direction == direction {
            if breakpoint.messages_left == 0 {
                return self.breakpoint.take();
            }
            breakpoint.messages_left -= 1;
        }
        None
    }
}
