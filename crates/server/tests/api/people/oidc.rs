//! Signing in at an identity provider.

mod protocol;
mod provider;

use std::collections::HashMap;

use reqwest::{Method, RequestBuilder, Response};
use serde_json::{Value, json};
use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_store::query::Query;
use stanchion_testkit::{
    DatabaseKind, Fetch as _, Fixture, Pending as _, assert_contains, on_both_databases,
};
use stanchion_web::auth::Scope;
use stanchion_web::people::{People, SignInMethods};

use super::shop::{Browser, PASSWORD, person};
use crate::shop::Shop;
use crate::tokens::now;
use crate::world::{Options, World, each, header, merged};
use provider::{Provider, parameters};

on_both_databases! {
    an_account_or_an_address_alone_grants_nothing
    an_invitation_links_only_an_account_with_its_verified_address
    a_person_links_only_an_account_with_their_verified_address
    an_older_link_keeps_working_and_shows_its_address
    a_role_follows_its_group_at_each_sign_in
    the_audit_log_follows_a_member_and_an_invited_person
    a_removed_person_stays_out_until_they_are_invited_again
    a_members_session_is_short_and_their_keys_manage_nothing
    a_linked_owner_counts_as_an_owner_and_a_member_does_not
    a_new_password_or_a_reset_unlinks_a_thiefs_account
    only_a_recent_authentication_at_the_provider_grants_access
    without_passwords_only_the_command_line_bridges_an_outage
}

/// A shop with a provider, and one server that accepts passwords and one that does not.
struct Company {
    shop: Shop,
    without_passwords: Shop,
    provider: Provider,
    _database: World,
}

impl Fixture for Company {
    async fn on(kind: DatabaseKind) -> Self {
        Self::new(World::on(kind).await).await
    }
}

async fn server(database: &World, provider: &Provider, passwords: bool, more: &str) -> Shop {
    let settings = format!(
        r#"[oidc]
        issuer = "{}"
        client_id = "stanchion"
        client_secret = "a secret of more than thirty-two characters"
        redirect_uri = "https://admin.shop.example/"
        groups = [{{ name = "admins", role = "owner" }}, {{ name = "editors", role = "editor" }}]
        {more}"#,
        provider.issuer
    );
    let mut options = Options {
        settings: settings.leak(),
        ..Options::default()
    };
    options.auth.passwords = passwords;
    Shop::new(World::over(&database.store.config().url, options).await).await
}

/// A sign-in that a browser has begun.
struct Flow {
    cookie: String,
    query: HashMap<String, String>,
}

impl Flow {
    fn request(shop: &Shop) -> RequestBuilder {
        shop.anonymous(Method::POST, "/v1/oidc/start")
            .json(&json!({"reauthenticate": false}))
    }

    async fn begin(shop: &Shop) -> Self {
        let response = Self::request(shop).fetch().await;
        let cookie = header(&response, "set-cookie")
            .split(';')
            .next()
            .unwrap()
            .to_owned();
        let started: Value = response.json().await.unwrap();
        Self {
            cookie,
            query: parameters(started["url"].as_str().unwrap()),
        }
    }

    async fn finish(&self, shop: &Shop, body: &Value) -> Response {
        shop.anonymous(Method::POST, "/v1/oidc/session")
            .header("cookie", &self.cookie)
            .json(body)
            .fetch()
            .await
    }
}

/// Returns the claims about someone who is in these groups.
fn account(name: &str, groups: &[&str]) -> Value {
    json!({"sub": format!("id-of-{name}"), "name": name, "email": format!("{name}@shop.example"), "email_verified": true, "groups": groups})
}

/// Returns the claims about an account that has another person's address.
fn with_address_of(name: &str, account: Value) -> Value {
    merged(account, &json!({"email": format!("{name}@shop.example")}))
}

impl Company {
    async fn new(database: World) -> Self {
        let provider = Provider::start().await;
        Self {
            shop: server(&database, &provider, true, "").await,
            without_passwords: server(&database, &provider, false, "").await,
            provider,
            _database: database,
        }
    }

    fn claims(&self, flow: &Flow, account: &Value) -> Value {
        let claims = json!({"iss": self.provider.issuer, "aud": "stanchion", "exp": now() + 600, "auth_time": now(), "nonce": flow.query["nonce"]});
        merged(claims, account)
    }

    /// Lets the provider respond with this ID token, and returns what the browser passes on.
    fn grant(&self, flow: &Flow, id_token: String) -> Value {
        let code = "a code & more";
        let grant = (code.to_owned(), flow.query["code_challenge"].clone());
        self.provider
            .change(|responses| _ = responses.grants.insert(grant, id_token));
        json!({"code": code, "state": flow.query["state"]})
    }

    async fn authenticate(&self, account: &Value) -> (Flow, Value) {
        let flow = Flow::begin(&self.shop).await;
        let body = self.grant(
            &flow,
            self.provider.signer.sign(&self.claims(&flow, account)),
        );
        (flow, body)
    }

    /// Finishes on another server than the one on which it has begun.
    async fn sign_in(&self, account: &Value) -> Response {
        let (flow, body) = self.authenticate(account).await;
        flow.finish(&self.without_passwords, &body).await
    }

    async fn browser(&self, account: &Value) -> Browser {
        Browser::new(self.sign_in(account).await).await
    }

    async fn accept(&self, link: &Value, account: &Value) -> Response {
        let (flow, body) = self.authenticate(account).await;
        flow.finish(
            &self.without_passwords,
            &merged(body, &json!({"token": link["token"]})),
        )
        .await
    }

    async fn link(&self, browser: &Browser, account: &Value) -> Response {
        let (flow, body) = self.authenticate(account).await;
        let request = self.shop.in_browser(browser, Method::POST, "/v1/oidc/link");
        request
            .header("cookie", flow.cookie)
            .json(&body)
            .fetch()
            .await
    }

    fn as_admin(&self, method: Method, path: &str) -> RequestBuilder {
        self.shop.request(method, path)
    }

    /// Returns a link as `stanchion people sign-in-link` does.
    async fn sign_in_link(&self, browser: &Browser) -> Value {
        let world = &self.shop.world;
        let ids = Ids::new(Clock::system(), Entropy::system());
        let methods = SignInMethods {
            passwords: false,
            issuer: None,
        };
        let people = People::new(&world.store, ids, world.keys.clone(), methods);
        let id = browser.path.rsplit('/').next().unwrap().parse().unwrap();
        json!({"token": people.create_sign_in_link(id).await.unwrap().token.encode()})
    }
}

async fn assert_forbidden(response: impl Future<Output = Response>, why: &str) {
    let problem = response.refused(403, "forbidden").await;
    assert_contains(problem["detail"].as_str().unwrap(), why);
}

async fn an_account_or_an_address_alone_grants_nothing(company: Company) {
    let shop = &company.shop;
    shop.join("ann", "owner").await;
    shop.invite(&shop.key, "bob", "owner").created().await;
    for name in ["stranger", "ann", "bob"] {
        assert_forbidden(company.sign_in(&account(name, &["staff"])), "no access").await;
    }
    for name in ["ann", "bob"] {
        assert_forbidden(
            company.sign_in(&account(name, &["editors"])),
            "already exists",
        )
        .await;
    }
    let userinfo = json!({"sub": "id-of-ed", "email": "ed@shop.example"});
    company
        .provider
        .change(|responses| responses.userinfo = userinfo);
    for verified in [json!(false), json!("false"), Value::Null] {
        let unverified = merged(
            account("ed", &["editors"]),
            &json!({"email_verified": verified}),
        );
        assert_forbidden(company.sign_in(&unverified), "not verified").await;
    }
    let people = company
        .as_admin(Method::GET, "/v1/people")
        .read_json()
        .await;
    assert_eq!(each(&people["items"], "/oidc_account"), json!([null, null]));
}

async fn an_invitation_links_only_an_account_with_its_verified_address(company: Company) {
    let shop = &company.shop;
    let link = shop.invite(&shop.key, "wes", "warehouse").created().await;
    let wes = account("wes", &["admins"]);
    let unverified = merged(wes.clone(), &json!({"email_verified": false}));
    assert_forbidden(company.accept(&link, &unverified), "not verified").await;
    assert_forbidden(
        company.accept(&link, &account("eve", &[])),
        "another email address",
    )
    .await;
    let at_microsoft = merged(
        wes.clone(),
        &json!({"email": "WES@shop.example", "email_verified": null, "xms_edov": true}),
    );
    company.accept(&link, &at_microsoft).created().await;
    company.accept(&link, &wes).refused(404, "not-found").await;
    shop.invite(&shop.key, "wes", "owner")
        .invalid_at("/email")
        .await;

    // From now on only the subject counts, and the invited role is above the groups.
    let married = merged(wes.clone(), &json!({"email": "wes.lee@shop.example"}));
    let session = company.sign_in(&married).created().await;
    assert_eq!(session["person"]["id"], link["person"]["id"]);
    assert_eq!(session["person"]["role"], "warehouse");
    let successor = merged(wes.clone(), &json!({"sub": "another"}));
    assert_forbidden(company.sign_in(&successor), "already exists").await;

    let other = Provider::start().await;
    let moved = server(&shop.world, &other, true, "").await;
    let company = Company {
        shop: moved,
        provider: other,
        ..company
    };
    let (flow, body) = company
        .authenticate(&merged(wes, &json!({"groups": []})))
        .await;
    assert_forbidden(flow.finish(&company.shop, &body), "no access").await;
}

async fn a_person_links_only_an_account_with_their_verified_address(company: Company) {
    let shop = &company.shop;
    let kim = shop.join("kim", "owner").await;
    let invitation = shop.invite(&shop.key, "kai", "owner").created().await;
    let unverified = merged(account("kim", &[]), &json!({"email_verified": false}));
    // U+212A is the Kelvin sign.
    for (account, why) in [
        (account("private", &[]), "another email address"),
        (unverified, "not verified"),
        (account("\u{212A}im", &[]), "do not accept"),
    ] {
        assert_forbidden(company.link(&kim, &account), why).await;
        assert_forbidden(company.sign_in(&account), "no access").await;
    }
    let imitation = account("\u{212A}ai", &[]);
    assert_forbidden(company.accept(&invitation, &imitation), "do not accept").await;
    let member = account("\u{212A}en", &["admins"]);
    assert_forbidden(company.sign_in(&member), "do not accept").await;
    let session = company
        .sign_in(&account("Örjan", &["editors"]))
        .created()
        .await;
    assert_eq!(session["person"]["email"], "örjan@shop.example");

    let linked = company.link(&kim, &account("KIM", &[])).ok().await;
    assert_eq!(linked["oidc_account"]["email"], "kim@shop.example");
    let log = shop.get("/v1/audit-log?action=person.linked").await;
    assert_eq!(
        log["items"][0]["details"]["account_email"],
        "kim@shop.example"
    );
}

async fn an_older_link_keeps_working_and_shows_its_address(company: Company) {
    let shop = &company.shop;
    let ed = shop.join("ed", "editor").await;
    // Release 0.3 linked any account, and stored no address.
    let sql = "UPDATE stanchion_web.people SET oidc_issuer = $1, oidc_subject = 'id-of-private'";
    let link = Query::new("old_release", sql).bind(company.provider.issuer.clone());
    link.execute(&shop.world.store).await.unwrap();
    let shown = async || shop.get(&ed.path).await["oidc_account"]["email"].take();
    assert_eq!(shown().await, Value::Null);

    let private = account("private", &[]);
    assert_eq!(company.browser(&private).await.path, ed.path);
    assert_eq!(shown().await, "private@shop.example");
    let unverified = merged(
        with_address_of("ed", private),
        &json!({"email_verified": false}),
    );
    assert_eq!(company.browser(&unverified).await.path, ed.path);
    assert_eq!(shown().await, Value::Null);
}

async fn a_role_follows_its_group_at_each_sign_in(company: Company) {
    let shop = &company.shop;
    let owner = company
        .browser(&account("max", &["editors", "admins"]))
        .await;
    let people = |browser| shop.in_browser(browser, Method::GET, "/v1/people").status();
    assert_eq!(people(&owner).await, 200);
    let editor = company.browser(&account("max", &["editors"])).await;
    assert_eq!(editor.path, owner.path);
    assert_eq!(people(&owner).await, 401);
    assert_eq!(people(&editor).await, 403);

    let promote = company
        .as_admin(Method::PATCH, &editor.path)
        .json(&json!({"role": "owner"}));
    assert_forbidden(promote.fetch(), "follows their group").await;
    assert_forbidden(
        company.link(&editor, &account("private", &[])),
        "already linked",
    )
    .await;
    assert_forbidden(company.sign_in(&account("max", &[])), "no access").await;
    assert!(!shop.is_signed_in(&editor).await);

    // Neither a password nor a link gets around the group.
    let reset = company.as_admin(Method::POST, &format!("{}/password-link", editor.path));
    let link = reset.fetch().created().await;
    assert_forbidden(shop.use_link(&link, PASSWORD), "follows their group").await;
    let namesake = merged(account("max", &[]), &json!({"sub": "someone-else"}));
    assert_forbidden(company.accept(&link, &namesake), "no access").await;
    assert_forbidden(company.accept(&link, &account("max", &[])), "no access").await;
    assert_eq!(
        company.browser(&account("max", &["editors"])).await.path,
        owner.path
    );
}

async fn the_audit_log_follows_a_member_and_an_invited_person(company: Company) {
    let shop = &company.shop;
    company.browser(&account("max", &["admins"])).await;
    let member = company.browser(&account("max", &["editors"])).await;
    company.sign_in_link(&member).await;
    assert_forbidden(company.sign_in(&account("max", &[])), "no access").await;
    let ed = shop.join("ed", "editor").await;
    company.link(&ed, &account("ed", &[])).ok().await;
    shop.in_browser(&ed, Method::DELETE, "/v1/session")
        .status()
        .await;
    for role in ["owner", "owner"] {
        let promote = company.as_admin(Method::PATCH, &ed.path);
        promote.json(&json!({"role": role})).fetch().ok().await;
    }

    let log = async |browser: &Browser| {
        let id = browser.path.rsplit('/').next().unwrap();
        let path = format!("/v1/audit-log?sort=oldest&target=person:{id}");
        company.as_admin(Method::GET, &path).fetch().ok().await["items"].take()
    };
    let entries = log(&member).await;
    let actions = [
        "person.linked",
        "session.started",
        "person.updated",
        "session.started",
        "person.link_created",
        "session.ended",
    ];
    assert_eq!(each(&entries, "/action"), json!(actions));
    assert_eq!(entries[0]["details"]["group"], "admins");
    assert_eq!(entries[1]["details"]["method"], "oidc");
    assert_eq!(entries[1]["address"], "127.0.0.1");
    assert_eq!(entries[2]["details"]["previous_role"], "owner");
    assert_eq!(entries[4]["actor"], "command-line");
    let entries = log(&ed).await;
    let actions = [
        "person.invited",
        "person.password_changed",
        "session.started",
        "person.linked",
        "session.ended",
        "person.updated",
    ];
    assert_eq!(each(&entries, "/action"), json!(actions));
    assert_eq!(entries[5]["details"]["role"], "owner");
    assert_eq!(entries[5]["actor_name"], "test");
}

async fn a_removed_person_stays_out_until_they_are_invited_again(company: Company) {
    let shop = &company.shop;
    let max = account("max", &["admins"]);
    let member = company.browser(&max).await;
    let never_linked = shop.join("ed", "editor").await;
    let unlinked = shop.join("wes", "warehouse").await;
    let previous = account("wes.at.work", &["editors"]);
    company
        .link(&unlinked, &with_address_of("wes", previous.clone()))
        .ok()
        .await;
    let reset = company.as_admin(Method::POST, &format!("{}/password-link", unlinked.path));
    reset.fetch().created().await;
    for browser in [&member, &never_linked, &unlinked] {
        company
            .as_admin(Method::DELETE, &browser.path)
            .fetch()
            .ok()
            .await;
    }
    assert!(!shop.is_signed_in(&member).await);
    let renamed = merged(max.clone(), &json!({"email": "new@shop.example"}));
    for account in [&max, &renamed, &previous, &account("ed", &["editors"])] {
        assert_forbidden(company.sign_in(account), "no access").await;
    }
    let link = shop.invite(&shop.key, "max", "viewer").created().await;
    company.accept(&link, &max).created().await;
    assert_eq!(
        company.sign_in(&max).created().await["person"]["role"],
        "viewer"
    );
}

async fn a_members_session_is_short_and_their_keys_manage_nothing(company: Company) {
    let shop = &company.shop;
    let link = shop.invite(&shop.key, "ann", "owner").created().await;
    let invited = Browser::new(company.accept(&link, &account("ann", &[])).await).await;
    let member = company.browser(&account("max", &["admins"])).await;
    for (browser, name, expected) in [(&invited, "a", 201), (&member, "b", 403)] {
        let body = json!({"name": "script", "scopes": Scope::ALL.map(Scope::as_str)});
        let created = shop
            .in_browser(browser, Method::POST, "/v1/keys")
            .json(&body)
            .fetch()
            .created()
            .await;
        assert_eq!(created["orphaned"], expected == 403);
        let key = created["key"].as_str().unwrap();
        assert_eq!(shop.get_as(key, "/v1/locations").status().await, 200);
        assert_eq!(shop.invite(key, name, "owner").await.status(), expected);
        assert_eq!(
            shop.post_as(key, "/v1/keys").json(&body).status().await,
            expected
        );
        assert_eq!(
            shop.in_browser(browser, Method::POST, "/v1/session/extend")
                .status()
                .await,
            204
        );
    }
    shop.pass_hours(1).await;
    assert!(shop.is_signed_in(&invited).await);
    assert!(!shop.is_signed_in(&member).await);
}

async fn a_linked_owner_counts_as_an_owner_and_a_member_does_not(company: Company) {
    let strict = &company.without_passwords;
    let ann = company.shop.join("ann", "owner").await;
    let bob = company.shop.join("bob", "owner").await;
    company.browser(&account("max", &["admins"])).await;
    let at_work = with_address_of("ann", account("ann.at.work", &[]));
    let linked = company.link(&ann, &at_work).ok().await;
    assert_eq!(linked["oidc_account"]["subject"], "id-of-ann.at.work");
    assert_eq!(company.browser(&at_work).await.path, ann.path);
    let renamed = with_address_of("bob", at_work);
    assert_forbidden(company.link(&bob, &renamed), "another person").await;

    // Bob has only a password, which this server does not accept.
    let remove = |browser: &Browser| {
        strict
            .world
            .request(Method::DELETE, &browser.path)
            .bearer_auth(&strict.key)
            .fetch()
    };
    remove(&ann).refused(409, "last-owner").await;
    company.link(&bob, &account("bob", &[])).ok().await;
    remove(&ann).ok().await;
    remove(&bob).refused(409, "last-owner").await;
}

async fn a_new_password_or_a_reset_unlinks_a_thiefs_account(company: Company) {
    let shop = &company.shop;
    let thief = with_address_of("ed", account("thief", &[]));
    let ed = shop.join("ed", "editor").await;
    company.link(&ed, &thief).ok().await;
    let change = json!({"email": "ed@shop.example", "password": PASSWORD, "new_password": "walnut comet harbor"});
    let ed = Browser::new(
        shop.anonymous(Method::POST, "/v1/session")
            .json(&change)
            .fetch()
            .await,
    )
    .await;
    assert_forbidden(company.sign_in(&thief), "no access").await;

    shop.pass_hours(1).await;
    company
        .link(&ed, &thief)
        .refused(403, "reauthentication-required")
        .await;
    let ed = Browser::new(shop.sign_in("ed", "walnut comet harbor").fetch().await).await;
    company.link(&ed, &thief).ok().await;
    let stolen = company.browser(&thief).await;
    company
        .as_admin(Method::POST, &format!("{}/password-link", ed.path))
        .fetch()
        .created()
        .await;
    assert!(!shop.is_signed_in(&stolen).await);
    assert_forbidden(company.sign_in(&thief), "no access").await;
}

async fn only_a_recent_authentication_at_the_provider_grants_access(company: Company) {
    let shop = &company.shop;
    let since = |time: Value| merged(account("max", &["admins"]), &json!({"auth_time": time}));
    let invite = |browser: &Browser, name| {
        shop.in_browser(browser, Method::POST, "/v1/people")
            .json(&person(name, "viewer"))
            .fetch()
    };
    let remembered = company.browser(&since(json!(now() - 3_600))).await;
    invite(&remembered, "vic")
        .refused(403, "reauthentication-required")
        .await;
    invite(&company.browser(&since(json!(now()))).await, "vic")
        .created()
        .await;
    for time in [json!(now() - 13 * 3_600), Value::Null] {
        assert_forbidden(company.sign_in(&since(time)), "recent authentication").await;
    }

    let lenient = server(
        &shop.world,
        &company.provider,
        true,
        "require_auth_time = false",
    )
    .await;
    let (flow, body) = company.authenticate(&since(Value::Null)).await;
    invite(
        &Browser::new(flow.finish(&lenient, &body).await).await,
        "val",
    )
    .created()
    .await;
}

async fn without_passwords_only_the_command_line_bridges_an_outage(company: Company) {
    let shop = &company.without_passwords;
    let ann = company.shop.join("ann", "owner").await;
    company.link(&ann, &account("ann", &[])).ok().await;
    assert_forbidden(shop.sign_in("ann", PASSWORD).fetch(), "turned off").await;
    let invitation = shop.invite(&shop.key, "bob", "owner").created().await;
    assert_forbidden(shop.use_link(&invitation, PASSWORD), "turned off").await;
    let open = |link: &Value| {
        shop.anonymous(Method::POST, "/v1/session/link")
            .json(&json!({"token": link["token"]}))
            .fetch()
    };
    open(&invitation).refused(404, "not-found").await;

    let member = company.browser(&account("max", &["admins"])).await;
    company
        .provider
        .change(|responses| responses.is_down = true);
    // More attempts than a network may get wrong.
    for _ in 0..12 {
        company
            .sign_in(&account("ann", &[]))
            .refused(503, "unavailable")
            .await;
    }
    assert!(shop.is_signed_in(&member).await);
    let link = company.sign_in_link(&ann).await;
    let bridged = Browser::new(open(&link).await).await;
    open(&link).refused(404, "not-found").await;
    assert!(shop.is_signed_in(&ann).await);
    let unused = company.sign_in_link(&member).await;
    shop.pass_hours(1).await;
    open(&unused).refused(404, "not-found").await;
    assert!(shop.is_signed_in(&bridged).await);
    assert!(!shop.is_signed_in(&member).await);

    company
        .provider
        .change(|responses| responses.is_down = false);
    assert_eq!(company.browser(&account("ann", &[])).await.path, ann.path);
}
