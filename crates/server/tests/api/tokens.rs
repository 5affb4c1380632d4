//! Valid and invalid tokens.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use ring::hmac;
use ring::rand::SystemRandom;
use ring::signature::{
    ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, Ed25519KeyPair, KeyPair as _, RSA_PKCS1_SHA256,
    RsaKeyPair, RsaPublicKeyComponents,
};
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject as _;
use serde_json::{Value, json};
use stanchion_kernel::settings::ServerUrl;
use stanchion_kernel::{Clock, Timestamp};
use stanchion_testkit::{Fetch as _, TempDir, eventually};
use stanchion_web::AuthConfig;
use tokio::net::TcpListener;

use crate::world::{Options, SOON, World};

const RSA: &[u8] = include_bytes!("tokens/rsa_for_tests.pem");
const ISSUER: &str = "https://issuer.example";
const AUDIENCE: &str = "stanchion-tests";

type Sign = Box<dyn Fn(&[u8]) -> Vec<u8>>;

/// Signs tokens with a private key.
pub(crate) struct Signer {
    kid: &'static str,
    algorithm: &'static str,
    /// JWK of the public key, without its `kid`.
    public: Value,
    sign: Sign,
}

impl Signer {
    fn rsa(kid: &'static str) -> Self {
        let key = PrivateKeyDer::from_pem_slice(RSA).unwrap();
        let key = RsaKeyPair::from_pkcs8(key.secret_der()).unwrap();
        let public = RsaPublicKeyComponents::<Vec<u8>>::from(key.public());
        let n = base64_url(&public.n);
        let e = base64_url(&public.e);
        Self {
            kid,
            algorithm: "RS256",
            public: json!({"kty": "RSA", "alg": "RS256", "n": n, "e": e}),
            sign: Box::new(move |message| {
                let mut signature = vec![0; key.public().modulus_len()];
                let random = SystemRandom::new();
                key.sign(&RSA_PKCS1_SHA256, &random, message, &mut signature)
                    .unwrap();
                signature
            }),
        }
    }

    pub(crate) fn ec(kid: &'static str) -> Self {
        let algorithm = &ECDSA_P256_SHA256_FIXED_SIGNING;
        let random = SystemRandom::new();
        let key = EcdsaKeyPair::generate_pkcs8(algorithm, &random).unwrap();
        let key = EcdsaKeyPair::from_pkcs8(algorithm, key.as_ref(), &random).unwrap();
        let (x, y) = key.public_key().as_ref()[1..].split_at(32);
        let x = base64_url(x);
        let y = base64_url(y);
        Self {
            kid,
            algorithm: "ES256",
            public: json!({"kty": "EC", "crv": "P-256", "x": x, "y": y}),
            sign: Box::new(move |message| key.sign(&random, message).unwrap().as_ref().to_vec()),
        }
    }

    fn ed(kid: &'static str) -> Self {
        let key = Ed25519KeyPair::generate_pkcs8(&SystemRandom::new()).unwrap();
        let key = Ed25519KeyPair::from_pkcs8(key.as_ref()).unwrap();
        let x = base64_url(key.public_key().as_ref());
        Self {
            kid,
            algorithm: "EdDSA",
            public: json!({"kty": "OKP", "crv": "Ed25519", "alg": "EdDSA", "x": x}),
            sign: Box::new(move |message| key.sign(message).as_ref().to_vec()),
        }
    }

    /// Signs with the HMAC of a shared secret.
    fn hmac(kid: &'static str, secret: &[u8]) -> Self {
        let key = hmac::Key::new(hmac::HMAC_SHA256, secret);
        Self {
            kid,
            algorithm: "HS256",
            public: json!({"kty": "oct", "alg": "HS256", "k": base64_url(secret)}),
            sign: Box::new(move |message| hmac::sign(&key, message).as_ref().to_vec()),
        }
    }

    pub(crate) fn jwk(&self) -> Value {
        let mut jwk = self.public.clone();
        jwk["kid"] = json!(self.kid);
        jwk
    }

    pub(crate) fn sign(&self, claims: &Value) -> String {
        self.sign_with(&json!({"alg": self.algorithm, "kid": self.kid}), claims)
    }

    fn sign_with(&self, header: &Value, claims: &Value) -> String {
        let part = |value: &Value| base64_url(value.to_string().as_bytes());
        let message = format!("{}.{}", part(header), part(claims));
        let signature = base64_url(&(self.sign)(message.as_bytes()));
        format!("{message}.{signature}")
    }
}

pub(crate) fn now() -> i64 {
    Clock::system().now().as_millis() / 1000
}

fn claims() -> Value {
    json!({"iss": ISSUER, "aud": AUDIENCE, "sub": "shop", "exp": now() + 600, "scope": "openid catalog:write"})
}

fn changed(name: &str, value: Value) -> Value {
    let mut claims = claims();
    claims[name] = value;
    if claims[name].is_null() {
        claims.as_object_mut().unwrap().remove(name);
    }
    claims
}

fn config(source: &str) -> Options {
    let auth = AuthConfig {
        jwks: Some(ServerUrl::new(source)),
        issuer: Some(ISSUER.to_owned()),
        audience: Some(AUDIENCE.to_owned()),
        // An unknown key id can then trigger a reload every second.
        jwks_refresh_seconds: 30,
        ..AuthConfig::default()
    };
    Options {
        auth,
        ..Options::default()
    }
}

async fn with_keys(keys: &[Value]) -> (World, TempDir) {
    let directory = TempDir::new().unwrap();
    let file = directory.path().join("jwks.json");
    std::fs::write(&file, json!({"keys": keys}).to_string()).unwrap();
    (World::with(config(file.to_str().unwrap())).await, directory)
}

async fn status(world: &World, token: &str) -> u16 {
    let request = world.get_as(token, "/v1/catalog/export");
    request.status().await.as_u16()
}

#[tokio::test]
async fn tokens_signed_with_rs256_es256_and_eddsa_are_accepted() {
    let signers = [Signer::rsa("r"), Signer::ec("e"), Signer::ed("d")];
    let (world, _directory) = with_keys(&signers.each_ref().map(Signer::jwk)).await;
    for signer in &signers {
        let token = signer.sign(&claims());
        assert_eq!(status(&world, &token).await, 200, "{}", signer.kid);
        let mut listed = changed("scope", Value::Null);
        listed["scp"] = json!(["catalog:read"]);
        assert_eq!(status(&world, &signer.sign(&listed)).await, 200);
        let none = signer.sign(&changed("scope", json!("openid ops:everything")));
        assert_eq!(status(&world, &none).await, 403);
    }
}

#[tokio::test]
async fn a_token_with_a_wrong_claim_is_refused() {
    let signer = Signer::ed("d");
    let (world, _directory) = with_keys(&[signer.jwk()]).await;
    for (name, value) in [
        ("iss", json!("https://other.example")),
        ("iss", Value::Null),
        ("aud", json!("another-service")),
        ("aud", Value::Null),
        ("exp", json!(now() - 60)),
        ("exp", Value::Null),
        ("exp", json!("never")),
        ("nbf", json!(now() + 90)),
        ("queues", json!(7)),
        ("sub", Value::Null),
        ("sub", json!("")),
        ("sub", json!("a\0b")),
        ("sub", json!("a\nb")),
        ("sub", json!("s".repeat(300))),
    ] {
        let token = signer.sign(&changed(name, value.clone()));
        assert_eq!(status(&world, &token).await, 401, "{name} = {value}");
    }
    for (name, value) in [
        ("aud", json!(["another-service", AUDIENCE])),
        ("exp", json!(now() - 2)),
        ("nbf", json!(now() + 2)),
    ] {
        let token = signer.sign(&changed(name, value.clone()));
        assert_eq!(status(&world, &token).await, 200, "{name} = {value}");
    }
}

#[tokio::test]
async fn a_token_is_limited_to_the_queues_of_its_claim() {
    let signer = Signer::ed("d");
    let (world, _directory) = with_keys(&[signer.jwk()]).await;
    let token = |queues: &Value| {
        let mut claims = changed("scope", json!("jobs:enqueue"));
        claims["queues"] = queues.clone();
        signer.sign(&claims)
    };
    let job = |queue| json!({"kind": "greet", "queue": queue});
    for (queues, status) in [
        (json!(["sms", "mail"]), 201),
        (json!("sms mail"), 201),
        (json!(["sms"]), 403),
        (json!([]), 403),
        (json!(""), 403),
        (json!("*"), 403),
        (Value::Null, 401),
    ] {
        let request = world.post_as(&token(&queues), "/v1/jobs");
        assert_eq!(
            request.json(&job("mail")).status().await,
            status,
            "{queues}"
        );
    }
    // The same subject owns this schedule, but not with every token.
    for (queue, status) in [("mail", 200), ("sms", 409)] {
        let request = world.request(reqwest::Method::PUT, "/v1/schedules/daily");
        let request = request.bearer_auth(token(&json!(queue)));
        let body = json!({"cron": "@daily", "job": job(queue)});
        assert_eq!(request.json(&body).status().await, status);
    }
}

#[tokio::test]
async fn a_token_cannot_choose_its_algorithm() {
    let rsa = Signer::rsa("r");
    let ed = Signer::ed("d");
    let symmetric = Signer::hmac("o", b"secret");
    let keys = [rsa.jwk(), ed.jwk(), symmetric.jwk()];
    let (world, _directory) = with_keys(&keys).await;
    let confused = Signer::hmac("r", rsa.jwk()["n"].as_str().unwrap().as_bytes());
    let unsigned = ed.sign_with(&json!({"alg": "none"}), &claims());
    let unsigned = unsigned.rsplit_once('.').unwrap().0;
    let extended = json!({"alg": "EdDSA", "kid": "d", "crit": ["b64"], "b64": false});
    let other = Signer::ed("r");
    let renamed = Signer::ed("unknown");
    let good = ed.sign(&claims());
    let (body, signature) = good.rsplit_once('.').unwrap();
    for (case, token) in [
        ("no signature", format!("{unsigned}.")),
        ("an invalid signature", format!("{unsigned}.AAAA")),
        ("the public key as a secret", confused.sign(&claims())),
        ("a symmetric key of the set", symmetric.sign(&claims())),
        ("an unknown extension", ed.sign_with(&extended, &claims())),
        ("another key with a known id", other.sign(&claims())),
        ("an unknown key id", renamed.sign(&claims())),
        (
            "a truncated signature",
            format!("{body}.{}", &signature[..20]),
        ),
        ("no parts", "a.b".to_owned()),
        ("empty parts", "..".to_owned()),
    ] {
        assert_eq!(status(&world, &token).await, 401, "{case}");
    }
    assert_eq!(status(&world, &good).await, 200);
}

#[tokio::test]
async fn only_access_tokens_without_extensions_are_accepted() {
    let signer = Signer::ed("d");
    let (world, _directory) = with_keys(&[signer.jwk()]).await;
    let ask = async |name: &str, value: Value| {
        let mut header = json!({"alg": "EdDSA", "kid": "d"});
        header[name] = value;
        status(&world, &signer.sign_with(&header, &claims())).await
    };
    for typ in ["JWT", "jwt", "at+jwt", "application/at+jwt"] {
        assert_eq!(ask("typ", json!(typ)).await, 200, "{typ}");
    }
    for typ in ["logout+jwt", "secevent+jwt", "dpop+jwt", "JOSE", ""] {
        assert_eq!(ask("typ", json!(typ)).await, 401, "{typ}");
    }
    for crit in [json!(["exp"]), json!([]), json!(null), json!("exp")] {
        assert_eq!(ask("crit", crit.clone()).await, 401, "{crit}");
    }
}

#[tokio::test]
async fn a_key_that_is_created_with_a_token_expires() {
    let signer = Signer::ed("d");
    let (world, _directory) = with_keys(&[signer.jwk()]).await;
    let token = signer.sign(&changed("scope", json!("ops")));
    let maximum = 90 * 86_400;
    for (life, expected) in [
        (json!({}), maximum),
        (json!({"expires_in_seconds": 9_999_999}), maximum),
        (json!({"expires_in_seconds": 60}), 60),
    ] {
        let body = crate::world::merged(json!({"name": "x", "scopes": ["ops"]}), &life);
        let request = world.post_as(&token, "/v1/keys");
        let made: Value = request.json(&body).read_json().await;
        assert_eq!(made["created_by"], "token:shop");
        let time = |name: &str| -> Timestamp { made[name].as_str().unwrap().parse().unwrap() };
        let lasts = time("expires_at").since(time("created_at"));
        assert_eq!(lasts.as_secs(), expected, "{life}");
    }
}

#[tokio::test]
async fn without_a_jwks_no_token_is_accepted() {
    let world = World::start().await;
    assert_eq!(status(&world, &Signer::ed("d").sign(&claims())).await, 401);
}

#[tokio::test]
async fn new_keys_of_an_issuer_are_loaded_and_old_keys_survive_a_failure() {
    let first = Signer::ed("first");
    let second = Signer::ec("second");
    let issuer = Issuer::start(&json!({"keys": [first.jwk()]}).to_string()).await;
    let world = World::with(config(&format!("http://{}/jwks", issuer.address))).await;
    assert_eq!(status(&world, &first.sign(&claims())).await, 200);

    issuer.serve(&json!({"keys": [first.jwk(), second.jwk()]}).to_string());
    let token = second.sign(&claims());
    eventually("the new key is loaded", SOON, || async {
        status(&world, &token).await == 200
    })
    .await;

    for broken in ["", "not JSON", &"x".repeat(300 * 1024)] {
        let before = issuer.downloads();
        issuer.serve(broken);
        let unknown = Signer::ed("third").sign(&claims());
        eventually("an unknown key id is undecided", SOON, || async {
            let undecided = status(&world, &unknown).await == 503;
            undecided && issuer.downloads() > before
        })
        .await;
        assert_eq!(status(&world, &first.sign(&claims())).await, 200);
    }

    issuer.serve("{\"keys\":[]}");
    let unknown = second.sign_with(&json!({"alg": "ES256", "kid": "fourth"}), &claims());
    eventually("the issuer has withdrawn its keys", SOON, || async {
        status(&world, &unknown).await;
        status(&world, &first.sign(&claims())).await == 401
    })
    .await;
}

#[tokio::test]
async fn unknown_key_ids_do_not_cause_repeated_downloads() {
    let known = Signer::ed("known");
    let issuer = Issuer::start(&json!({"keys": [known.jwk()]}).to_string()).await;
    let mut options = config(&format!("http://{}/jwks", issuer.address));
    options.auth.jwks_refresh_seconds = 3_600;
    let clock = Clock::system();
    let began = clock.monotonic();
    let world = World::with(options).await;
    for _ in 0..20 {
        let token = Signer::ed("unknown").sign(&claims());
        assert_eq!(status(&world, &token).await, 401);
    }
    let elapsed = clock.monotonic().saturating_sub(began);
    let downloads = u64::from(issuer.downloads());
    assert!(
        (1..=1 + elapsed.as_secs() / 10).contains(&downloads),
        "the keys are loaded at the start and then at most every 10 s, but there were {downloads} downloads in {elapsed:?}"
    );
}

pub(crate) fn base64_url(bytes: &[u8]) -> String {
    use base64::Engine as _;
    base64::engine::general_purpose::URL_SAFE_NO_PAD.encode(bytes)
}

/// HTTP server with one document.
struct Issuer {
    address: SocketAddr,
    state: Arc<Mutex<(String, u32)>>,
}

impl Issuer {
    async fn start(document: &str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let state = Arc::new(Mutex::new((document.to_owned(), 0)));
        let shared = Arc::clone(&state);
        let download = async move || {
            let (document, downloads) = &mut *shared.lock().unwrap();
            *downloads += 1;
            document.clone()
        };
        let server = axum::serve(listener, axum::Router::new().fallback(download));
        tokio::spawn(server.into_future());
        Self { address, state }
    }

    fn serve(&self, document: &str) {
        self.state.lock().unwrap().0 = document.to_owned();
    }

    fn downloads(&self) -> u32 {
        self.state.lock().unwrap().1
    }
}
