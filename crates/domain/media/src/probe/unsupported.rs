use crate::MediaError;

/// Length of the text in which `<svg` is searched.
const TEXT_BYTES: usize = 4096;

/// First bytes and names of formats.
const SIGNATURES: [(&[u8], &str); 13] = [
    (b"%PDF", "PDF"),
    (b"%!PS", "PostScript"),
    (b"\xc5\xd0\xd3\xc6", "PostScript"),
    (b"II*\0", "TIFF"),
    (b"MM\0*", "TIFF"),
    (b"BM", "BMP"),
    (b"8BPS", "Photoshop"),
    (b"\0\0\x01\0", "ICO"),
    (b"\xff\x0a", "JPEG XL"),
    (b"\0\0\0\x0cJXL ", "JPEG XL"),
    (b"\0\0\0\x0cjP  ", "JPEG 2000"),
    (b"\x1f\x8b", "gzip"),
    (b"PK\x03\x04", "ZIP"),
];

/// Returns the error for a file that is not JPEG, PNG, WebP or GIF. It names the format if it is
/// known.
pub(super) fn error(bytes: &[u8]) -> MediaError {
    let container = (bytes.get(4..8) == Some(b"ftyp")).then(|| container_name(bytes));
    let known = SIGNATURES
        .iter()
        .find(|(signature, _)| bytes.starts_with(signature))
        .map(|&(_, name)| name);
    match container.or(known).or_else(|| text_name(bytes)) {
        Some(name) => MediaError::UnsupportedFormat { name: name.into() },
        None => MediaError::UnknownFormat,
    }
}

/// Returns the name of a format that is based on the ISO media file format. Its brands tell which
/// one it is.
fn container_name(bytes: &[u8]) -> &'static str {
    let brands = bytes.get(8..bytes.len().min(64)).unwrap_or_default();
    let has = |names: &[&[u8; 4]]| {
        brands
            .chunks_exact(4)
            .any(|brand| names.iter().any(|name| *name == brand))
    };
    if has(&[b"avif", b"avis"]) {
        "AVIF"
    } else if has(&[b"heic", b"heix", b"heim", b"mif1", b"msf1"]) {
        "HEIC"
    } else {
        "video"
    }
}

/// Returns the name of a text format that starts with an angle bracket.
fn text_name(bytes: &[u8]) -> Option<&'static str> {
    let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
    let text = bytes.trim_ascii_start();
    let head = text.get(..text.len().min(TEXT_BYTES))?;
    if head.first() != Some(&b'<') {
        return None;
    }
    let svg = head
        .windows(4)
        .any(|window| window.eq_ignore_ascii_case(b"<svg"));
    Some(if svg { "SVG" } else { "XML or HTML" })
}
