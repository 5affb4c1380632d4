//! The translators' rows, as JSON and as CSV.

use std::io::Cursor;

use futures_util::future::join_all;
use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use stanchion_importer::shop_file::{read_plain_rows, write_plain_row};
use stanchion_testkit::{DatabaseKind, Fetch as _, Fixture as _, Pending as _, on_both_databases};

use crate::shop::Shop;
use crate::world::{BULK_TIMEOUT, each, merged};

on_both_databases! {
    pages_of_any_size_list_each_text_once
    a_translators_file_is_one_action_and_can_be_repeated
    a_late_row_neither_overwrites_a_colleague_nor_confirms_a_newer_original
    a_bad_row_does_not_hold_up_the_others
    a_row_is_html_if_either_description_is
    a_product_file_cannot_choose_a_locale
    texts_are_searched_and_counted
}

const PATH: &str = "/v1/translations";
const COLUMNS: [&str; 8] = [
    "type",
    "id",
    "field",
    "locale",
    "original",
    "current",
    "translation",
    "version",
];

/// Adds French, and a product with two categories and three texts, which needs four labels.
async fn fill(shop: &Shop) {
    shop.send(Method::PUT, "/v1/locales/fr", json!({}))
        .created()
        .await;
    let fields = json!({
        "name": "Lamp", "description": "", "description_html": "<p>A \"warm\",\nsoft light</p>", "seo_title": "=Lamp",
        "categories": ["lamps", "2024"], "attributes": {"color": ["moss", "Moss", "red: dark"], "watts": 40},
        "private_attributes": {"supplier": "Nord"},
    });
    shop.create("a", fields).await;
}

async fn rows(shop: &Shop, query: &str) -> Value {
    let mut items = Vec::new();
    let mut cursor = String::new();
    loop {
        let page = shop.get(&format!("{PATH}?locale=fr{query}{cursor}")).await;
        items.extend_from_slice(page["items"].as_array().unwrap());
        match page["next_cursor"].as_str() {
            Some(next) => cursor = format!("&cursor={next}"),
            None => return Value::Array(items),
        }
    }
}

fn translated(row: &Value, text: &str) -> Value {
    merged(row.clone(), &json!({"translation": text}))
}

async fn save(shop: &Shop, row: &Value, text: &str) -> Value {
    shop.send(
        Method::POST,
        PATH,
        json!({"items": [translated(row, text)]}),
    )
    .ok()
    .await
}

async fn download(shop: &Shop) -> String {
    shop.request(Method::GET, &format!("{PATH}?locale=fr&format=csv"))
        .read_text()
        .await
}

/// Fills each translation with the original and an `é`, with the line breaks of Windows.
fn fill_in(file: &str) -> String {
    let mut filled = write_plain_row(&COLUMNS);
    read_plain_rows(Cursor::new(file), COLUMNS, |_, mut cells| {
        cells[6] = format!("{}é", cells[4].replace('\n', "\r\n"));
        filled.extend(write_plain_row(&cells.each_ref().map(String::as_str)));
        Ok(())
    })
    .unwrap();
    String::from_utf8(filled).unwrap()
}

fn upload(shop: &Shop, file: impl AsRef<[u8]>) -> RequestBuilder {
    shop.request(Method::POST, PATH)
        .header("content-type", "text/csv")
        .body(file.as_ref().to_vec())
}

fn counts(report: &Value) -> [u64; 3] {
    ["saved", "unchanged", "rejected"].map(|name| report[name].as_u64().unwrap())
}

async fn pages_of_any_size_list_each_text_once(shop: Shop) {
    fill(&shop).await;
    shop.create(
        "old",
        json!({"status": "archived", "attributes": {"era": "past"}}),
    )
    .await;
    let all = rows(&shop, "").await;
    assert_eq!(
        each(&all, "/field"),
        json!([
            "name",
            "name",
            "name",
            "description_html",
            "seo_title",
            "label",
            "label",
            "label",
            "label"
        ])
    );
    for limit in [1, 2, 4] {
        assert_eq!(rows(&shop, &format!("&limit={limit}")).await, all);
    }

    // These values differ only after the part that a cursor contains.
    let [first, second] = ["a", "b"].map(|end| "x".repeat(900) + end);
    shop.create(
        "new",
        json!({"status": "draft", "attributes": {"zone": [first, second]}}),
    )
    .await;
    let ids = each(&rows(&shop, "&type=label&limit=1").await, "/id");
    let ids = ids.as_array().unwrap();
    assert_eq!(
        json!(ids[..5]),
        json!(["color", "color:moss", "color:red: dark", "watts", "zone"])
    );
    assert_eq!(ids.len(), 7);

    for query in [
        "locale=it",
        "locale=it&format=csv",
        "locale=fr_CH",
        "locale=fr&state=new",
        "locale=fr&format=csv&limit=1",
    ] {
        shop.request(Method::GET, &format!("{PATH}?{query}"))
            .fetch()
            .refused(400, "bad-request")
            .await;
    }
}

async fn a_translators_file_is_one_action_and_can_be_repeated(shop: Shop) {
    fill(&shop).await;
    let before = rows(&shop, "").await;
    let file = download(&shop).await;
    assert!(
        file.starts_with("\u{FEFF}type,id,") && file.contains(",'=Lamp,"),
        "{file}"
    );
    assert_eq!(counts(&upload(&shop, &file).fetch().ok().await), [0, 0, 0]);

    let file = fill_in(&file);
    let report = upload(&shop, &file).fetch().ok().await;
    assert_eq!(counts(&report), [9, 0, 0], "{report}");
    let after = rows(&shop, "&state=current").await;
    assert_eq!(each(&after, "/original"), each(&before, "/original"));
    for row in after.as_array().unwrap() {
        assert_eq!(
            row["current"],
            format!("{}é", row["original"].as_str().unwrap())
        );
    }
    let action = shop.last_action().await;
    assert_eq!(action["id"], report["action_id"]);
    assert_eq!(action["change_count"], 3);

    let repeated = upload(&shop, &file).fetch().ok().await;
    assert_eq!(counts(&repeated), [0, 9, 0]);
    assert_eq!(shop.last_action().await, action);

    let undo = shop.undo(&action).await;
    assert_eq!(undo["skips"], json!([]));
    assert_eq!(
        rows(&shop, "&state=missing").await,
        json!(before.as_array().unwrap()[..5])
    );
    shop.undo(&undo).await;
    assert_eq!(rows(&shop, "").await, after);
}

async fn a_late_row_neither_overwrites_a_colleague_nor_confirms_a_newer_original(shop: Shop) {
    fill(&shop).await;
    for (kind, path) in [
        ("product", "/v1/products/a"),
        ("category", "/v1/categories/2024"),
    ] {
        let query = format!("&type={kind}");
        let early = rows(&shop, &query).await[0].clone();
        shop.patch(path, json!({"name": "Torch"})).await;
        let report = save(&shop, &early, "Lampe").await;
        assert_eq!(counts(&report), [1, 0, 0]);
        assert_eq!(
            save(&shop, &early, "Lumière").await["rejections"][0]["reason"],
            "changed"
        );
        let again = merged(early, &json!({"version": report["versions"][0]}));
        assert_eq!(counts(&save(&shop, &again, "Torche").await), [1, 0, 0]);

        let outdated = rows(&shop, "&state=outdated").await;
        assert_eq!(each(&outdated, "/current"), json!(["Torche"]));
        assert_eq!(
            counts(&save(&shop, &outdated[0], "Torche").await),
            [1, 0, 0]
        );
        assert_eq!(counts(&save(&shop, &again, "Torche").await), [0, 1, 0]);
        assert_eq!(rows(&shop, &query).await[0]["state"], "current");
    }
    let labels = rows(&shop, "&type=label").await;
    assert_eq!(counts(&save(&shop, &labels[1], "mousse").await), [1, 0, 0]);
    assert_eq!(
        save(&shop, &labels[1], "vert").await["rejections"][0]["reason"],
        "changed"
    );
}

async fn a_bad_row_does_not_hold_up_the_others(shop: Shop) {
    fill(&shop).await;
    let all = rows(&shop, "").await;
    let altered = |at: usize, change: Value| merged(translated(&all[at], "Lampe"), &change);
    let items = json!([
        altered(0, json!({"id": "gone"})),
        altered(2, json!({"id": "00000000-0000-7000-8000-000000000000"})),
        altered(2, json!({"locale": "it"})),
        altered(2, json!({"field": "slug"})),
        altered(2, json!({"version": "1.2E+15"})),
        translated(&all[2], "Two\nlines"),
        translated(&all[2], "#N/A"),
        translated(&all[3], "<script>alert(1)</script>"),
        translated(&all[5], &"x".repeat(1001)),
        translated(&all[1], "Lampes"),
        translated(&all[3], "<p onclick=\"alert(1)\">Douce</p>"),
        translated(&all[6], "mousse"),
        translated(&all[4], " "),
    ]);
    for expected in [[3, 0, 9], [0, 3, 9]] {
        let report = shop
            .send(Method::POST, PATH, json!({"items": items}))
            .ok()
            .await;
        assert_eq!(counts(&report), expected, "{report}");
        for (at, rejection) in report["rejections"].as_array().unwrap().iter().enumerate() {
            assert_eq!(rejection["row"], at);
            assert_eq!(
                rejection["reason"],
                if at < 3 { "not_found" } else { "invalid" }
            );
        }
    }
    assert_eq!(
        each(&rows(&shop, "&state=current").await, "/current"),
        json!(["Lampes", "<p>Douce</p>", "mousse"])
    );
}

#[tokio::test]
async fn a_damaged_translators_file_changes_nothing() {
    let shop = Shop::start().await;
    fill(&shop).await;
    let before = rows(&shop, "").await;
    let file = fill_in(&download(&shop).await);
    let latin1: Vec<u8> = file
        .chars()
        .map(|letter| u8::try_from(letter).unwrap())
        .collect();
    for (damaged, explanation) in [
        (
            file.replace("wattsé", "\"wattsé").into_bytes(),
            "row 10: a quote is not closed",
        ),
        (
            file.replace("coloré", "\"coloré")
                .replace("wattsé", "wattsé\"")
                .into_bytes(),
            "row 7: a stray quote",
        ),
        (
            file.replace("wattsé", "watts, é").into_bytes(),
            "row 10: its cells",
        ),
        (
            file.split_once("tsé").unwrap().0.as_bytes().to_vec(),
            "row 10: its cells",
        ),
        (
            file.replace(",current,", ",translation,").into_bytes(),
            "one column `translation`",
        ),
        (
            file.replace("wattsé", &"w".repeat(1 << 21)).into_bytes(),
            "row 10: a cell has more than 1 MiB",
        ),
        (latin1, "CSV UTF-8"),
        (b"PK\x03\x04".to_vec(), "save it as CSV"),
        (Vec::new(), "not CSV"),
    ] {
        let problem = upload(&shop, damaged)
            .fetch()
            .refused(422, "validation")
            .await;
        assert!(
            problem["detail"].as_str().unwrap().contains(explanation),
            "{problem}"
        );
    }
    let import = shop.request(Method::POST, "/v1/catalog/import?map=translation%3Dname");
    let problem = import
        .body(file.clone())
        .fetch()
        .refused(415, "unsupported-media-type")
        .await;
    assert!(
        problem["detail"].as_str().unwrap().contains(PATH),
        "{problem}"
    );
    assert_eq!(rows(&shop, "").await, before);

    let from_excel = format!("\u{FEFF}sep=;\r\n{};;;\r\n", file.replace(',', ";"));
    let utf16: Vec<u8> = from_excel
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect();
    assert_eq!(counts(&upload(&shop, utf16).fetch().ok().await), [9, 0, 0]);
}

#[tokio::test]
async fn translators_can_save_different_labels_at_the_same_time() {
    let shop = Shop::start().await;
    fill(&shop).await;
    let tones: Vec<String> = (0..40).map(|n| format!("Tone {n}")).collect();
    shop.create("b", json!({"attributes": {"color": tones}}))
        .await;
    let labels = rows(&shop, "&type=label").await;
    let translators = labels.as_array().unwrap().chunks(8).map(async |share| {
        for row in share {
            assert_eq!(counts(&save(&shop, row, "Ton").await), [1, 0, 0]);
        }
    });
    join_all(translators).await;
    assert_eq!(rows(&shop, "&type=label&state=missing").await, json!([]));
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_locked_product_is_reported_as_busy() {
    let shop = Shop::on(DatabaseKind::Postgres).await;
    fill(&shop).await;
    let id = shop.create("b", json!({})).await;
    let file = fill_in(&download(&shop).await);
    let parts = shop.world.products.shop();
    let mut tx = parts.begin().await.unwrap();
    parts
        .catalog()
        .lock_product(&mut tx, id.as_str().unwrap().parse().unwrap())
        .await
        .unwrap();
    let report = upload(&shop, &file).fetch().ok().await;
    assert_eq!(
        each(&report["rejections"], "/reason"),
        json!(["busy", "busy"])
    );
    tx.rollback().await.unwrap();
    assert_eq!(counts(&upload(&shop, &file).fetch().ok().await), [2, 9, 0]);
}

/// Imports products with 210 categories, and with a color for each hundred.
async fn import_lamps(shop: &Shop, count: usize, description: &str) {
    let lines: Vec<String> = (0..count)
        .map(|n| {
            format!(
                "s{n},Lamp {n},1,c{},Tone {},{description}",
                n % 210,
                n / 100
            )
        })
        .collect();
    let header = "sku,name,regular_price,categories,attribute:color,description";
    shop.import(&format!("{header}\n{}\n", lines.join("\n")))
        .await;
}

/// Translates all missing texts with one file, and checks their number.
async fn translate_all(shop: &Shop, missing: u64) {
    let report = upload(shop, fill_in(&download(shop).await))
        .timeout(BULK_TIMEOUT)
        .fetch()
        .ok()
        .await;
    assert_eq!(counts(&report), [missing, 0, 0]);
    assert_eq!(rows(shop, "&state=missing").await, json!([]));
}

/// The server reads up to 250 products at a time, and a page of the file ends after a megabyte.
#[tokio::test]
async fn a_catalog_is_translated_across_pages_and_batches() {
    let shop = Shop::start().await;
    fill(&shop).await;
    import_lamps(&shop, 300, &"x".repeat(4_000)).await;
    translate_all(&shop, 9 + 2 * 300 + 210 + 3).await;
}

/// One request reads at most 5,000 products, so even an empty page has a successor.
#[tokio::test]
#[ignore = "slow"]
async fn slow_a_large_catalog_is_translated_across_pages_and_batches() {
    let shop = Shop::start().await;
    fill(&shop).await;
    import_lamps(&shop, 5_100, "").await;
    for query in ["state=outdated", "type=label"] {
        let page = shop.get(&format!("{PATH}?locale=fr&{query}")).await;
        assert_eq!(page["items"], json!([]));
        assert!(page["next_cursor"].is_string());
    }
    translate_all(&shop, 9 + 5_100 + 210 + 51).await;
}

async fn a_row_is_html_if_either_description_is(shop: Shop) {
    const PRODUCT: &str = "/v1/products/a";
    const PLAIN: &str = "Type <Oslo> & co\nLED";
    const ESCAPED: &str = "<p>Type &lt;Oslo&gt; &amp; co</p><p>LED</p>";
    fill(&shop).await;
    let description = async || rows(&shop, "&type=product").await[1].take();
    shop.patch(
        PRODUCT,
        json!({"translations": {"fr": {"description": PLAIN}}}),
    )
    .await;
    let row = description().await;
    assert_eq!(row["current"], ESCAPED);
    assert_eq!(counts(&save(&shop, &row, ESCAPED).await), [0, 1, 0]);
    assert_eq!(counts(&save(&shop, &row, "<p></p>").await), [0, 0, 1]);
    assert_eq!(counts(&save(&shop, &row, "<b>Vive</b>").await), [1, 0, 0]);

    shop.patch(PRODUCT, json!({"description": PLAIN})).await;
    let row = description().await;
    assert_eq!(row["field"], "description_html");
    assert_eq!(row["original"], ESCAPED);
    assert_eq!(row["current"], "<b>Vive</b>");
}

async fn a_product_file_cannot_choose_a_locale(shop: Shop) {
    fill(&shop).await;
    let before = shop.get("/v1/products/a").await;
    let sku = before["variants"][0]["sku"].as_str().unwrap();
    let import = shop
        .request(Method::POST, "/v1/catalog/import")
        .body(format!("sku,name,locale\n{sku},Lampe,fr\n"));
    let report = import.fetch().await.text().await.unwrap();
    assert!(report.contains(PATH), "{report}");

    let import = shop
        .request(Method::POST, "/v1/catalog/import")
        .body(format!("sku,name:fr,price:us\n{sku},Lampe,9\n"));
    let problem: Value = import.fetch().await.json().await.unwrap();
    assert_eq!(
        each(&problem["columns"], "/proposal"),
        json!([null, null, null]),
        "{problem}"
    );
    assert_eq!(shop.get("/v1/products/a").await, before);
}

async fn texts_are_searched_and_counted(shop: Shop) {
    fill(&shop).await;
    let found = rows(&shop, "&q=SOFT+light").await;
    assert_eq!(each(&found, "/field"), json!(["description_html"]));
    let by_name = rows(&shop, "&q=lamp&type=product").await;
    assert_eq!(by_name.as_array().unwrap().len(), 3);
    save(&shop, &by_name[0], "Éclairage").await;
    let found = rows(&shop, "&q=%C3%A9clair").await;
    assert_eq!(each(&found, "/current"), json!(["Éclairage"]));
    assert_eq!(
        each(&rows(&shop, "&q=dark").await, "/type"),
        json!(["label"])
    );

    let counted = shop
        .get(&format!("{PATH}?locale=fr&count=true&limit=1"))
        .await;
    let counts = json!({"missing": 8, "outdated": 0, "current": 1});
    assert_eq!(
        counted,
        json!({"items": [], "counts": counts, "next_cursor": null})
    );
}
