//! Signing in with a password or a link.
//!
//! A limit for each network does not stop a botnet from guessing one password. A limit for each account does, but lets any stranger lock
//! the owner out. We use both, and exempt the browsers in which the person has signed in before, which OWASP calls device cookies. Those
//! browsers have their own limit and their own queue for hashing, and a stranger can fill neither.

use std::sync::Arc;
use std::time::Duration;

use stanchion_guard::Class;
use stanchion_limiter::client::network;
use stanchion_limiter::{Check, Initial, Limit, Limiter, OwnedCheck, Rate};
use stanchion_web::auth::{Caller, invalid_credentials};
use stanchion_web::people::{People, PeopleError, Person, Session, normalize_email};
use stanchion_web::{Guard, Host, Problem, Secret};

use crate::passwords::{self, HashQueue};
use crate::problems::people_problem;

/// Purposes of the derived keys.
const DEVICE_CONTEXT: &str = "stanchion 2027-01 device cookie";
const ACCOUNT_CONTEXT: &str = "stanchion 2027-01 bucket key of an account";
/// One customer of a provider can have a whole /48 network.
const IPV6_PREFIX: u8 = 48;

pub(crate) struct SignIn {
    people: People,
    guard: Guard,
    limiter: Limiter,
    per_network: Arc<Limit>,
    per_account: Arc<Limit>,
    per_device: Arc<Limit>,
    stranger_queue: HashQueue,
    staff_queue: HashQueue,
    device_key: [u8; 32],
    account_key: [u8; 32],
}

/// An attempt to sign in with a password.
pub(crate) struct Attempt {
    pub(crate) email: String,
    pub(crate) password: String,
    /// Replaces the password if the attempt succeeds.
    pub(crate) new_password: Option<String>,
    /// The browser's device cookie.
    pub(crate) device: Option<Secret>,
}

impl SignIn {
    pub(crate) fn new(host: &Host, people: People, limiter: Limiter) -> Self {
        let [stranger_queue, staff_queue] = HashQueue::sharing_a_thread(&host.entropy);
        Self {
            people,
            guard: host.guard.clone(),
            limiter,
            per_network: limit("stanchion.sign-in.network", 12, 10),
            // Larger than that of a network, so that one stranger cannot even lock out a new browser.
            per_account: limit("stanchion.sign-in.account", 60, 30),
            per_device: limit("stanchion.sign-in.device", 12, 10),
            stranger_queue,
            staff_queue,
            device_key: host.store.instance().derive_key(DEVICE_CONTEXT),
            account_key: host.store.instance().derive_key(ACCOUNT_CONTEXT),
        }
    }

    /// Checks a password and starts a session. An unknown email address takes the same steps as a wrong password.
    pub(crate) async fn with_password(
        &self,
        attempt: Attempt,
        caller: &Caller,
    ) -> Result<Session, Problem> {
        let email = normalize_email(&attempt.email);
        if let Some(new_password) = &attempt.new_password {
            passwords::check_new(new_password, &email)?;
        }
        let person = {
            let _slot = self.guard.admit(Class::Writes, caller).await?;
            self.people.find_by_email(&email).await?
        };
        let stored = person
            .as_ref()
            .and_then(|person| person.password_hash.as_deref());
        let (checks, queue) = match (stored, &attempt.device) {
            // Hashes of BLAKE3 are compared in constant time.
            (Some(stored), Some(device)) if self.device_proof(stored) == device.0 => {
                let bucket = self.bucket_key(stored);
                (
                    vec![OwnedCheck::new(&self.per_device, bucket)],
                    &self.staff_queue,
                )
            }
            _ => {
                let checks = vec![
                    OwnedCheck::new(&self.per_network, network(caller.client, IPV6_PREFIX)),
                    OwnedCheck::new(&self.per_account, self.bucket_key(&email)),
                ];
                (checks, &self.stranger_queue)
            }
        };
        // Every attempt pays first, or parallel guesses would all pass before the first one has failed.
        self.charge(&checks).await?;
        let is_correct = queue.verify(&attempt.password, stored).await?;
        let id = person.as_ref().map(|person| person.id.to_string());
        let Some(person) = person.filter(|_| is_correct) else {
            // The email address is not logged, because people type their password there by mistake.
            tracing::info!(person = id, client = %caller.client, "sign-in failed");
            return Err(invalid_credentials().detail("the email address or the password is wrong"));
        };
        self.refund(&checks).await;
        let new_hash = match &attempt.new_password {
            Some(new_password) => Some(self.staff_queue.hash(new_password).await?),
            None => None,
        };
        let changed_password = new_hash.is_some();
        let session = self
            .people
            .sign_in(&person, new_hash)
            .await
            .map_err(people_problem)?;
        tracing::info!(person = id, client = %caller.client, changed_password, "signed in");
        Ok(session)
    }

    /// Sets a password with a link, and starts a session. A token cannot be guessed, and a wrong one costs no hash, so this needs no limit.
    pub(crate) async fn with_link(
        &self,
        token: &str,
        new_password: &str,
        caller: &Caller,
    ) -> Result<Session, Problem> {
        let token =
            Secret::decode(token).ok_or_else(|| people_problem(PeopleError::InvalidLink))?;
        let person = {
            let _slot = self.guard.admit(Class::Writes, caller).await?;
            self.people
                .find_by_link(&token)
                .await
                .map_err(people_problem)?
        };
        passwords::check_new(new_password, &person.email)?;
        let hash = self.staff_queue.hash(new_password).await?;
        let session = self
            .people
            .use_link(&token, hash)
            .await
            .map_err(people_problem)?;
        tracing::info!(person = %person.id, client = %caller.client, "password set with a link");
        Ok(session)
    }

    /// Returns the device cookie for a person who has just signed in.
    pub(crate) fn device_cookie(&self, person: &Person) -> Secret {
        let stored = person.password_hash.as_deref().unwrap_or_default();
        Secret(*self.device_proof(stored).as_bytes())
    }

    /// The proof depends on the password's salted hash, so a new password turns a thief's browser into a stranger again.
    fn device_proof(&self, password_hash: &str) -> blake3::Hash {
        blake3::keyed_hash(&self.device_key, password_hash.as_bytes())
    }

    /// Returns a bucket key of fixed length that does not reveal the text.
    fn bucket_key(&self, text: &str) -> String {
        blake3::keyed_hash(&self.account_key, text.as_bytes()).to_string()
    }

    async fn charge(&self, checks: &[OwnedCheck]) -> Result<(), Problem> {
        let verdict = self.limiter.check_owned(checks.to_vec()).await?;
        if verdict.is_allowed() {
            return Ok(());
        }
        let detail =
            "too many wrong passwords; try again in five minutes, or ask an owner for a new link";
        Err(Problem::from_verdict(&verdict).detail(detail))
    }

    async fn refund(&self, checks: &[OwnedCheck]) {
        for paid in checks {
            if let Ok(check) = Check::new(&paid.limit, &paid.key, paid.cost)
                && let Err(error) = self.limiter.refund(check).await
            {
                tracing::debug!(%error, "cannot return the token of a sign-in");
            }
        }
    }
}

/// Creates a limit on wrong passwords. Its buckets are in the database, so neither a restart nor another server grants more guesses.
fn limit(name: &str, per_hour: u64, burst: u64) -> Arc<Limit> {
    let rate = Rate::new(per_hour, Duration::from_hours(1));
    let limit = Limit::new(name, rate, burst).expect("the constants are within the bounds");
    Arc::new(limit.with_initial(Initial::Full).kept_durably(true))
}
