//! Rules for passwords, and their hashes.
//!
//! A hash is expensive on purpose, and anyone can ask for one by trying to sign in. A hundred at
//! once would take every CPU and 2 GB from checkout. So a server computes one at a time, outside
//! the threads that serve requests.

use std::collections::BTreeSet;
use std::sync::Arc;

use argon2::{Argon2, PasswordHash, PasswordHasher as _, PasswordVerifier as _};
use passwords::analyzer::is_common_password;
use stanchion_kernel::Entropy;
use stanchion_web::{Problem, ProblemKind};
use tokio::sync::Mutex;
use unicode_normalization::UnicodeNormalization as _;

/// Minimum length that OWASP and NIST recommend for a password without a second factor.
const MIN_CHARS: usize = 15;
const MAX_CHARS: usize = 128;
/// Number of different pairs of adjacent characters that a password needs, apart from those in
/// [`SEQUENCES`].
const MIN_PAIRS: usize = 8;
/// Length of a password that has only digits. Shorter ones are mostly dates and phone numbers.
const MIN_DIGITS: usize = 20;
/// Length from which a common password counts even with separators or a short number added. A
/// random password could contain a shorter one.
const MIN_STEM_BYTES: usize = 8;
/// Length of that number, which is enough for a year.
const MAX_SUFFIX_DIGITS: usize = 4;
/// The alphabet, and walks along the rows and columns of a keyboard.
const SEQUENCES: [&str; 4] = [
    "abcdefghijklmnopqrstuvwxyz",
    "01234567890qwertyuiopasdfghjklzxcvbnm",
    "1qaz2wsx3edc4rfv5tgb6yhn",
    "1q2w3e4r5t6y7u8i9o0p",
];
/// Words that a guesser tries first on this service.
const OBVIOUS_WORDS: [&str; 5] = ["password", "stanchion", "administrator", "admin", "welcome"];

/// Computes Argon2id hashes. The library's default costs are those that OWASP recommends: 19 MiB
/// and two passes.
pub(crate) struct Hasher {
    turn: Arc<Mutex<()>>,
    entropy: Entropy,
}

impl Hasher {
    pub(crate) fn new(entropy: Entropy) -> Self {
        Self {
            turn: Arc::default(),
            entropy,
        }
    }

    /// Checks the field `new_password` of a request, and hashes it. `email` must be in lower case.
    pub(crate) async fn hash_new(&self, password: &str, email: &str) -> Result<String, Problem> {
        let checked = normalize(password);
        let email = email.to_owned();
        // Searching the common passwords takes milliseconds too.
        self.run(move || check_new(&checked, &email)).await??;
        self.hash(password).await
    }

    /// Hashes a password with a new salt.
    async fn hash(&self, password: &str) -> Result<String, Problem> {
        let password = normalize(password);
        let salt: [u8; 16] = self.entropy.bytes();
        self.run(move || {
            let hash: PasswordHash = Argon2::default()
                .hash_password_with_salt(password.as_bytes(), &salt)
                .expect("the password and the salt have valid lengths");
            hash.to_string()
        })
        .await
    }

    /// Checks a password. Without a stored hash it does the same work, so the response time does
    /// not reveal whether an account exists.
    pub(crate) async fn verify(
        &self,
        password: &str,
        stored: Option<&str>,
    ) -> Result<bool, Problem> {
        let Some(stored) = stored.map(str::to_owned) else {
            return self.hash(password).await.map(|_| false);
        };
        let password = normalize(password);
        self.run(move || {
            Argon2::default()
                .verify_password(password.as_bytes(), stored.as_str())
                .is_ok()
        })
        .await
    }

    async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Problem> {
        let turn = Arc::clone(&self.turn).lock_owned().await;
        // The turn belongs to the work, which goes on if the client disconnects.
        let task = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            work()
        });
        task.await.map_err(|_| Problem::new(ProblemKind::INTERNAL))
    }
}

fn check_new(password: &str, email: &str) -> Result<(), Problem> {
    let why = if !(MIN_CHARS..=MAX_CHARS).contains(&password.chars().count()) {
        format!("must have {MIN_CHARS} to {MAX_CHARS} characters")
    } else if is_predictable(password, email) || is_common(password) {
        "is too easy to guess; try a few unrelated words".to_owned()
    } else {
        return Ok(());
    };
    Err(Problem::invalid("/new_password", why))
}

/// Few common passwords are long enough, so people stretch them: they repeat a word, or run along
/// the keyboard. This checks what is left without such padding.
fn is_predictable(password: &str, email: &str) -> bool {
    let mut rest = password.to_lowercase().replace(email, "");
    for word in OBVIOUS_WORDS {
        rest = rest.replace(word, "");
    }
    let mut unexpected: BTreeSet<(char, char)> = pairs(&rest).collect();
    for (first, second) in SEQUENCES.into_iter().flat_map(pairs) {
        unexpected.remove(&(first, second));
        unexpected.remove(&(second, first));
    }
    let is_short_number = rest.len() < MIN_DIGITS && rest.chars().all(|c| c.is_ascii_digit());
    unexpected.len() < MIN_PAIRS || is_short_number
}

/// Whether a password is among the 100,000 most common ones, or only dresses one up, as
/// `Manchester United 1999!` does.
fn is_common(password: &str) -> bool {
    let lowercase = password.to_lowercase();
    let joined = lowercase.replace(|c: char| !c.is_alphanumeric(), "");
    let word = joined.trim_end_matches(|c: char| c.is_ascii_digit());
    let mut candidates = BTreeSet::from([password, lowercase.as_str()]);
    for stem in [joined.as_str(), word] {
        if stem.len() >= MIN_STEM_BYTES && joined.len() - stem.len() <= MAX_SUFFIX_DIGITS {
            candidates.insert(stem);
        }
    }
    candidates.into_iter().any(is_common_password)
}

fn pairs(text: &str) -> impl Iterator<Item = (char, char)> {
    text.chars().zip(text.chars().skip(1))
}

/// Keyboards differ in whether they type `é` as one character or as two.
fn normalize(password: &str) -> String {
    password.nfc().collect()
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[test]
    fn padding_does_not_make_a_common_password_acceptable() {
        for (password, is_accepted) in [
            ("Password123456789!", false),
            ("iloveyouiloveyou", false),
            ("qwertyuiop123456", false),
            ("1qaz2wsx3edc4rfv", false),
            ("mnbvcxzlkjhgfdsa", false),
            ("Stanchion-Admin-2027", false),
            ("3141592653589793", false),
            ("tulip gravel ferry", true),
            ("my password is a tulip", true),
            ("x7Kp-2mQv9_Lr4z", true),
        ] {
            let checked = check_new(password, "ed@shop.example");
            assert_eq!(checked.is_ok(), is_accepted, "{password}");
        }
    }

    #[test]
    fn a_common_password_is_refused_and_a_long_random_number_is_not() {
        for (password, is_accepted) in [
            ("manchesterunited", false),
            ("ManchesterUnited", false),
            ("Manchester United 1999!", false),
            ("Somanypickles27", false),
            ("manchester united gravel", true),
            ("basketball 830571946", true),
            ("%$a&(*b!@)c#^?~+", true),
            ("830571946204817359026", true),
            ("123456789012345678901", false),
        ] {
            let checked = check_new(password, "ed@shop.example");
            assert_eq!(checked.is_ok(), is_accepted, "{password}");
        }
    }

    #[tokio::test]
    async fn a_hash_is_salted_argon2id_and_ignores_how_an_accent_is_typed() {
        let hasher = Hasher::new(Entropy::seeded(1));
        let hash = hasher.hash("caf\u{e9}").await.unwrap();
        assert!(
            hash.starts_with("$argon2id$v=19$m=19456,t=2,p=1$"),
            "{hash}"
        );
        assert_ne!(hash, hasher.hash("caf\u{e9}").await.unwrap());
        assert!(hasher.verify("cafe\u{301}", Some(&hash)).await.unwrap());
        assert!(!hasher.verify("cafe", Some(&hash)).await.unwrap());
    }

    #[tokio::test]
    async fn a_hash_keeps_its_turn_after_its_client_has_disconnected() {
        let hasher = Hasher::new(Entropy::seeded(1));
        let (finish, finished) = std::sync::mpsc::channel::<()>();
        let abandoned = hasher.run(move || finished.recv()).now_or_never();
        assert!(abandoned.is_none());
        assert!(hasher.turn.try_lock().is_err());

        finish.send(()).unwrap();
        hasher.hash("password").await.unwrap();
    }
}
