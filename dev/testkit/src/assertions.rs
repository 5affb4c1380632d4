/// Checks that `text` contains `part`.
///
/// # Panics
/// If it does not. The message contains both.
#[track_caller]
pub fn assert_contains(text: &str, part: &str) {
    assert!(text.contains(part), "{part:?} is missing in:\n{text}");
}

/// Checks that `text` does not contain `part`.
///
/// # Panics
/// If it does. The message contains both.
#[track_caller]
pub fn assert_lacks(text: &str, part: &str) {
    assert!(!text.contains(part), "{part:?} is in:\n{text}");
}
