//! Signing in with a password, a link or the identity provider.
//!
//! A limit for each network does not stop a botnet from guessing one password. A limit for each
//! account does, but lets any stranger lock the owner out. We use both, and exempt the browsers in
//! which the person has signed in before, which OWASP calls device cookies. Those browsers have
//! their own limit and their own queue, and a stranger can fill neither.
//!
//! No mitigation and no load shedding applies here, because an incident is when an owner needs the
//! console. The queues bound the load instead: an attempt takes a place in one before it touches
//! the database.

use std::sync::Arc;
use std::time::Duration;

use stanchion_limiter::{Check, Initial, Limit, Limiter, OwnedCheck, Rate, Verdict};
use stanchion_web::auth::oidc::{Provider, ProviderError};
use stanchion_web::auth::{Caller, invalid_credentials};
use stanchion_web::people::{
    Assertion, Browser, People, PeopleError, Person, Session, normalize_email,
};
use stanchion_web::{Host, Problem, ProblemKind, Secret};
use tokio::sync::{Semaphore, SemaphorePermit};

use crate::passwords::Hasher;
use crate::problems::{people_problem, provider_problem};

/// Purposes of the derived keys.
const DEVICE_CONTEXT: &str = "stanchion 2027-01 device cookie";
const ACCOUNT_CONTEXT: &str = "stanchion 2027-01 bucket key of an account";
/// Number of attempts in each queue, including the running one.
const MAX_QUEUED: usize = 8;
/// Length of the first part of a device cookie, which stands for the password that the browser
/// knew. The rest is a signature.
const GENERATION_BYTES: usize = 16;
/// Replaces the address in the device cookie for the provider, which is checked before we know who
/// is signing in.
const ANY_EMAIL: &str = "*";

pub(crate) struct SignIn {
    people: People,
    hasher: Hasher,
    provider: Option<Provider>,
    limiter: Limiter,
    per_network: Arc<Limit>,
    per_account: Arc<Limit>,
    per_device: Arc<Limit>,
    stranger_queue: Semaphore,
    device_queue: Semaphore,
    link_queue: Semaphore,
    provider_queue: Semaphore,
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
    pub(crate) browser: Browser,
}

/// The provider's response, as the browser has passed it on.
pub(crate) struct Callback {
    pub(crate) code: String,
    pub(crate) state: String,
    /// The cookie from the start of the sign-in.
    pub(crate) secret: Option<Secret>,
    /// The cookie from an earlier sign-in at the provider.
    pub(crate) device: Option<Secret>,
}

impl SignIn {
    pub(crate) fn new(
        host: &Host,
        people: People,
        limiter: Limiter,
        provider: Option<Provider>,
    ) -> Self {
        Self {
            people,
            provider,
            hasher: Hasher::new(host.entropy.clone()),
            limiter,
            per_network: limit("stanchion.sign-in.network", 12, 10),
            // Larger than that of a network, so that one stranger cannot even lock out a new
            // browser.
            per_account: limit("stanchion.sign-in.account", 60, 30),
            per_device: limit("stanchion.sign-in.device", 12, 10),
            stranger_queue: Semaphore::new(MAX_QUEUED),
            device_queue: Semaphore::new(MAX_QUEUED),
            link_queue: Semaphore::new(MAX_QUEUED),
            provider_queue: Semaphore::new(MAX_QUEUED),
            device_key: host.store.instance().derive_key(DEVICE_CONTEXT),
            account_key: host.store.instance().derive_key(ACCOUNT_CONTEXT),
        }
    }

    /// Checks a password and starts a session. An unknown email address takes the same steps as a
    /// wrong password.
    pub(crate) async fn with_password(
        &self,
        attempt: Attempt,
        caller: &Caller,
    ) -> Result<Session, Problem> {
        self.require_passwords()?;
        let email = normalize_email(&attempt.email);
        let as_stranger = vec![
            OwnedCheck::new(&self.per_network, caller.network()),
            OwnedCheck::new(&self.per_account, self.bucket_key(email.as_bytes())),
        ];
        let mut device = attempt
            .device
            .as_ref()
            .filter(|cookie| self.is_signed(cookie, &email));
        let (queue, mut checks) = match device {
            Some(cookie) => {
                let check = OwnedCheck::new(&self.per_device, self.bucket_key(&cookie.0));
                (&self.device_queue, vec![check])
            }
            None => (&self.stranger_queue, as_stranger.clone()),
        };
        let _place = enter(queue)?;
        // Every attempt pays first, or parallel guesses would all pass before the first one has
        // failed.
        if let Err(refusal) = self.charge(&checks).await {
            if device.take().is_none() {
                return Err(refusal);
            }
            // A thief can empty the bucket of this cookie. Its owner must still get as far as a
            // stranger would.
            checks.clone_from(&as_stranger);
            self.charge(&checks).await?;
        }
        let person = self.people.find_by_email(&email).await?;
        // A new password turns a thief's browser into a stranger again.
        if let Some(cookie) = device
            && person
                .as_ref()
                .is_none_or(|person| self.device_cookie(person).0 != cookie.0)
        {
            self.charge(&as_stranger).await?;
            checks.extend(as_stranger);
        }
        let stored = person
            .as_ref()
            .and_then(|person| person.password_hash.as_deref());
        let is_correct = self.hasher.verify(&attempt.password, stored).await?;
        let id = person.as_ref().map(|person| person.id.to_string());
        let Some(person) = person.filter(|_| is_correct) else {
            // The email address is not logged, because people type their password there by mistake.
            tracing::info!(person = id, client = %caller.client, "sign-in failed");
            return Err(invalid_credentials().detail("the email address or the password is wrong"));
        };
        self.refund(&checks).await;
        let new_hash = match &attempt.new_password {
            Some(new_password) => Some(self.hasher.hash_new(new_password, &email).await?),
            None => None,
        };
        let changed_password = new_hash.is_some();
        let session = self
            .people
            .sign_in(&person, new_hash, &attempt.browser)
            .await
            .map_err(people_problem)?;
        tracing::info!(person = id, client = %caller.client, changed_password, "signed in");
        Ok(session)
    }

    /// Starts a session with a link. Only a sign-in link works without a new password.
    pub(crate) async fn with_link(
        &self,
        token: &str,
        new_password: Option<&str>,
        browser: &Browser,
        caller: &Caller,
    ) -> Result<Session, Problem> {
        if new_password.is_some() {
            self.require_passwords()?;
        }
        let token = decode_link(token)?;
        let _place = enter(&self.link_queue)?;
        let person = self.find_by_link(&token, caller).await?;
        let hash = match new_password {
            Some(new_password) => Some(self.hasher.hash_new(new_password, &person.email).await?),
            None => None,
        };
        let session = self
            .people
            .use_link(&token, hash, browser)
            .await
            .map_err(people_problem)?;
        tracing::info!(person = %person.id, client = %caller.client, "signed in with a link");
        Ok(session)
    }

    /// Decodes the token of a link that can still create the first owner.
    pub(crate) async fn check_first_owner_link(&self, token: &str) -> Result<Secret, Problem> {
        self.require_passwords()?;
        let token = Secret::decode(token)
            .ok_or_else(|| people_problem(PeopleError::InvalidFirstOwnerLink))?;
        let _place = enter(&self.link_queue)?;
        self.people
            .check_first_owner_link(&token)
            .await
            .map_err(people_problem)?;
        Ok(token)
    }

    /// Creates the first owner with the link that this server has printed, and starts their
    /// session.
    pub(crate) async fn as_first_owner(
        &self,
        token: &str,
        name: String,
        email: &str,
        password: &str,
        browser: &Browser,
    ) -> Result<Session, Problem> {
        // Hashing is expensive, so only a valid link may cause it.
        let token = self.check_first_owner_link(token).await?;
        let _place = enter(&self.link_queue)?;
        let hash = self
            .hasher
            .hash_new(password, &normalize_email(email))
            .await?;
        let session = self
            .people
            .create_first_owner(&token, name, email, hash, browser)
            .await
            .map_err(people_problem)?;
        tracing::info!(person = %session.person.id, client = %browser.address, "first owner created");
        Ok(session)
    }

    /// Starts a session with the provider's response.
    pub(crate) async fn with_provider(
        &self,
        callback: Callback,
        invitation: Option<&Secret>,
        browser: &Browser,
        caller: &Caller,
    ) -> Result<Session, Problem> {
        let (assertion, _place) = self.verify(callback, caller).await?;
        let subject = assertion.subject().to_owned();
        let session = self
            .people
            .sign_in_with_provider(assertion, invitation, browser)
            .await
            .inspect_err(
                |error| tracing::info!(subject, client = %caller.client, %error, "sign-in failed"),
            )
            .map_err(people_problem)?;
        tracing::info!(person = %session.person.id, client = %caller.client, "signed in");
        Ok(session)
    }

    /// Links the caller to the account in the provider's response.
    pub(crate) async fn link_account(
        &self,
        callback: Callback,
        caller: &Caller,
    ) -> Result<Person, Problem> {
        let (assertion, _place) = self.verify(callback, caller).await?;
        self.people
            .link_account(assertion, caller)
            .await
            .map_err(people_problem)
    }

    /// Asks the provider who has signed in. Keep the place in the queue until the sign-in is
    /// complete.
    async fn verify(
        &self,
        callback: Callback,
        caller: &Caller,
    ) -> Result<(Assertion, SemaphorePermit<'_>), Problem> {
        let provider = self.provider()?;
        let secret = callback
            .secret
            .ok_or_else(|| provider_problem(&ProviderError::InvalidResponse))?;
        let device = callback
            .device
            .filter(|cookie| self.is_signed(cookie, ANY_EMAIL));
        let (queue, check) = match device {
            Some(cookie) => (
                &self.device_queue,
                OwnedCheck::new(&self.per_device, self.bucket_key(&cookie.0)),
            ),
            None => (
                &self.provider_queue,
                OwnedCheck::new(&self.per_network, format!("oidc:{}", caller.network())),
            ),
        };
        let place = enter(queue)?;
        // Anyone can make us ask the provider about an invented code. Only those count, so neither
        // an outage nor a colleague without access locks out an office.
        let checks = [check];
        self.charge(&checks).await?;
        let verified = provider
            .verify(&secret, &callback.code, &callback.state)
            .await;
        if !matches!(verified, Err(ProviderError::InvalidResponse)) {
            self.refund(&checks).await;
        }
        let assertion = verified.map_err(|error| {
            tracing::info!(client = %caller.client, %error, "sign-in failed");
            provider_problem(&error)
        })?;
        Ok((assertion, place))
    }

    /// Returns the device cookie for a person who has just signed in at the provider.
    pub(crate) fn provider_device_cookie(&self, person: &Person) -> Secret {
        let generation = blake3::keyed_hash(&self.device_key, person.id.as_bytes());
        Secret(self.sign(*generation.as_bytes(), ANY_EMAIL))
    }

    pub(crate) fn provider(&self) -> Result<&Provider, Problem> {
        let detail = "no identity provider is configured; see `oidc.issuer`";
        self.provider
            .as_ref()
            .ok_or_else(|| Problem::new(ProblemKind::NOT_FOUND).detail(detail))
    }

    fn require_passwords(&self) -> Result<(), Problem> {
        if self.people.methods().passwords {
            return Ok(());
        }
        let detail = "passwords are turned off; sign in with your company account";
        Err(Problem::new(ProblemKind::FORBIDDEN).detail(detail))
    }

    /// Returns the person whose password a link can set, without using it up.
    pub(crate) async fn look_up_link(
        &self,
        token: &str,
        caller: &Caller,
    ) -> Result<Person, Problem> {
        let token = decode_link(token)?;
        let _place = enter(&self.link_queue)?;
        self.find_by_link(&token, caller).await
    }

    async fn find_by_link(&self, token: &Secret, caller: &Caller) -> Result<Person, Problem> {
        // A token cannot be guessed, but each attempt costs a query. The bucket is separate, so a
        // link works after wrong passwords.
        let bucket = format!("link:{}", caller.network());
        let checks = [OwnedCheck::new(&self.per_network, bucket)];
        self.charge(&checks).await?;
        let person = self
            .people
            .find_by_link(token)
            .await
            .map_err(people_problem)?;
        self.refund(&checks).await;
        Ok(person)
    }

    /// Returns the device cookie for a person who has just signed in.
    pub(crate) fn device_cookie(&self, person: &Person) -> Secret {
        let stored = person.password_hash.as_deref().unwrap_or_default();
        let generation = blake3::keyed_hash(&self.device_key, stored.as_bytes());
        Secret(self.sign(*generation.as_bytes(), &person.email))
    }

    /// Whether we have issued a device cookie for this email address. This needs no query, so a
    /// forged cookie costs us nothing.
    fn is_signed(&self, cookie: &Secret, email: &str) -> bool {
        // This type is compared in constant time.
        blake3::Hash::from_bytes(self.sign(cookie.0, email)) == cookie.0
    }

    /// Fills in a device cookie's signature.
    fn sign(&self, mut cookie: [u8; 32], email: &str) -> [u8; 32] {
        let (generation, signature) = cookie.split_at_mut(GENERATION_BYTES);
        blake3::Hasher::new_keyed(&self.device_key)
            .update(generation)
            .update(email.as_bytes())
            .finalize_xof()
            .fill(signature);
        cookie
    }

    /// Returns a bucket key of fixed length that does not reveal its input.
    fn bucket_key(&self, input: &[u8]) -> String {
        blake3::keyed_hash(&self.account_key, input).to_string()
    }

    /// Takes the tokens. This avoids [`Limiter::check_owned`], which would apply the overrides of a
    /// stored limit with the same name.
    async fn charge(&self, checks: &[OwnedCheck]) -> Result<(), Problem> {
        let mut borrowed = Vec::new();
        let mut limits = Vec::new();
        for check in checks {
            borrowed.push(Check::new(&check.limit, &check.key, check.cost)?);
            limits.push(Arc::clone(&check.limit));
        }
        let decisions = self.limiter.check(&borrowed).await?;
        let verdict = Verdict::new(limits.into_iter().zip(decisions).collect());
        if verdict.is_allowed() {
            return Ok(());
        }
        let detail = "too many failed attempts; try again in five minutes";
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

pub(crate) fn decode_link(token: &str) -> Result<Secret, Problem> {
    Secret::decode(token).ok_or_else(|| people_problem(PeopleError::InvalidLink))
}

fn enter(queue: &Semaphore) -> Result<SemaphorePermit<'_>, Problem> {
    let detail = "too many people are signing in; try again in a moment";
    queue
        .try_acquire()
        .map_err(|_| Problem::new(ProblemKind::OVERLOADED).detail(detail))
}

/// Creates a limit on wrong passwords. Its buckets are in the database, so neither a restart nor
/// another server grants more guesses.
fn limit(name: &str, per_hour: u64, burst: u64) -> Arc<Limit> {
    let rate = Rate::new(per_hour, Duration::from_hours(1));
    let limit = Limit::new(name, rate, burst).expect("the constants are within the bounds");
    Arc::new(limit.with_initial(Initial::Full).kept_durably(true))
}
