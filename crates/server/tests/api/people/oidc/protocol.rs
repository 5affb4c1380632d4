//! The tokens and responses of a provider, including forged and unusual ones.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_kernel::Clock;
use stanchion_testkit::{
    Certificate, DatabaseKind, Fetch as _, Fixture as _, Pending as _, TempDir, assert_contains,
    assert_lacks, id_of,
};
use stanchion_web::Secret;
use stanchion_web::auth::oidc;

use super::provider::{Provider, parameters};
use super::{Company, Flow, account, assert_forbidden, server};
use crate::people::shop::{Browser, PASSWORD};
use crate::tokens::{Signer, base64_url, now};
use crate::world::{World, merged};

#[tokio::test]
async fn a_forged_token_or_that_of_another_client_is_refused() {
    let company = Company::on(DatabaseKind::Sqlite).await;
    let max = account("max", &["admins"]);
    let flow = Flow::begin(&company.shop).await;
    let claims = company.claims(&flow, &max);
    let signed = |changes: Value| {
        company
            .provider
            .signer
            .sign(&merged(claims.clone(), &changes))
    };
    let unsigned = [json!({"alg": "none"}), claims.clone()]
        .map(|part| base64_url(part.to_string().as_bytes()));
    for (token, why) in [
        (Signer::ec("provider").sign(&claims), "signature is wrong"),
        (Signer::ec("other").sign(&claims), "does not publish"),
        (format!("{}.", unsigned.join(".")), "RS256"),
        (signed(json!({"iss": "https://evil.example"})), "`iss`"),
        (signed(json!({"aud": "wiki"})), "`aud`"),
        (signed(json!({"aud": ["stanchion", "wiki"]})), "`azp`"),
        (
            signed(json!({"aud": ["stanchion", "wiki"], "azp": "wiki"})),
            "`azp`",
        ),
        (signed(json!({"aud": "wiki", "azp": "stanchion"})), "`aud`"),
        (signed(json!({"azp": "wiki"})), "`azp`"),
        (signed(json!({"exp": now() - 60})), "has expired"),
        (signed(json!({"nbf": now() + 3_600})), "not valid yet"),
        (
            signed(json!({"nonce": "of an earlier sign-in"})),
            "another sign-in",
        ),
        (signed(json!({"nonce": null})), "is missing"),
    ] {
        let body = company.grant(&flow, token);
        assert_forbidden(flow.finish(&company.shop, &body), why).await;
    }
    let body = company.grant(&flow, signed(json!({})));
    flow.finish(&company.shop, &body).created().await;
    assert_forbidden(flow.finish(&company.shop, &body), "already used").await;
}

#[tokio::test]
async fn invented_codes_are_limited_and_do_not_lock_out_a_known_browser() {
    let company = Company::on(DatabaseKind::Sqlite).await;
    let shop = &company.shop;
    let max = account("max", &["editors"]);
    let known = company.browser(&max).await;
    let (mut flow, body) = company.authenticate(&max).await;
    let invented = merged(body.clone(), &json!({"code": "invented"}));
    for _ in 0..10 {
        assert_forbidden(flow.finish(shop, &invented), "start again").await;
    }
    flow.finish(shop, &body)
        .refused(429, "quota-exceeded")
        .await;
    flow.cookie = format!("{}; {}", flow.cookie, known.cookies);
    flow.finish(shop, &body).created().await;
}

#[tokio::test]
async fn a_response_works_only_in_the_browser_that_has_asked_for_it() {
    let company = Company::on(DatabaseKind::Sqlite).await;
    let shop = &company.shop;
    let (attacker, response) = company.authenticate(&account("max", &["editors"])).await;
    let victim = Flow::begin(shop).await;
    let with_state = merged(response.clone(), &json!({"state": victim.query["state"]}));
    for body in [&response, &with_state] {
        assert_forbidden(victim.finish(shop, body), "start again").await;
    }
    let finish = || {
        shop.anonymous(Method::POST, "/v1/oidc/session")
            .json(&response)
    };
    assert_forbidden(finish().fetch(), "start again").await;
    for request in [
        finish().header("cookie", &attacker.cookie),
        Flow::request(shop),
    ] {
        assert_forbidden(
            request.header("sec-fetch-site", "same-site").fetch(),
            "own pages",
        )
        .await;
    }
    attacker.finish(shop, &response).created().await;

    let misled = Flow::request(shop)
        .header("host", "evil.example")
        .header("x-forwarded-host", "evil.example");
    let started = misled.fetch().ok().await;
    assert_eq!(
        parameters(started["url"].as_str().unwrap())["redirect_uri"],
        "https://admin.shop.example/"
    );
}

#[tokio::test]
async fn missing_claims_come_only_from_the_same_accounts_userinfo() {
    let company = Company::on(DatabaseKind::Sqlite).await;
    let bare = json!({"sub": "id-of-max"});
    company
        .provider
        .change(|responses| responses.userinfo = account("ann", &["admins"]));
    assert_forbidden(company.sign_in(&bare), "ID token is invalid").await;
    company
        .provider
        .change(|responses| responses.userinfo = account("max", &["editors"]));
    let unverified =
        json!({"sub": "id-of-max", "email": "ann@shop.example", "groups": ["editors"]});
    let session = company.sign_in(&unverified).created().await;
    assert_eq!(session["person"]["email"], "max@shop.example");

    // A broken endpoint says nothing about the person's groups.
    let member = company.browser(&bare).await;
    assert_eq!(
        member.path,
        format!("/v1/people/{}", id_of(&session["person"]))
    );
    company
        .provider
        .change(|responses| responses.userinfo = Value::Null);
    company.sign_in(&bare).refused(503, "unavailable").await;
    assert!(company.shop.is_signed_in(&member).await);
}

#[tokio::test]
async fn the_tokens_of_entra_and_zitadel_are_accepted() {
    let company = Company::on(DatabaseKind::Sqlite).await;
    let at_entra = |verified: &str| {
        merged(
            account("max", &["editors"]),
            &json!({"email_verified": null, "xms_edov": verified}),
        )
    };
    assert_forbidden(company.sign_in(&at_entra("0")), "not verified").await;
    company.sign_in(&at_entra("1")).created().await;
    let at_zitadel = json!({"aud": ["project", "stanchion"], "azp": "stanchion"});
    company
        .sign_in(&merged(account("zoe", &["editors"]), &at_zitadel))
        .created()
        .await;
}

#[tokio::test]
async fn unknown_groups_refuse_only_those_whose_access_depends_on_them() {
    let company = Company::on(DatabaseKind::Sqlite).await;
    let shop = &company.shop;
    let member = company.browser(&account("max", &["admins"])).await;
    for (name, claims, status, problem, why) in [
        (
            "ann",
            json!({"groups": [{"name": "admins"}]}),
            403,
            "forbidden",
            "not a list of names",
        ),
        (
            "cat",
            json!({"groups": null, "_claim_names": {"groups": "src1"}}),
            403,
            "forbidden",
            "groups overage",
        ),
        // The UserInfo endpoint responds with `null`.
        (
            "bob",
            json!({"groups": null}),
            503,
            "unavailable",
            "UserInfo",
        ),
    ] {
        let with_claims = |name| merged(account(name, &[]), &claims);
        let link = shop.invite(&shop.key, name, "viewer").created().await;
        company.accept(&link, &with_claims(name)).created().await;
        let session = company.sign_in(&with_claims(name)).created().await;
        assert_eq!(session["person"]["role"], "viewer");
        for other in ["max", "stranger"] {
            let refusal = company
                .sign_in(&with_claims(other))
                .refused(status, problem)
                .await;
            assert_contains(refusal["detail"].as_str().unwrap(), why);
        }
    }
    assert!(shop.is_signed_in(&member).await);
    let log = shop.get("/v1/audit-log?action=session.ended").await;
    assert_eq!(log["items"], json!([]));
}

#[tokio::test]
async fn too_many_groups_do_not_count_as_leaving_one() {
    let company = Company::on(DatabaseKind::Sqlite).await;
    let member = company.browser(&account("max", &["admins"])).await;
    // Entra's UserInfo endpoint works, but never has groups.
    company
        .provider
        .change(|responses| responses.userinfo = json!({"sub": "id-of-max"}));
    let overage = json!({"groups": null, "_claim_names": {"groups": "src1"}});
    assert_forbidden(
        company.sign_in(&merged(account("max", &[]), &overage)),
        "groups overage",
    )
    .await;
    assert!(company.shop.is_signed_in(&member).await);
}

#[tokio::test]
async fn an_untrusted_certificate_is_named_to_the_operator_but_not_to_strangers() {
    let directory = TempDir::new().unwrap();
    let certificate = Certificate::for_loopback();
    let [chain, key] = ["chain.pem", "key.pem"].map(|name| directory.path().join(name));
    std::fs::write(&chain, &certificate.certificate).unwrap();
    std::fs::write(&key, &certificate.key).unwrap();
    let untrusted = World::with_http(|http| {
        http.tls_certificate = Some(chain);
        http.tls_key = Some(key);
    })
    .await;
    let mut provider = Provider::start().await;
    provider.issuer = format!("https://{}", untrusted.address);
    let shop = server(&untrusted, &provider, true, "").await;
    let problem = Flow::request(&shop)
        .fetch()
        .refused(503, "unavailable")
        .await;
    assert_lacks(&problem.to_string(), "certificate");

    let config = json!({"issuer": provider.issuer, "client_id": "stanchion", "client_secret": "a secret of more than thirty-two characters",
        "redirect_uri": "https://admin.shop.example/"});
    let client = oidc::Provider::new(&serde_json::from_value(config).unwrap(), Clock::system());
    let client = client.unwrap().unwrap();
    let logged = client
        .authorization_url(&Secret([0; 32]), false)
        .await
        .unwrap_err();
    assert_contains(&logged.to_string(), "invalid peer certificate");
}

#[tokio::test]
async fn an_unknown_address_refuses_only_a_new_link() {
    let company = Company::on(DatabaseKind::Sqlite).await;
    let shop = &company.shop;
    let link = shop.invite(&shop.key, "ann", "owner").created().await;
    // The UserInfo endpoint responds with `null`.
    let unknown = merged(account("ann", &[]), &json!({"email_verified": null}));
    company
        .accept(&link, &unknown)
        .refused(503, "unavailable")
        .await;
    company.accept(&link, &account("ann", &[])).created().await;
    company.sign_in(&unknown).created().await;
}

#[tokio::test]
async fn an_unsafe_discovery_document_is_refused_until_it_is_repaired() {
    let company = Company::on(DatabaseKind::Sqlite).await;
    for (field, value) in [
        ("issuer", "https://evil.example"),
        ("authorization_endpoint", "javascript:alert(1)"),
        ("token_endpoint", "http://evil.example/token"),
        ("jwks_uri", "/etc/passwd"),
    ] {
        let mut other = json!(value);
        let mut swap = || {
            company
                .provider
                .change(|responses| std::mem::swap(&mut responses.metadata[field], &mut other));
        };
        swap();
        Flow::request(&company.shop)
            .fetch()
            .refused(503, "unavailable")
            .await;
        swap();
    }
    company
        .sign_in(&account("max", &["editors"]))
        .created()
        .await;
}

#[tokio::test]
async fn the_demos_key_cannot_link_an_account() {
    let company = Company::on(DatabaseKind::Sqlite).await;
    let shop = &company.shop;
    let link = shop
        .invite(&shop.temporary_key().await, "max", "owner")
        .created()
        .await;
    let (flow, body) = company.authenticate(&account("max", &[])).await;
    let body = merged(body, &json!({"token": link["token"]}));
    assert_forbidden(flow.finish(shop, &body), "demo").await;
    let max = Browser::new(shop.use_link(&link, PASSWORD).await).await;
    assert_forbidden(company.link(&max, &account("max", &[])), "demo").await;
}
