//! A server with people, and their browsers.

use std::time::Duration;

use reqwest::{Method, RequestBuilder, Response};
use serde_json::{Value, json};
use stanchion_store::query::Query;
use stanchion_testkit::{Fetch as _, Pending as _, id_of};
use stanchion_web::auth::{ApiKey, NameSet, Scope};
use stanchion_web::keys::NewKey;

use crate::shop::Shop;

pub(super) const PASSWORD: &str = "tulip gravel ferry";

/// What a browser keeps after signing in.
pub(super) struct Browser {
    pub(super) authorization: String,
    pub(super) cookies: String,
    /// URL of the person.
    pub(super) path: String,
}

impl Browser {
    pub(super) async fn new(response: Response) -> Self {
        assert_eq!(response.status(), 201);
        let fields = response.headers().get_all("set-cookie").iter();
        let cookies: Vec<&str> = fields
            .map(|field| field.to_str().unwrap().split(';').next().unwrap())
            .collect();
        let cookies = cookies.join("; ");
        let session: Value = response.json().await.unwrap();
        Self {
            authorization: format!("Session {}", id_of(&session)),
            cookies,
            path: format!("/v1/people/{}", id_of(&session["person"])),
        }
    }
}

pub(super) fn person(name: &str, role: &str) -> Value {
    json!({"name": name, "email": format!("{name}@shop.example"), "role": role})
}

impl Shop {
    /// Creates an API key like the demo's.
    pub(super) async fn temporary_key(&self) -> String {
        let new = NewKey {
            name: "demo".to_owned(),
            scopes: Scope::ALL.map(|scope| scope.to_string()).to_vec(),
            queues: NameSet::default(),
            limits: NameSet::default(),
            expires_in: None,
            created_by: None,
        };
        let created = self.world.keys.create_temporary(new).await.unwrap();
        let key = ApiKey {
            id: created.record.id,
            secret: created.secret,
        };
        key.to_string()
    }

    pub(super) async fn invite(&self, key: &str, name: &str, role: &str) -> Response {
        self.post_as(key, "/v1/people")
            .json(&person(name, role))
            .fetch()
            .await
    }

    pub(super) async fn use_link(&self, link: &Value, password: &str) -> Response {
        let body = json!({"token": link["token"], "new_password": password});
        self.anonymous(Method::POST, "/v1/password")
            .json(&body)
            .fetch()
            .await
    }

    /// Invites a person, who accepts with [`PASSWORD`].
    pub(super) async fn join(&self, name: &str, role: &str) -> Browser {
        let link = self.invite(&self.key, name, role).created().await;
        Browser::new(self.use_link(&link, PASSWORD).await).await
    }

    pub(super) fn sign_in(&self, name: &str, password: &str) -> RequestBuilder {
        let body = json!({"email": format!("{name}@shop.example"), "password": password});
        self.anonymous(Method::POST, "/v1/session").json(&body)
    }

    pub(super) fn in_browser(
        &self,
        browser: &Browser,
        method: Method,
        path: &str,
    ) -> RequestBuilder {
        self.anonymous(method, path)
            .header("authorization", &browser.authorization)
            .header("cookie", &browser.cookies)
    }

    pub(super) async fn is_signed_in(&self, browser: &Browser) -> bool {
        match self
            .in_browser(browser, Method::GET, "/v1/locations")
            .status()
            .await
            .as_u16()
        {
            200 => true,
            401 => false,
            status => panic!("unexpected status {status}"),
        }
    }

    /// Makes all sessions and links older.
    pub(super) async fn pass_hours(&self, hours: u64) {
        for sql in [
            "UPDATE stanchion_web.sessions
                SET created_at = created_at - $1, authenticated_at = authenticated_at - $1, expires_at = expires_at - $1",
            "UPDATE stanchion_web.password_links SET expires_at = expires_at - $1",
        ] {
            let update = Query::new("pass_hours", sql).bind_duration(Duration::from_hours(hours));
            update.execute(&self.world.store).await.unwrap();
        }
    }
}
