//! Tells the server whether it is optimized. `cfg!(debug_assertions)` cannot, because our
//! development profile turns them off.

fn main() {
    let level = std::env::var("OPT_LEVEL").expect("Cargo sets it for a build script");
    println!("cargo::rustc-env=STANCHION_OPT_LEVEL={level}");
    println!("cargo::rerun-if-changed=build.rs");
}
