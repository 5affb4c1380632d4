#![no_main]
//! Images beyond the limits are rejected by their header, from the first part of the file and from
//! the whole file.

use libfuzzer_sys::fuzz_target;
use stanchion_media::{Extent, Pipeline};

fuzz_target!(|bytes: &[u8]| {
    let pipeline = Pipeline::default();
    for extent in [Extent::Prefix, Extent::Whole] {
        if let Ok(probed) = pipeline.probe(bytes, extent) {
            assert!(probed.stored().pixels() <= pipeline.limits.pixels);
            assert!(probed.width.max(probed.height) <= pipeline.limits.side);
            assert!(probed.memory_bytes <= pipeline.limits.memory_bytes);
        }
    }
});
