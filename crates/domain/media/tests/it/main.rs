//! Tests of the check and the rendering of images.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

mod attacks;
mod colors;
mod demo;
mod irregular;
mod keys;
mod memory;
mod orientations;
mod probes;
mod properties;
mod renditions;
mod samples;
