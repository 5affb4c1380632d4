use std::fmt;

use serde::{Deserialize, Serialize};

/// A version of Stanchion: `0.2.0` for a release, or `0.2.0-dev` for any build that leads up to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Release(pub(super) String);

impl Release {
    /// Returns the version of this build.
    pub fn current() -> Self {
        Self(env!("CARGO_PKG_VERSION").to_owned())
    }

    /// Returns the major, minor and patch numbers, for comparisons. `0.2.0-dev` has those of
    /// `0.2.0`.
    pub(super) fn numbers(&self) -> [u64; 3] {
        let mut parts = self.0.split(['.', '-']);
        std::array::from_fn(|_| parts.next().and_then(|part| part.parse().ok()).unwrap_or(0))
    }

    pub(super) fn is_unreleased(&self) -> bool {
        self.0.ends_with("-dev")
    }
}

impl fmt::Display for Release {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The text can come from an untrusted backup.
        write!(formatter, "{}", self.0.escape_debug())?;
        if self.is_unreleased() {
            formatter.write_str(" (a build between releases)")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_compared_as_numbers_and_printed_safely() {
        let release = |text: &str| Release(text.to_owned());
        assert!(release("0.10.0-dev").numbers() > release("0.9.3").numbers());
        assert_eq!(release("1.2.3-dev").numbers(), [1, 2, 3]);
        assert_eq!(release("1.2.3\n").to_string(), "1.2.3\\n");
        assert_eq!(
            release("1.2.3-dev").to_string(),
            "1.2.3-dev (a build between releases)"
        );
    }
}
