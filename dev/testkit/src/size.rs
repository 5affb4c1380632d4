//! Sizes of tests: small for every change, large before a release.

/// Returns `small`, or `large` if `STANCHION_LARGE_TESTS` is set, as it is in `.ci/release`.
///
/// Use it for the number of seeds, rows or rounds of a test that would otherwise need more than two
/// CPU-seconds. The small form must still cross the boundary that the test is about, such as the
/// end of a batch.
///
/// ```
/// let seeds = stanchion_testkit::small_or_large(0..3, 0..200);
/// assert!(seeds.contains(&2));
/// ```
pub fn small_or_large<T>(small: T, large: T) -> T {
    if std::env::var_os("STANCHION_LARGE_TESTS").is_some() {
        large
    } else {
        small
    }
}
