#![no_main]
//! A line is parsed or rejected. A complete product is still the same after it was written and parsed again.

use libfuzzer_sys::fuzz_target;
use stanchion_catalog::{Edit, parse_line};

fuzz_target!(|line: Vec<u8>| {
    let _patch = parse_line(line.clone(), false);
    if let Ok(Edit::Replace(product)) = parse_line(line, true) {
        let written = serde_json::to_vec(&**product).expect("a product can be written as JSON");
        let Ok(Edit::Replace(again)) = parse_line(written, true) else {
            panic!("the written product is not accepted");
        };
        assert_eq!(again, product);
    }
});
