//! A task between the broker's socket and lapin, for three things that lapin lacks:
//!
//! * Dropping it closes the socket and ends lapin's thread. lapin would wait for the broker, which
//!   can hang or block publishers.
//! * It stops reading while many bytes wait. lapin reads everything, and 2,000 prefetched messages
//!   can have 16 MiB each.
//! * It removes properties that lapin cannot parse. One such message would break every connection,
//!   and so block a classic queue forever.

use std::io;
use std::os::fd::OwnedFd;
use std::sync::Arc;

use lapin::protocol::basic::parse_properties;
use lapin::protocol::constants::{FRAME_END, FRAME_HEADER, FRAME_METHOD};
use tokio::io::{
    AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader, BufWriter,
};
use tokio::net::UnixStream;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};

/// Total size of the messages that wait in lapin. A larger message waits there alone.
const MAX_WAITING_BYTES: u32 = 32 << 20;
const BUFFER_BYTES: usize = 64 << 10;
/// Size above which properties are removed, because parsed headers need many times their size.
const MAX_PROPERTIES_BYTES: usize = 64 << 10;

pub(super) struct Relay {
    /// One permit for each incoming message, in order. Dropping a permit makes room for further
    /// messages.
    pub(super) permits: mpsc::UnboundedReceiver<OwnedSemaphorePermit>,
    _running: oneshot::Sender<()>,
}

impl Relay {
    /// Returns the relay and the socket for lapin.
    pub(super) fn start(
        broker: impl AsyncRead + AsyncWrite + Send + 'static,
    ) -> io::Result<(Self, OwnedFd)> {
        let (mut ours, theirs) = UnixStream::pair()?;
        let (issued, permits) = mpsc::unbounded_channel();
        let (_running, dropped) = oneshot::channel();
        tokio::spawn(async move {
            let (from_broker, mut to_broker) = tokio::io::split(broker);
            let (mut from_client, to_client) = ours.split();
            // lapin reports every end as a lost connection. The order lets a last acknowledgement
            // pass.
            tokio::select! {
                biased;
                _ = tokio::io::copy(&mut from_client, &mut to_broker) => {}
                _ = dropped => {}
                _ = forward(from_broker, to_client, issued) => {}
            }
        });
        Ok((Self { permits, _running }, theirs.into_std()?.into()))
    }
}

/// Copies frames. Each has a type, a channel, a size, a payload and an end marker (AMQP 0-9-1,
/// section 4.2.3).
async fn forward(
    broker: impl AsyncRead + Unpin,
    client: impl AsyncWrite + Unpin,
    issued: mpsc::UnboundedSender<OwnedSemaphorePermit>,
) -> io::Result<()> {
    let mut broker = BufReader::with_capacity(BUFFER_BYTES, broker);
    let mut client = BufWriter::with_capacity(BUFFER_BYTES, client);
    let room = Arc::new(Semaphore::new(MAX_WAITING_BYTES as usize));
    loop {
        let kind = broker.read_u8().await?;
        let channel = broker.read_u16().await?;
        let size = broker.read_u32().await?;
        if size > MAX_WAITING_BYTES {
            return Err(io::ErrorKind::InvalidData.into());
        }
        let mut payload = vec![0; size as usize];
        broker.read_exact(&mut payload).await?;
        if broker.read_u8().await? != FRAME_END {
            return Err(io::ErrorKind::InvalidData.into());
        }
        if kind == FRAME_METHOD
            && let [0, 60, 0, 60, tag_bytes, ..] = payload[..]
        {
            // `basic.deliver` has a consumer tag, 9 further bytes, the exchange and the routing
            // key. We need neither of the last two.
            payload.truncate(5 + usize::from(tag_bytes) + 9);
            payload.extend([0, 0]);
        } else if kind == FRAME_HEADER
            && let Some((head, properties)) = payload.split_first_chunk()
        {
            let [_class, _, _weight, _, body_bytes @ ..]: [u8; 12] = *head;
            let bytes = u64::from_be_bytes(body_bytes).saturating_add(size.into());
            let bytes = bytes.min(MAX_WAITING_BYTES.into()) as u32;
            if room.available_permits() < bytes as usize {
                client.flush().await?;
            }
            let permit = Arc::clone(&room).acquire_many_owned(bytes).await;
            let _senders_keep_none = issued.send(permit.map_err(io::Error::other)?);
            if properties.len() > MAX_PROPERTIES_BYTES || parse_properties(properties).is_err() {
                payload = [head, &only_message_id(properties).unwrap_or(vec![0, 0])[..]].concat();
            }
        }
        client.write_u8(kind).await?;
        client.write_u16(channel).await?;
        client.write_u32(payload.len() as u32).await?;
        client.write_all(&payload).await?;
        client.write_u8(FRAME_END).await?;
        // Without a complete frame in the buffer, the next read can wait.
        if !has_frame(broker.buffer()) {
            client.flush().await?;
        }
    }
}

fn has_frame(bytes: &[u8]) -> bool {
    matches!(*bytes, [_, _, _, a, b, c, d, ref rest @ ..] if rest.len() > u32::from_be_bytes([a, b, c, d]) as usize)
}

/// Returns properties that have only the `message_id` of the given ones, if that is UTF-8.
fn only_message_id(properties: &[u8]) -> Option<Vec<u8>> {
    let (flags, mut rest) = properties.split_first_chunk()?;
    let flags = u16::from_be_bytes(*flags);
    // The flags 15 to 8 announce the properties in front of the id.
    for bit in (8..16).rev().filter(|bit| flags & (1 << bit) != 0) {
        let bytes = match bit {
            13 => 4 + u32::from_be_bytes(*rest.first_chunk()?) as usize, // headers
            11 | 12 => 1,                                                // priority, delivery mode
            _ => 1 + usize::from(*rest.first()?),                        // short strings
        };
        rest = rest.get(bytes..)?;
    }
    let id = rest.get(..=usize::from(*rest.first()?))?;
    let is_valid = flags & (1 << 7) != 0 && str::from_utf8(&id[1..]).is_ok();
    is_valid.then(|| [&[0, 1 << 7], id].concat())
}
