//! Reads the files of a form as streams.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use axum::http::HeaderMap;
use axum::http::header::CONTENT_TYPE;
use bytes::Bytes;
use futures_util::stream::{self, BoxStream, Stream, StreamExt as _, TryStreamExt as _};
use multer::{Constraints, Multipart, SizeLimit};
use stanchion_web::body::{BodyError, Drainable};
use stanchion_web::problem::{Problem, ProblemKind};

/// Content of a file as a stream.
pub type FileBytes = BoxStream<'static, Result<Bytes, Problem>>;

/// Maximum size of everything around the files, such as the headers of a part.
const FORM_BYTES: u64 = 64 << 10;
/// Maximum number of file inputs that were left empty.
const MAX_EMPTY_PARTS: u32 = 1_000;
/// Name of the form fields with files.
const PART: &str = "file";

/// A form that is being received.
pub struct Form {
    parts: Multipart<'static>,
    /// Set whenever the parser returns data.
    has_progress: Arc<AtomicBool>,
    has_file: bool,
    empty_parts: u32,
    max_bytes: u64,
}

impl Form {
    /// Starts to read a form whose files have at most `file_bytes` together.
    pub fn new(headers: &HeaderMap, body: &Drainable, file_bytes: u64) -> Result<Self, Problem> {
        let boundary = headers
            .get(CONTENT_TYPE)
            .and_then(|kind| multer::parse_boundary(kind.to_str().ok()?).ok())
            .ok_or_else(|| malformed("the form has no boundary"))?;
        let max_bytes = file_bytes.saturating_add(FORM_BYTES);
        let constraints = Constraints::new().size_limit(SizeLimit::new().whole_stream(max_bytes));
        let has_progress = Arc::default();
        let chunks = limited(body, Arc::clone(&has_progress));
        Ok(Self {
            parts: Multipart::with_constraints(chunks, boundary, constraints),
            has_progress,
            has_file: false,
            empty_parts: 0,
            max_bytes,
        })
    }

    /// Returns the content of the next field `file`. The previous one must be read and dropped. A
    /// form without any is an error, and so is any other field, which may be an option such as
    /// `dry_run`.
    pub async fn next_file(&mut self) -> Result<Option<FileBytes>, Problem> {
        let max_bytes = self.max_bytes;
        let problem = move |error| form_problem(error, max_bytes);
        while let Some(part) = self.parts.next_field().await.map_err(problem)? {
            if part.name() != Some(PART) {
                return Err(malformed(
                    "each part of the form must be named `file`; options belong in the query",
                ));
            }
            // A browser sends an empty name for an input without a chosen file.
            let is_file = part.file_name() != Some("");
            let has_progress = Arc::clone(&self.has_progress);
            has_progress.store(true, Ordering::Release);
            let bytes = part.inspect(move |_| has_progress.store(true, Ordering::Release));
            let mut bytes = bytes.map_err(problem).fuse().boxed();
            if is_file {
                self.has_file = true;
                return Ok(Some(bytes));
            }
            while let Some(chunk) = bytes.try_next().await? {
                if !chunk.is_empty() {
                    return Err(malformed(
                        "a `file` part has content, but an empty file name",
                    ));
                }
            }
            self.empty_parts += 1;
            if self.empty_parts > MAX_EMPTY_PARTS {
                return Err(too_much_text());
            }
        }
        if self.has_file {
            Ok(None)
        } else {
            Err(malformed("the form has no `file` part"))
        }
    }
}

/// Stream of a form, which ends with an error if the parser returns nothing for [`FORM_BYTES`].
///
/// The parser buffers all data before the content of a part, and searches it again for every chunk.
fn limited(
    body: &Drainable,
    has_progress: Arc<AtomicBool>,
) -> impl Stream<Item = Result<Bytes, BodyError>> + Send + use<> {
    let start = (body.chunks().boxed(), 0_u64, [0_u64; 2]);
    stream::unfold(start, move |(mut chunks, mut searched, mut recent)| {
        let has_progress = Arc::clone(&has_progress);
        async move {
            // The parser reads all available chunks before it searches them. The yield limits this
            // to two chunks.
            tokio::task::yield_now().await;
            if has_progress.swap(false, Ordering::AcqRel) {
                searched = 0;
                recent = [0; 2];
            }
            if searched > FORM_BYTES {
                return Some((Err(BodyError(too_much_text())), (chunks, searched, recent)));
            }
            let chunk = chunks.next().await?;
            let bytes = chunk.as_ref().map_or(0, |chunk| chunk.len() as u64);
            let [before, last] = recent;
            Some((chunk, (chunks, searched + before, [last, bytes])))
        }
    })
}

fn too_much_text() -> Problem {
    malformed(&format!(
        "the form has more than {FORM_BYTES} bytes outside its `file` parts"
    ))
}

fn form_problem(error: multer::Error, max_bytes: u64) -> Problem {
    match error {
        multer::Error::StreamSizeExceeded { .. } | multer::Error::FieldSizeExceeded { .. } => {
            too_large(max_bytes)
        }
        multer::Error::StreamReadFailed(error) => match error.downcast::<BodyError>() {
            Ok(carried) => carried.0,
            Err(_) => malformed("the form cannot be read"),
        },
        error => malformed(&error.to_string()),
    }
}

fn malformed(detail: &str) -> Problem {
    Problem::new(ProblemKind::BAD_REQUEST).detail(detail)
}

/// Returns the problem for files with more than `max_bytes`.
pub fn too_large(max_bytes: u64) -> Problem {
    Problem::new(ProblemKind::PAYLOAD_TOO_LARGE).with("max_bytes", max_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::body::Body;
    use axum::http::HeaderValue;
    use std::convert::Infallible;
    use std::sync::atomic::AtomicU64;
    use std::time::Duration;

    const SOON: Duration = Duration::from_secs(10);
    const MAX_BYTES: u64 = 8 << 20;

    /// Parses a form whose chunks are all available immediately. Returns the image and the number
    /// of bytes that were read.
    async fn found(whole: &[u8], chunk_bytes: usize) -> (Result<Vec<u8>, ProblemKind>, u64) {
        let kind = HeaderValue::from_static("multipart/form-data; boundary=border");
        let headers = HeaderMap::from_iter([(CONTENT_TYPE, kind)]);
        let read = Arc::new(AtomicU64::new(0));
        let chunks: Vec<Bytes> = whole
            .chunks(chunk_bytes)
            .map(Bytes::copy_from_slice)
            .collect();
        let chunks = stream::iter(chunks).map({
            let read = Arc::clone(&read);
            move |chunk: Bytes| {
                read.fetch_add(chunk.len() as u64, Ordering::Relaxed);
                Ok::<_, Infallible>(chunk)
            }
        });
        let body = Drainable::new(Body::from_stream(chunks), SOON);
        let mut form = Form::new(&headers, &body, MAX_BYTES).unwrap();
        let taken = match form.next_file().await {
            Ok(image) => image.unwrap().try_collect::<Vec<Bytes>>().await,
            Err(problem) => Err(problem),
        };
        let taken = taken.map(|chunks| chunks.concat());
        let taken = taken.map_err(|problem| problem.kind());
        (taken, read.load(Ordering::Relaxed))
    }

    fn part(name: &str, content: &[u8]) -> Vec<u8> {
        let head = format!("--border\r\ncontent-disposition: form-data; name=\"{name}\"\r\n\r\n");
        [head.as_bytes(), content, b"\r\n"].concat()
    }

    /// Returns what a browser sends for a file input without a chosen file, but with this content.
    fn unnamed_file(content: &[u8]) -> Vec<u8> {
        let head =
            "--border\r\ncontent-disposition: form-data; name=\"file\"; filename=\"\"\r\n\r\n";
        [head.as_bytes(), content, b"\r\n"].concat()
    }

    #[tokio::test]
    async fn an_image_after_empty_inputs_is_found_with_any_chunk_size() {
        let image: Vec<u8> = (0..300_000_u32).map(|n| (n % 251) as u8).collect();
        let whole = [
            unnamed_file(b"").repeat(500),
            part("file", &image),
            b"--border--\r\n".to_vec(),
        ]
        .concat();
        for chunk_bytes in [100, 16 << 10, 64 << 10, 100_000, whole.len()] {
            let (found, _) = found(&whole, chunk_bytes).await;
            assert!(
                found.is_ok_and(|found| found == image),
                "in chunks of {chunk_bytes} bytes"
            );
        }
    }

    #[tokio::test]
    async fn a_form_without_an_image_is_not_read_to_its_end() {
        let filler = vec![b'a'; 4 << 20];
        for start in [
            "",
            "--border\r\nx: ",
            "--border\r\ncontent-disposition: form-data; name=\"title\"\r\n\r\n",
        ] {
            let whole = [start.as_bytes(), &filler].concat();
            for chunk_bytes in [1_000, 16 << 10] {
                let (found, read) = found(&whole, chunk_bytes).await;
                assert_eq!(found.err(), Some(ProblemKind::BAD_REQUEST), "{start:?}");
                let byte_limit = FORM_BYTES + 4 * chunk_bytes as u64;
                assert!(read <= byte_limit, "{read} bytes were read: {start:?}");
            }
        }
    }

    #[tokio::test]
    async fn other_parts_before_the_image_are_rejected() {
        for other in [
            part("alt", b"A lamp"),
            unnamed_file(b"another image"),
            unnamed_file(b"").repeat(1_001),
        ] {
            let end = b"--border--\r\n".to_vec();
            let whole = [other, part("file", b"an image"), end].concat();
            let (found, _) = found(&whole, 16 << 10).await;
            assert_eq!(found, Err(ProblemKind::BAD_REQUEST));
        }
    }
}
