use stanchion_guard::{GuardError, Overloaded};

use super::{Problem, ProblemKind};

impl From<GuardError> for Problem {
    fn from(error: GuardError) -> Self {
        let conflict = Self::new(ProblemKind::MitigationConflict).detail(error.to_string());
        match &error {
            GuardError::Invalid { field, why } => Self::invalid(format!("/{field}"), why),
            GuardError::NotFound => Self::new(ProblemKind::NotFound).detail(error.to_string()),
            GuardError::Contradiction(other) => conflict.with("mitigation", other.to_string()),
            _ => conflict,
        }
    }
}

impl From<Overloaded> for Problem {
    fn from(Overloaded: Overloaded) -> Self {
        Self::new(ProblemKind::Overloaded)
    }
}
