use std::io;

use tokio::io::{AsyncRead, AsyncReadExt as _};

use super::line::Reason;

/// Largest length of a line in bytes, unless the caller chooses another.
const MAX_LINE: usize = 1024 * 1024;
const CHUNK: usize = 64 * 1024;
/// First bytes of a gzip file. No line starts with them, because they are not UTF-8.
const GZIP: [u8; 2] = [0x1f, 0x8b];

/// A line of the input.
#[derive(Debug)]
pub struct Line {
    /// Line number, from 1. Empty lines are counted.
    pub number: u64,
    /// Text without the line break, or the reason why it cannot be read.
    pub text: Result<Vec<u8>, Reason>,
}

/// Splits an input into lines. Lines that are too long are not kept in memory.
#[derive(Debug)]
pub struct Lines<R> {
    input: R,
    max_bytes: usize,
    chunk: Vec<u8>,
    at: usize,
    number: u64,
    ended: bool,
}

impl<R: AsyncRead + Unpin> Lines<R> {
    /// Reads lines of at most 1 MiB from the start of `input`.
    pub fn new(input: R) -> Self {
        Self::with_limit(input, MAX_LINE)
    }

    pub(super) fn with_limit(input: R, max_bytes: usize) -> Self {
        Self {
            input,
            max_bytes,
            chunk: Vec::new(),
            at: 0,
            number: 0,
            ended: false,
        }
    }

    /// Reads the next line that is not empty.
    ///
    /// # Errors
    /// Errors of the input, and `InvalidData` if it is compressed.
    pub async fn next(&mut self) -> io::Result<Option<Line>> {
        loop {
            let Some(line) = self.any().await? else {
                return Ok(None);
            };
            match &line.text {
                Ok(text) if text.iter().all(u8::is_ascii_whitespace) => {}
                _ => return Ok(Some(line)),
            }
        }
    }

    async fn any(&mut self) -> io::Result<Option<Line>> {
        let mut text = Vec::new();
        let mut too_long = false;
        loop {
            if self.at == self.chunk.len() && !self.fill().await? {
                let unfinished = !text.is_empty() || too_long;
                return Ok(unfinished.then(|| self.line(text, too_long)));
            }
            let rest = &self.chunk[self.at..];
            let end = rest.iter().position(|byte| *byte == b'\n');
            let part = &rest[..end.unwrap_or(rest.len())];
            if text.len() + part.len() > self.max_bytes {
                too_long = true;
                text = Vec::new();
            }
            if !too_long {
                text.extend_from_slice(part);
            }
            self.at += part.len() + usize::from(end.is_some());
            if end.is_some() {
                return Ok(Some(self.line(text, too_long)));
            }
        }
    }

    fn line(&mut self, mut text: Vec<u8>, too_long: bool) -> Line {
        self.number += 1;
        if text.last() == Some(&b'\r') {
            text.pop();
        }
        if self.number == 1 && text.starts_with(b"\xef\xbb\xbf") {
            text.drain(..3);
        }
        Line {
            number: self.number,
            text: if too_long {
                Err(Reason::TooLong)
            } else {
                Ok(text)
            },
        }
    }

    /// Reads the next chunk; `false` at the end of the input.
    async fn fill(&mut self) -> io::Result<bool> {
        if self.ended {
            return Ok(false);
        }
        self.chunk.resize(CHUNK, 0);
        self.at = 0;
        let read = self.input.read(&mut self.chunk).await?;
        self.chunk.truncate(read);
        if self.number == 0 && self.chunk.starts_with(&GZIP) {
            let reason = "it is compressed with gzip: decompress it first";
            return Err(io::Error::new(io::ErrorKind::InvalidData, reason));
        }
        self.ended = read == 0;
        Ok(!self.ended)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn all(input: &[u8]) -> Vec<(u64, Option<String>)> {
        let mut lines = Lines::new(input);
        let mut found = Vec::new();
        while let Some(line) = lines.next().await.unwrap() {
            found.push((
                line.number,
                line.text.ok().map(|text| String::from_utf8(text).unwrap()),
            ));
        }
        found
    }

    #[tokio::test]
    async fn empty_lines_are_counted_and_windows_line_breaks_are_removed() {
        let found = all(b"\xef\xbb\xbfa\r\n\n  \nb\nc").await;
        let expected = [(1, "a"), (4, "b"), (5, "c")].map(|(n, s)| (n, Some(s.to_owned())));
        assert_eq!(found, expected);
    }

    #[tokio::test]
    async fn a_line_that_is_too_long_is_skipped() {
        let mut input = vec![b'x'; MAX_LINE + 1];
        input.extend_from_slice(b"\nok\n");
        assert_eq!(all(&input).await, [(1, None), (2, Some("ok".to_owned()))]);
    }

    #[tokio::test]
    async fn a_line_can_span_several_chunks() {
        let long = "y".repeat(CHUNK * 3 + 7);
        assert_eq!(
            all(format!("{long}\nz").as_bytes()).await[0].1.as_deref(),
            Some(long.as_str())
        );
    }
}
