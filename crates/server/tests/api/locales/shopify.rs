//! Shopify's translations file, and the handbook's recipe for it.

use std::time::Duration;

use reqwest::Method;
use serde_json::json;
use stanchion_testkit::{Fetch as _, Process};

use super::put_locale;
use crate::shop::Shop;

const GUIDE: &str = include_str!("../../../../../docs/moving.md");
const FILE: &str =
    "\u{FEFF}Type,Identification,Field,Locale,Market,Status,Default content,Translated content
COLLECTION,'11,title,sv,,,Rings,Ringar
COLLECTION,'11,handle,sv,,,ring,
PRODUCT,'11,title,sv,,,Ring,Ring av björk
PRODUCT,'11,title,sv,Finland,,Ring,Ring för Finland
PRODUCT,'11,body_html,sv,,,<p>Light</p>,\"<p>Lätt,\n\"\"tunn\"\"</p>\"
PRODUCT,'11,handle,sv,,,ring,bjorkring
PRODUCT,'11,product_type,sv,,,Rings,Ringar
PRODUCT,'11,meta_title,sv,,,Buy a ring,
PRODUCT,'11,meta_title,de,,,Buy a ring,Ring kaufen
PRODUCT,'11,meta_description,de,,,Of birch,Aus Birke
PRODUCT,'11,handle,de,,,ring,
PRODUCT,'12,title,sv,,,Ring,Ring av ek
PRODUCT,'12,handle,sv,,,oak-ring,
PRODUCT,'13,title,sv,,,Not imported,
PRODUCT,'13,handle,sv,,,not-imported,
";

#[tokio::test]
async fn both_uploads_point_to_the_recipe() {
    let shop = Shop::start().await;
    for path in ["/v1/catalog/import", "/v1/translations"] {
        let request = shop.request(Method::POST, path);
        let request = request.header("content-type", "text/csv").body(FILE);
        let response = request.fetch().await;
        assert!(response.status().is_client_error(), "{path}");
        let problem = response.text().await.unwrap();
        assert!(problem.contains("moving.md#translations"), "{problem}");
    }
    assert!(GUIDE.contains("## Translations\n"));
}

#[tokio::test]
#[ignore = "needs Python"]
async fn the_recipe_translates_each_product_by_its_handle() {
    let shop = Shop::start().await;
    for slug in ["ring", "oak-ring"] {
        shop.create(slug, json!({"name": "Ring"})).await;
    }
    for tag in ["sv", "de"] {
        put_locale(&shop, tag, json!({})).await;
    }
    let (_, recipe) = GUIDE.split_once("```python\n").unwrap();
    let (recipe, _) = recipe.split_once("```").unwrap();
    // Other rows can be larger than the default limit of Python's CSV reader.
    let file = format!("{FILE}PAGE,'14,body_html,sv,,,{},\n", "x".repeat(200_000));
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("translations.csv");
    std::fs::write(&path, file).unwrap();
    let python = Process::new("python3").args(["-c", recipe]).arg(path);
    let python = python.start();
    let status = python.wait(Duration::from_mins(2)).await;
    assert!(status.success(), "{}", python.stderr());

    shop.import(&python.stdout()).await;
    let ring = shop.get("/v1/products/ring?details=true").await;
    let texts = &ring["translations"];
    assert_eq!(texts["sv"]["name"], "Ring av björk");
    assert_eq!(texts["sv"]["description_html"], "<p>Lätt,\n\"tunn\"</p>");
    assert_eq!(texts["sv"]["seo_title"], json!(null));
    assert_eq!(texts["de"]["seo_title"], "Ring kaufen");
    assert_eq!(texts["de"]["seo_description"], "Aus Birke");
    let other = shop.get("/v1/products/oak-ring?locale=sv").await;
    assert_eq!(other["name"], "Ring av ek");
}
