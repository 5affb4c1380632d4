/// Asserts that a value matches a pattern. A failure shows the value.
#[macro_export]
macro_rules! assert_matches {
    ($value:expr, $pattern:pat) => {
        match &$value {
            $pattern => {}
            other => panic!("{other:?} does not match `{}`", stringify!($pattern)),
        }
    };
}
