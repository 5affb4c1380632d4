#![no_main]
//! Invented cursors are rejected.

use libfuzzer_sys::fuzz_target;
use stanchion_catalog::Position;
use stanchion_store::Cursors;

fuzz_target!(|text: &str| {
    assert!(
        Cursors::new([7; 32])
            .read::<Position>(&[1; 16], text)
            .is_none()
    );
});
