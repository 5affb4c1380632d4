//! Errors of mitigations, people and API keys as problems.

use stanchion_guard::GuardError;
use stanchion_web::auth::oidc::{ProviderError, UnknownClaim};
use stanchion_web::auth::{forbidden, invalid_credentials};
use stanchion_web::people::PeopleError;
use stanchion_web::{Problem, ProblemKind, problem_kinds, problem_sets};

/// The problem types of mitigations, people and API keys.
#[derive(Debug)]
pub struct OpsProblem;

problem_kinds! {
    impl OpsProblem;
    /// The change requires a session whose person has authenticated recently.
    REAUTHENTICATION_REQUIRED = "reauthentication-required", FORBIDDEN, "Recent sign-in required";
    /// The mitigation contradicts another one, or there are too many.
    MITIGATION_CONFLICT = "mitigation-conflict", CONFLICT, "Conflicting mitigations";
    /// The change would leave the shop without an owner.
    LAST_OWNER = "last-owner", CONFLICT, "The shop needs an owner";
    /// The API key has created keys, and the request does not say whether to revoke them too.
    KEY_HAS_DESCENDANTS = "key-has-descendants", CONFLICT, "API key has created other keys";
}

problem_sets! {
    pub(crate) struct;
    /// Problems of starting a mitigation or setting a switch.
    MitigationProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, OpsProblem::MITIGATION_CONFLICT, ProblemKind::PAYLOAD_TOO_LARGE,
        ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION,
    ];
    /// Problem of an unknown person, link or session.
    NotFoundProblems = [ProblemKind::NOT_FOUND];
    /// Problems of changing or removing a person.
    PersonProblems = [OpsProblem::REAUTHENTICATION_REQUIRED, ProblemKind::NOT_FOUND, OpsProblem::LAST_OWNER];
    /// Problem of inviting a person, creating an API key or ending another session.
    GrantProblems = [OpsProblem::REAUTHENTICATION_REQUIRED];
    /// Problem of revoking an API key.
    RevocationProblems = [OpsProblem::KEY_HAS_DESCENDANTS];
    /// Problems of signing in.
    SignInProblems = [ProblemKind::UNAUTHENTICATED, ProblemKind::FORBIDDEN, ProblemKind::STORAGE_FULL];
}

pub(crate) fn to_problem(error: GuardError) -> Problem {
    let conflict = Problem::new(OpsProblem::MITIGATION_CONFLICT).detail(error.to_string());
    match error {
        GuardError::Invalid { field, why } => Problem::invalid(format!("/{field}"), why),
        GuardError::NotFound => Problem::new(ProblemKind::NOT_FOUND).detail(error.to_string()),
        GuardError::Contradiction(other) => conflict.with("mitigation", other.to_string()),
        _ => conflict,
    }
}

pub(crate) fn provider_problem(error: &ProviderError) -> Problem {
    let problem = match error {
        ProviderError::Unreachable(_) => {
            let detail = "cannot use the identity provider: it is unreachable; the server's log has the cause";
            return Problem::new(ProblemKind::UNAVAILABLE).detail(detail);
        }
        ProviderError::Unavailable(_) => Problem::new(ProblemKind::UNAVAILABLE),
        ProviderError::InvalidResponse
        | ProviderError::InvalidToken(_)
        | ProviderError::StaleAuthentication => Problem::new(ProblemKind::FORBIDDEN),
    };
    problem.detail(error.to_string())
}

pub(crate) fn people_problem(error: PeopleError) -> Problem {
    let detail = error.to_string();
    let problem = match error {
        PeopleError::Store(error) => return error.into(),
        PeopleError::Invalid(errors) => {
            let errors = errors
                .into_iter()
                .map(|(field, why)| (format!("/{field}"), why.to_owned()));
            Problem::new(ProblemKind::VALIDATION).errors(errors)
        }
        PeopleError::EmailTaken => Problem::invalid("/email", &detail),
        PeopleError::NotFound
        | PeopleError::UnknownSession
        | PeopleError::InvalidLink
        | PeopleError::InvalidFirstOwnerLink => Problem::new(ProblemKind::NOT_FOUND),
        PeopleError::LastOwner => Problem::new(OpsProblem::LAST_OWNER),
        PeopleError::MissingScope(scope) => forbidden(scope),
        PeopleError::UnknownClaim(UnknownClaim::UserInfoFailed) => {
            Problem::new(ProblemKind::UNAVAILABLE)
        }
        PeopleError::LimitedCaller
        | PeopleError::TemporaryCaller
        | PeopleError::OrphanedKey
        | PeopleError::NoAccess
        | PeopleError::NotLinked
        | PeopleError::UnknownClaim(_)
        | PeopleError::UnverifiedEmail
        | PeopleError::UnacceptableEmail
        | PeopleError::OtherEmail
        | PeopleError::AlreadyLinked
        | PeopleError::AccountTaken
        | PeopleError::ManagedByGroup => Problem::new(ProblemKind::FORBIDDEN),
        PeopleError::ReauthenticationRequired => {
            Problem::new(OpsProblem::REAUTHENTICATION_REQUIRED)
        }
        PeopleError::Unauthenticated => invalid_credentials(),
        _ => Problem::new(ProblemKind::INTERNAL),
    };
    problem.detail(detail)
}
