//! HTTP/2 client that reads no responses.

use std::net::SocketAddr;

use crate::raw::Raw;

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
/// `SETTINGS_INITIAL_WINDOW_SIZE` with the value 0, so that the server must not send any data.
const NO_WINDOW: [u8; 6] = [0, 4, 0, 0, 0, 0];
const HEADERS: u8 = 1;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
/// `END_STREAM` and `END_HEADERS`.
const WHOLE: u8 = 5;
/// Entry of the static table: `:status: 200`.
const OK: u8 = 0x88;

pub(crate) struct NonReadingClient {
    raw: Raw,
    next_stream: u32,
}

impl NonReadingClient {
    pub(crate) async fn connect(address: SocketAddr) -> Self {
        let mut raw = Raw::connect(address).await;
        let settings = frame(SETTINGS, 0, 0, &NO_WINDOW);
        raw.send([PREFACE, &settings].concat()).await;
        Self {
            raw,
            next_stream: 1,
        }
    }

    /// Sends a GET request with an API key, which can be empty.
    pub(crate) async fn get(&mut self, path: &str, key: &str) {
        // Entries of the static table: `:method: GET`, `:scheme: http`, `:path`, `:authority` and
        // `authorization`.
        let mut block = vec![0x82, 0x86];
        literal(&mut block, &[0x04], path);
        literal(&mut block, &[0x01], "x");
        if !key.is_empty() {
            literal(&mut block, &[0x0f, 23 - 15], &format!("Bearer {key}"));
        }
        let request = frame(HEADERS, WHOLE, self.next_stream, &block);
        self.next_stream += 2;
        self.raw.try_send(request).await;
    }

    /// Waits for the headers of the next response, and returns whether its status is 200.
    pub(crate) async fn is_ok(&mut self) -> bool {
        loop {
            let head: [u8; 9] = self.raw.exactly().await;
            let length = u32::from_be_bytes([0, head[0], head[1], head[2]]);
            let mut payload = Vec::new();
            for _ in 0..length {
                let [byte] = self.raw.exactly().await;
                payload.push(byte);
            }
            if head[3] == HEADERS {
                return payload[0] == OK;
            }
        }
    }

    /// Sends a PING frame, and returns whether the server has closed the connection.
    pub(crate) async fn ping(&mut self) -> bool {
        self.raw.try_send(frame(PING, 0, 0, &[7; 8])).await;
        self.raw.is_closed().await
    }
}

/// Header field without indexing. `name` is an index of the static table.
fn literal(block: &mut Vec<u8>, name: &[u8], value: &str) {
    block.extend_from_slice(name);
    block.push(u8::try_from(value.len()).unwrap());
    block.extend_from_slice(value.as_bytes());
}

fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
    let mut frame = vec![length[1], length[2], length[3], kind, flags];
    frame.extend_from_slice(&stream.to_be_bytes());
    frame.extend_from_slice(payload);
    frame
}
