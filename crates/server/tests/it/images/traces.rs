//! The trace of an image.

use prost::Message;
use stanchion_testkit::{Fetch as _, eventually};

use super::client::{ImagesClient, image_id};
use crate::observed::{PARENT, TRACE};
use crate::process::DEADLINE;
use crate::server::photo;
use crate::spans::{bodies, collector};

/// A request with spans. Only the needed fields of OTLP are declared.
#[derive(Message)]
struct Export {
    #[prost(message, repeated, tag = "1")]
    resources: Vec<OfResource>,
}

#[derive(Message)]
struct OfResource {
    #[prost(message, repeated, tag = "2")]
    scopes: Vec<OfScope>,
}

#[derive(Message)]
struct OfScope {
    #[prost(message, repeated, tag = "2")]
    spans: Vec<Span>,
}

#[derive(Message)]
struct Span {
    #[prost(bytes = "vec", tag = "1")]
    trace: Vec<u8>,
    #[prost(string, tag = "5")]
    name: String,
}

#[tokio::test]
async fn the_trace_of_an_upload_contains_the_rendering_of_all_encodings() {
    let (url, received) = collector().await;
    let client = ImagesClient::with_setting("STANCHION_TELEMETRY__OTLP_EXPORT", &url).await;
    let product = client.product("A-1").await;
    let path = format!("/v1/products/{product}/images");
    let request = client.request(reqwest::Method::POST, &path);
    let request = request
        .header("content-type", "image/jpeg")
        .header("traceparent", format!("00-{TRACE}-{PARENT}-01"))
        .body(photo(7));
    let taken: serde_json::Value = request.read_json().await;
    client.rendered(image_id(&taken), 6).await;
    client.server.stop().await;
    let trace = u128::from_str_radix(TRACE, 16).expect("hex").to_be_bytes();
    let names = || -> Vec<String> {
        let exports = bodies(&received).into_iter();
        let exports = exports.filter_map(|body| Export::decode(&*body).ok());
        let spans = exports
            .flat_map(|export| export.resources)
            .flat_map(|resource| resource.scopes)
            .flat_map(|scope| scope.spans);
        let ours = spans.filter(|span| span.trace == trace);
        ours.map(|span| span.name).collect()
    };
    let has_both = async || {
        names()
            .iter()
            .filter(|name| *name == "image.render")
            .count()
            == 2
    };
    eventually("the spans of both jobs have arrived", DEADLINE, has_both).await;
    let names = names();
    for wanted in [
        "POST /v1/products/{product}/images",
        "fetch",
        "render",
        "put",
    ] {
        assert!(
            names.iter().any(|name| name == wanted),
            "{wanted}: {names:?}"
        );
    }
}
