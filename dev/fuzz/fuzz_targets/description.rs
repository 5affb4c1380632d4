#![no_main]
//! Any description is refused or sanitized within the limits for time and memory that
//! `cargo xtask fuzz` sets. The input is a list of pieces, each with a number of repetitions,
//! because only repeated markup is expensive. A `#` in a piece becomes a running number.

use stanchion_catalog::html;
use stanchion_catalog::limits::MAX_RAW_DESCRIPTION_BYTES;

libfuzzer_sys::fuzz_target!(|runs: Vec<(&str, u16)>| {
    let mut description = String::new();
    for (piece, repetitions) in runs.into_iter().filter(|(piece, _)| !piece.is_empty()) {
        for number in 0..repetitions {
            let piece = piece.replace('#', &number.to_string());
            if description.len() + piece.len() > MAX_RAW_DESCRIPTION_BYTES {
                break;
            }
            description += &piece;
        }
    }
    // An import takes the text from the raw HTML.
    let _text = html::to_text(&description, true);
    if let Some(clean) = html::sanitize(&description) {
        assert!(clean.len() <= 10 * description.len() + 10_000);
        assert!(!clean.contains("<script"));
        let _text = html::to_text(&clean, false);
    }
});
