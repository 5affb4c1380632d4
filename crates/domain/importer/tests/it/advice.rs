//! The proposals and the advice in refusals, followed to the letter.

use stanchion_importer::ImportOptions;
use stanchion_importer::shop_file::{Format, Mapping, ShopFileError};
use stanchion_testkit::assert_contains;

use crate::subject::Subject;

/// The regular price and the sale price of a variant.
type Prices = (i64, Option<i64>);

const ON_SALE: Prices = (2000, Some(1500));
const NOT_ON_SALE: Prices = (2000, None);

/// Imports a file with the user's `own` mapping, and accepts all proposals. Returns the reason of a
/// refusal that has none.
async fn follow(subject: &Subject, file: &str, own: &[&str]) -> Result<(), String> {
    follow_as(None, subject, file, own).await
}

async fn follow_as(
    format: Option<Format>,
    subject: &Subject,
    file: &str,
    own: &[&str],
) -> Result<(), String> {
    let mut mapping = Mapping {
        format,
        columns: own.iter().map(|text| text.parse().unwrap()).collect(),
    };
    loop {
        let options = ImportOptions::default();
        let (reason, columns) = match subject.import_mapped(&[file], &mapping, options).await {
            Ok(report) => {
                assert_eq!(report.summary.failed, 0, "{file}");
                return Ok(());
            }
            Err(ShopFileError::Columns { reason, columns }) => (reason, columns),
            Err(error) => panic!("{file}: {error}"),
        };
        let before = mapping.columns.len();
        for column in columns {
            if let Some(field) = column.proposal {
                let proposal = format!("{}={field}", column.header).parse().unwrap();
                assert!(!mapping.columns.contains(&proposal), "{file}: {reason}");
                mapping.columns.push(proposal);
            }
        }
        if mapping.columns.len() == before {
            return Err(reason);
        }
    }
}

async fn prices(subject: &Subject, sku: &str) -> Prices {
    let product = subject.stored(sku).await;
    let variant = &product.variants[0].fields;
    (variant.regular_price, variant.sale.map(|sale| sale.price))
}

#[tokio::test]
async fn the_proposed_mapping_keeps_a_sale() {
    let subject = Subject::sqlite().await;
    // Each `#` stands for a SKU.
    let headers = [
        ("SKU,Name", "#,Lamp", "Price,Regular Price"),
        ("sku,name", "#,Lamp", "price,regular_price"),
        ("sku,name", "#,Lamp", "Price,Compare at price"),
        ("Item no,Title", "#,Lamp", "Price,Regular Price"),
        ("Handle,Title,SKU", "#,Lamp,#", "Price,Regular Price"),
    ];
    for (number, (first_headers, first_cells, price_headers)) in headers.into_iter().enumerate() {
        let sku = format!("lamp-{number}");
        let first_cells = first_cells.replace('#', &sku);
        for (cells, expected) in [
            ("15,20", ON_SALE),
            ("20,20", NOT_ON_SALE),
            ("15,20", ON_SALE),
            ("20,", NOT_ON_SALE),
        ] {
            // The first row gives each column a number.
            let other = first_cells.replace("lamp", "other");
            let file =
                format!("{first_headers},{price_headers}\n{other},1,2\n{first_cells},{cells}");
            follow(&subject, &file, &[]).await.unwrap();
            assert_eq!(prices(&subject, &sku).await, expected, "{file}");
        }
    }
}

#[tokio::test]
async fn the_proposed_mapping_keeps_the_end_of_a_sale() {
    let subject = Subject::sqlite().await;
    let end = "2149-12-31T20:00:00Z";
    for (sku, header) in [
        (
            "A",
            "sku,Name,Tags,Regular price,Sale price,Date sale price ends",
        ),
        (
            "B",
            "SKU,Name,Tags,Regular price,Sale price,Date sale price ends",
        ),
        ("C", "sku,name,tags,price,special_price,special_to_date"),
        ("D", "Item no,Title,Tags,Regular Price,Price,Sale ends"),
        (
            "E",
            "Item no,Title,Tags,Retail,Offer price,Sale Price Dates To",
        ),
    ] {
        let file = format!("{header}\n{sku},Lamp,brass,20,15,{end}");
        follow(&subject, &file, &[]).await.unwrap();
        let sale = subject.stored(sku).await.variants[0].fields.sale.unwrap();
        assert_eq!(sale.ends_at, Some(end.parse().unwrap()), "{file}");
    }
}

#[tokio::test]
async fn no_proposal_ignores_a_price_or_a_quantity() {
    let subject = Subject::sqlite().await;
    for (file, undecided) in [
        ("sku,price,New price\nA,9,8", "`New price`"),
        ("sku,quantity,New quantity\nA,9,8", "`New quantity`"),
        ("Handle,Title,Price,New price\na,A,9,8", "`New price`"),
        ("Handle,Title,Price,Sale price\na,A,9,8", "`Sale price`"),
        ("Handle,SKU,Regular price\na,A,9", "`Regular price`"),
        (
            "Type,SKU,Name,Price,Regular price\nsimple,A,A,8,9",
            "`Price`",
        ),
        ("Artikelnummer,Preis,Regulärer Preis\nA,8,9", "`Preis`"),
        ("Art.-Nr.,Preis,Regulärer Preis\nA,8,9", "`Preis`"),
    ] {
        let reason = follow(&subject, file, &[]).await.expect_err(file);
        assert_contains(&reason, &format!("the numbers in {undecided} would"));
    }
}

#[tokio::test]
async fn the_advice_for_a_further_price_leads_to_the_right_prices() {
    let subject = Subject::sqlite().await;
    let three = "SKU,Name,Price,Regular Price,Sale Price\nA,Lamp,15,20,15";
    let reason = follow(&subject, three, &[]).await.unwrap_err();
    assert_contains(
        &reason,
        "map `price` to `ignore`, and choose the format `stanchion`",
    );
    let own_format = Some(Format::Stanchion);
    follow_as(own_format, &subject, three, &["price=ignore"])
        .await
        .unwrap();
    assert_eq!(prices(&subject, "A").await, ON_SALE);

    let two = "sku,name,Price,List price\nB,Lamp,15,20";
    let regular = "List price=regular_price";
    let reason = follow(&subject, two, &[regular]).await.unwrap_err();
    assert_contains(&reason, "map `price` to `sale_price` if");
    let advised = [regular, "price=sale_price"];
    follow(&subject, two, &advised).await.unwrap();
    assert_eq!(prices(&subject, "B").await, ON_SALE);
}

#[tokio::test]
async fn a_russian_export_needs_no_advice() {
    let subject = Subject::sqlite().await;
    let file = "Тип,Артикул,Имя,Короткое описание,Описание,Дата окончания действия продажной цены,Цена распродажи,Базовая цена\n\
                simple,A,Лампа,Яркая.,Из латуни.,2149-12-31,15,20";
    follow(&subject, file, &[]).await.unwrap();
    assert_eq!(prices(&subject, "A").await, ON_SALE);
    let product = subject.stored("A").await;
    assert_eq!(product.fields.description, "Яркая.\n\nИз латуни.");
    assert!(product.variants[0].fields.sale.unwrap().has_dates());
}

#[tokio::test]
async fn a_column_under_an_unknown_header_is_not_just_called_missing() {
    let subject = Subject::sqlite().await;
    let header = "Type,SKU,Name,Short description,Description,Regular price";
    let file = format!("{header}\nsimple,A,Lamp,Bright.,Made of brass.,20");
    for (known, advice) in [
        ("Short description", "give them these headers"),
        ("Name", "under these headers"),
        ("Type", "under this header"),
    ] {
        let translated = file.replace(known, "Sarake");
        let options = ImportOptions::default();
        let refused = subject
            .import_mapped(&[&translated], &Mapping::default(), options)
            .await;
        let reason = refused.unwrap_err().to_string();
        assert_contains(&reason, &format!("`{known}`"));
        assert_contains(&reason, advice);
    }
    follow(&subject, &file, &[]).await.unwrap();
}
