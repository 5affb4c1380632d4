#![no_main]
//! Any input, alone and after the header of each format, is rejected or gives valid products.

#[path = "../../../crates/domain/importer/tests/it/shop_files/checked.rs"]
mod checked;

const HEADERS: &str = include_str!("../shop_file_headers.txt");

libfuzzer_sys::fuzz_target!(|rows: &[u8]| {
    for header in HEADERS.split_inclusive('\n').chain([""]) {
        let _rejected = checked::read(&[header.as_bytes(), rows].concat(), "EUR");
    }
});
