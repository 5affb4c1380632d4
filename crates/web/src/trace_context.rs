//! W3C trace context: continues the trace of the client, or starts a new one.

use axum::http::{HeaderMap, HeaderName, HeaderValue};
use stanchion_kernel::Entropy;

const TRACE_PARENT: HeaderName = HeaderName::from_static("traceparent");
const TRACE_STATE: HeaderName = HeaderName::from_static("tracestate");
/// Maximum length of a forwarded `tracestate` in bytes.
const MAX_STATE: usize = 512;
const TEXT: usize = 55;

/// Trace context of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TraceContext {
    /// Id of the trace.
    pub trace_id: [u8; 16],
    /// Span of the client; `None` for a new trace.
    pub parent_id: Option<[u8; 8]>,
    /// Span of this server.
    pub span_id: [u8; 8],
    /// Whether the client records the trace. For a new trace, the exporter decides.
    pub sampled: bool,
    /// `tracestate` of the client.
    pub state: Option<HeaderValue>,
}

/// Trace context as text, without an allocation.
#[derive(Clone, Copy, Debug)]
pub struct TraceText([u8; TEXT]);

impl TraceContext {
    /// Reads the trace context from the headers.
    ///
    /// A missing, invalid or duplicate `traceparent` starts a new trace (W3C Trace Context §4.3).
    pub fn of(headers: &HeaderMap, entropy: &Entropy) -> Self {
        let mut drawn: [u8; 24] = entropy.bytes();
        // An id of zeros is invalid.
        drawn[0] |= 1;
        drawn[16] |= 1;
        let (trace_id, span_id) = drawn.split_at(16);
        let own = Self {
            trace_id: trace_id.try_into().unwrap_or_default(),
            parent_id: None,
            span_id: span_id.try_into().unwrap_or_default(),
            sampled: false,
            state: None,
        };
        match remote(headers) {
            Some((trace_id, parent_id, sampled)) => {
                let state = headers
                    .get(TRACE_STATE)
                    .filter(|state| state.len() <= MAX_STATE);
                Self {
                    trace_id,
                    parent_id: Some(parent_id),
                    sampled,
                    state: state.cloned(),
                    ..own
                }
            }
            None => own,
        }
    }

    /// Text for `traceparent` and `traceresponse`, with the span of this server.
    pub(crate) fn text(&self) -> TraceText {
        let mut text = *b"00-00000000000000000000000000000000-0000000000000000-00";
        write_hex(&mut text[3..35], &self.trace_id);
        write_hex(&mut text[36..52], &self.span_id);
        text[54] = if self.sampled { b'1' } else { b'0' };
        TraceText(text)
    }
}

impl TraceText {
    /// Returns the value of `traceparent`.
    pub fn text(&self) -> &str {
        std::str::from_utf8(&self.0).unwrap_or_default()
    }

    pub(crate) fn trace_id(&self) -> &str {
        std::str::from_utf8(&self.0[3..35]).unwrap_or_default()
    }

    pub(crate) fn header(&self) -> Option<HeaderValue> {
        HeaderValue::from_bytes(&self.0).ok()
    }
}

fn remote(headers: &HeaderMap) -> Option<([u8; 16], [u8; 8], bool)> {
    let mut fields = headers.get_all(TRACE_PARENT).iter();
    let field = fields.next()?.as_bytes();
    if fields.next().is_some() || field.len() < TEXT {
        return None;
    }
    let [version] = read_hex::<1>(&field[..2])?;
    let longer = field.len() > TEXT;
    // Later versions can append fields after a dash. Version 0 cannot.
    if version == 0xff || (version == 0 && longer) || (longer && field[TEXT] != b'-') {
        return None;
    }
    if field[2] != b'-' || field[35] != b'-' || field[52] != b'-' {
        return None;
    }
    let trace_id = read_hex::<16>(&field[3..35])?;
    let parent_id = read_hex::<8>(&field[36..52])?;
    let [flags] = read_hex::<1>(&field[53..55])?;
    let valid = trace_id != [0; 16] && parent_id != [0; 8];
    valid.then_some((trace_id, parent_id, flags & 1 == 1))
}

fn read_hex<const N: usize>(text: &[u8]) -> Option<[u8; N]> {
    let mut bytes = [0; N];
    for (byte, pair) in bytes.iter_mut().zip(text.chunks_exact(2)) {
        *byte = (nibble(pair[0])? << 4) | nibble(pair[1])?;
    }
    Some(bytes)
}

/// The specification requires lower case.
fn nibble(digit: u8) -> Option<u8> {
    match digit {
        b'0'..=b'9' => Some(digit - b'0'),
        b'a'..=b'f' => Some(digit - b'a' + 10),
        _ => None,
    }
}

fn write_hex(text: &mut [u8], bytes: &[u8]) {
    const DIGITS: &[u8; 16] = b"0123456789abcdef";
    for (pair, byte) in text.chunks_exact_mut(2).zip(bytes) {
        pair[0] = DIGITS[usize::from(byte >> 4)];
        pair[1] = DIGITS[usize::from(byte & 15)];
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const VALID: &str = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

    fn with(fields: &[&str]) -> TraceContext {
        let mut headers = HeaderMap::new();
        for field in fields {
            headers.append("traceparent", HeaderValue::from_str(field).unwrap());
        }
        TraceContext::of(&headers, &Entropy::seeded(1))
    }

    #[test]
    fn the_trace_of_the_client_is_continued() {
        let context = with(&[VALID]);
        assert!(context.parent_id.is_some() && context.sampled);
        assert_eq!(
            context.text().trace_id(),
            "0af7651916cd43dd8448eb211c80319c"
        );
        assert_ne!(Some(context.span_id), context.parent_id);
        assert!(
            with(&["cc-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00-later"])
                .parent_id
                .is_some()
        );
    }

    #[test]
    fn an_invalid_traceparent_starts_a_new_trace() {
        for field in [
            "",
            "00",
            "ff-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
            "00-0AF7651916CD43DD8448EB211C80319C-b7ad6b7169203331-01",
            "00-00000000000000000000000000000000-b7ad6b7169203331-01",
            "00-0af7651916cd43dd8448eb211c80319c-0000000000000000-01",
            "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01-more",
            "00_0af7651916cd43dd8448eb211c80319c_b7ad6b7169203331_01",
        ] {
            assert_eq!(with(&[field]).parent_id, None, "{field}");
        }
        assert_eq!(with(&[VALID, VALID]).parent_id, None);
    }

    proptest! {
        #[test]
        fn the_traceresponse_header_can_be_parsed(trace_id: [u8; 16], span_id: [u8; 8], sampled: bool) {
            prop_assume!(trace_id != [0; 16] && span_id != [0; 8]);
            let context = TraceContext { trace_id, parent_id: None, span_id, sampled, state: None };
            let text = context.text();
            let read = with(&[text.header().unwrap().to_str().unwrap()]);
            prop_assert_eq!((read.trace_id, read.parent_id, read.sampled), (trace_id, Some(span_id), sampled));
        }

        #[test]
        fn parsing_never_panics(field in "[ -~]{0,120}") {
            let _ = with(&[&field]);
        }
    }
}
