//! Errors of statements, and whether they leave the outcome of a commit open.

use std::error::Error as _;
use std::io;

use tokio_postgres::error::Severity;

use crate::StoreError;
use crate::error::LOCK_TIMED_OUT;
use crate::observe::Fault;

/// The text in the error that [`PgQuery::expect_rows`](super::PgQuery::expect_rows) raises.
/// PostgreSQL quotes it in every language.
pub(super) const WRONG_ROW_COUNT: &str = "stanchion expected another number of rows than ";

/// The failure of a pipeline. `?` converts it to a [`StoreError`]. If the pipeline commits, use
/// [`StoreError::of_commit`] instead.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{error}")]
pub struct PgError {
    pub(super) error: StoreError,
    pub(super) cause: Cause,
    /// A fault with the server's message. It is reported only by the conversion to a
    /// [`StoreError`], because a caller may expect it, as for `LISTEN` on a standby.
    pub(super) fault: Option<Box<(Fault, String)>>,
}

/// The causes that need a treatment of their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// The connection ended or the server did not respond, so the statements may have run.
    Lost,
    /// A migration has changed the columns of a prepared statement, or the server has forgotten it.
    OutdatedStatement,
    WrongRowCount,
    MissingPrivilege,
    Other,
}

impl PgError {
    pub(crate) fn lost(reason: impl Into<String>) -> Self {
        Self {
            error: StoreError::Unavailable(reason.into()),
            cause: Cause::Lost,
            fault: None,
        }
    }

    pub(super) fn timed_out() -> Self {
        Self::lost(io::ErrorKind::TimedOut.to_string())
    }

    pub(super) fn closed() -> Self {
        Self::of_io(&io::ErrorKind::UnexpectedEof.into())
    }

    /// Returns the same error for a caller whose statements were never sent.
    pub(super) fn unsent(self) -> Self {
        Self {
            cause: Cause::Other,
            ..self
        }
    }

    /// The driver's own text is only a category, such as "db error". The reason is in its source.
    pub(super) fn of_driver(error: &tokio_postgres::Error) -> Self {
        if let Some(response) = error.as_db_error() {
            let severity = response.parsed_severity();
            let is_fatal = matches!(severity, Some(Severity::Fatal | Severity::Panic));
            let code = response.code().code();
            // Other details can contain data. This one names the views that stop a migration.
            let message = match response.detail() {
                Some(detail) if code == "2BP01" => format!("{}: {detail}", response.message()),
                _ => response.message().to_owned(),
            };
            return Self::of_response(code, &message, response.routine(), is_fatal);
        }
        match error.source() {
            Some(source) => match source.downcast_ref() {
                Some(io) => Self::of_io(io),
                None => Self::lost(format!("{error}: {source}")),
            },
            None if error.is_closed() => Self::closed(),
            None => Self::lost(error.to_string()),
        }
    }

    /// Describes an I/O error without the number of the operating system.
    pub(super) fn of_io(error: &io::Error) -> Self {
        Self::lost(match error.kind() {
            io::ErrorKind::UnexpectedEof => "the server closed the connection".to_owned(),
            kind if error.raw_os_error().is_some() => kind.to_string(),
            io::ErrorKind::InvalidData if error.to_string().contains("UnknownIssuer") => format!(
                "{error}; if the database has a private certificate authority, name its PEM file with `sslrootcert` in the URL"
            ),
            _ => error.to_string(),
        })
    }

    /// Converts an error response of the server or of a pooler.
    pub(super) fn of_response(
        code: &str,
        message: &str,
        routine: Option<&str>,
        is_fatal: bool,
    ) -> Self {
        let cause = match code {
            _ if is_fatal || code.starts_with("08") => Cause::Lost,
            "0A000" if routine == Some("RevalidateCachedQuery") => Cause::OutdatedStatement,
            "26000" => Cause::OutdatedStatement,
            "22P02" if message.contains(WRONG_ROW_COUNT) => Cause::WrongRowCount,
            "42501" => Cause::MissingPrivilege,
            _ => Cause::Other,
        };
        let mut fault = None;
        let note = |kind| {
            fault = Some(Box::new((kind, message.to_owned())));
            message.to_owned()
        };
        let error = match cause {
            Cause::OutdatedStatement => StoreError::Conflict(message.to_owned()),
            _ => by_code(code, message, routine, note),
        };
        Self {
            error,
            cause,
            fault,
        }
    }
}

impl From<StoreError> for PgError {
    fn from(error: StoreError) -> Self {
        Self {
            error,
            cause: Cause::Other,
            fault: None,
        }
    }
}

impl From<PgError> for StoreError {
    fn from(failure: PgError) -> Self {
        if let Some((fault, message)) = failure.fault.as_deref() {
            fault.report(message);
        }
        failure.error
    }
}

impl StoreError {
    /// Converts the error of a commit, or of a statement that commits on its own. Unlike `From`, it
    /// reports a lost connection as [`StoreError::CommitUnknown`], because the commit may have
    /// succeeded.
    pub fn of_commit(failure: PgError) -> Self {
        match (failure.cause, Self::from(failure)) {
            (Cause::Lost, Self::Unavailable(reason)) => Self::CommitUnknown(reason),
            (Cause::Lost, error) => Self::CommitUnknown(error.to_string()),
            (_, error) => error,
        }
    }
}

/// Whether PgBouncer or RDS Proxy rejects the settings of a new connection. Neither has a code of
/// its own for that.
fn rejects_options(message: &str) -> bool {
    message.starts_with("unsupported startup parameter")
        || (message.contains("RDS Proxy") && message.contains("options"))
}

/// Maps the error codes of PostgreSQL (appendix A of its manual). `note` records a fault, and
/// returns its text.
fn by_code(
    code: &str,
    message: &str,
    routine: Option<&str>,
    note: impl FnOnce(Fault) -> String,
) -> StoreError {
    match code {
        "40001" | "40P01" => StoreError::Conflict(message.to_owned()),
        "23505" => StoreError::Duplicate(message.to_owned()),
        "55P03" => StoreError::Busy(LOCK_TIMED_OUT),
        "57014" => StoreError::StatementTimeout,
        "53100" => StoreError::Full(note(Fault::Full)),
        // Quotas and file size limits do not have their own codes. The second routine exists since
        // PostgreSQL 16.
        "XX000" if matches!(routine, Some("mdextend" | "mdzeroextend")) => {
            StoreError::Full(note(Fault::Full))
        }
        "08P01" | "0A000" if rejects_options(message) => {
            let advice = "for a pooler, set `database.pooler` to `transaction`";
            StoreError::Unavailable(format!("{message}; {advice}"))
        }
        "XX001" | "XX002" => StoreError::Damaged(note(Fault::Damaged)),
        "58030" => StoreError::Unavailable(note(Fault::Disk)),
        "25006" => {
            let reason = note(Fault::ReadOnly);
            StoreError::ReadOnly(format!(
                "{reason}; it is a standby, or `default_transaction_read_only` is set"
            ))
        }
        "53300" => StoreError::Busy("the database server has reached its connection limit"),
        // Shutdown, crash, startup, and the timeouts that end a session.
        "57P01" | "57P02" | "57P03" | "57P05" | "25P03" | "25P04" => {
            StoreError::Unavailable(message.to_owned())
        }
        // Connection errors, rejected logins, a missing database and system errors.
        _ if ["08", "28", "3D", "58"].contains(&code.get(..2).unwrap_or_default()) => {
            StoreError::Unavailable(message.to_owned())
        }
        _ => StoreError::Database(format!("{message} ({code})")),
    }
}

#[cfg(test)]
mod tests {
    use super::PgError;

    #[test]
    fn a_proxy_that_rejects_our_options_points_to_the_setting() {
        let message =
            "Feature not supported: RDS Proxy currently doesn't support command-line options.";
        let error = PgError::of_response("0A000", message, None, true).to_string();
        assert!(error.contains("`database.pooler`"), "{error}");
    }
}
