#![no_main]
//! Any text is accepted or rejected as a configuration file, without a panic.

use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    let _ = stanchion::config::parse(text, std::iter::empty());
});
