#![no_main]
//! A line is parsed or rejected. A valid product is still the same after it was written and parsed
//! again.

use libfuzzer_sys::fuzz_target;
use serde_json::{Value, json};
use stanchion_catalog::ProductInput;
use stanchion_importer::parse_line;

fn document(product: &ProductInput) -> Value {
    let mut document = json!(product.fields);
    let variants = product.variants.iter();
    document["variants"] = variants.map(|variant| json!(variant.fields)).collect();
    document
}

fuzz_target!(|line: Vec<u8>| {
    let _patch = parse_line(line.clone(), false);
    if let Ok(product) = parse_line(line, true) {
        let written = document(&product);
        let again = parse_line(written.to_string().into_bytes(), true);
        let again = again.expect("the written product is accepted");
        assert_eq!(document(&again), written);
    }
});
