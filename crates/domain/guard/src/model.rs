//! Classes of requests, switches, scopes and mitigations.

/// Implements the conversions with which `serde` reads and writes a type as its text.
macro_rules! as_text {
    ($type:ty) => {
        impl From<$type> for String {
            fn from(value: $type) -> Self {
                value.to_string()
            }
        }

        impl TryFrom<String> for $type {
            type Error = crate::UnknownName;

            fn try_from(text: String) -> Result<Self, Self::Error> {
                text.parse()
            }
        }
    };
}

mod class;
mod mitigation;
mod name;
mod scope;
mod switch;

pub use class::Class;
pub use mitigation::{Action, Effect, Entry, Mitigation, Origin};
pub use name::Name;
pub use scope::Scope;
pub use switch::Switch;
