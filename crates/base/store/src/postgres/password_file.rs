//! libpq's password file, whose lines are `host:port:database:user:password`.

use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

/// Looks for the password of a host, port, database and user, in `PGPASSFILE` and then in
/// `~/.pgpass`.
pub(super) fn find(login: [&str; 4]) -> Option<String> {
    let given = std::env::var_os("PGPASSFILE").map(PathBuf::from);
    let default = std::env::home_dir().map(|home| home.join(".pgpass"));
    given
        .into_iter()
        .chain(default)
        .find_map(|path| find_in(&path, login))
}

fn find_in(path: &Path, login: [&str; 4]) -> Option<String> {
    if path.metadata().ok()?.permissions().mode() & 0o077 != 0 {
        tracing::warn!(path = %path.display(), "ignoring a password file that others can access: set its mode to 0600");
        return None;
    }
    String::from_utf8_lossy(&std::fs::read(path).ok()?)
        .lines()
        .find_map(|line| password(line, login))
}

/// Returns the password of a line that matches. A comment matches nothing, because no host starts
/// with `#`.
fn password(line: &str, login: [&str; 4]) -> Option<String> {
    let mut wanted = login.into_iter();
    let mut field = String::new();
    let mut characters = line.chars();
    while let Some(character) = characters.next() {
        match character {
            '\\' => field.extend(characters.next()),
            ':' => match wanted.next() {
                Some(value) if field == value || field == "*" => field.clear(),
                Some(_) => return None,
                None => field.push(':'),
            },
            _ => field.push(character),
        }
    }
    wanted.next().is_none().then_some(field)
}

#[cfg(test)]
mod tests {
    #[test]
    fn lines_have_wildcards_and_escapes() {
        for (line, expected) in [
            (r"\:\:1:5432:shop:ann:secret", Some("secret")),
            (r"*:*:*:*:a\\b\:c:d", Some(r"a\b:c:d")),
            ("*:*:*:bob:secret", None),
            ("#*:*:*:*:secret", None),
            ("*:*:*:ann", None),
        ] {
            let found = super::password(line, ["::1", "5432", "shop", "ann"]);
            assert_eq!(found.as_deref(), expected, "{line}");
        }
    }
}
