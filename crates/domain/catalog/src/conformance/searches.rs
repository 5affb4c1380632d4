use super::{Subject, active, product_with, replacement};
use crate::model::{AttributeValue, Scalar};
use crate::query::{ListQuery, Sort};

pub(super) async fn all_words_must_occur_as_prefixes(subject: Subject) {
    subject.add("TENT-2", "Two-person tent").await;
    subject
        .create(product_with("LAMP-9", "Camping lamp", |input| {
            input.description = "Für das Zelt, not for tents of three.".to_owned();
        }))
        .await;
    for (search, expected) in [
        ("tent", vec!["TENT-2", "LAMP-9"]),
        ("TENTS", vec!["TENT-2", "LAMP-9"]),
        ("ten per", vec!["TENT-2"]),
        ("fur zelt", vec!["LAMP-9"]),
        ("lamp-9", vec!["LAMP-9"]),
        ("tent boat", vec![]),
        ("ent", vec![]),
        ("\" OR * NEAR(", vec![]),
        ("a:b & !c | 'd'", vec![]),
        ("!!!", vec![]),
        ("", vec!["LAMP-9", "TENT-2"]),
        (" ", vec!["LAMP-9", "TENT-2"]),
    ] {
        assert_eq!(subject.found(search).await, expected, "{search}");
    }
}

pub(super) async fn matches_in_the_name_come_first(subject: Subject) {
    for n in 0..6 {
        let (name, description) = if n % 2 == 0 {
            ("Blue bottle", "")
        } else {
            ("Vessel", "a blue bottle")
        };
        let new = product_with(&format!("S-{n}"), name, |input| {
            input.description = description.to_owned();
        });
        subject.create(new).await;
    }
    let expected = ["S-4", "S-2", "S-0", "S-5", "S-3", "S-1"];
    for limit in [1, 2, 3, 4, 50] {
        let query = ListQuery {
            search: Some("blue bot".to_owned()),
            limit: Some(limit),
            ..active()
        };
        assert_eq!(subject.skus(&query).await, expected, "by {limit}");
    }
}

pub(super) async fn an_edit_updates_the_search_index(subject: Subject) {
    let made = subject.add("S-1", "Kettle").await;
    let edit = replacement("S-1", "Teapot");
    subject.edit(made.id, edit).await.expect("changed");
    assert!(subject.found("kettle").await.is_empty());
    assert_eq!(subject.found("teapot").await, ["S-1"]);
}

pub(super) async fn search_filters_and_sort_order_work_together(subject: Subject) {
    for n in 0_u32..12 {
        let new = product_with(
            &format!("S-{n:02}"),
            &format!("Chair model {}", 12 - n),
            |input| {
                input.category = ["garden", "office"][n as usize % 2].to_owned();
                input.price.amount = i64::from(n * 10 % 70);
                let seats = AttributeValue::One(Scalar::Integer(i64::from(n % 3)));
                input.attributes = [("seats".to_owned(), seats)].into_iter().collect();
            },
        );
        subject.create(new).await;
    }
    let query = |sort: Sort| ListQuery {
        search: Some("chair mod".to_owned()),
        category: Some("garden".to_owned()),
        attributes: [("seats".to_owned(), "1".to_owned())].into(),
        sort: Some(sort),
        limit: Some(1),
        ..active()
    };
    assert_eq!(subject.skus(&query(Sort::Price)).await, ["S-10", "S-04"]);
    assert_eq!(
        subject.skus(&query(Sort::PriceDescending)).await,
        ["S-04", "S-10"]
    );
    assert_eq!(subject.skus(&query(Sort::Name)).await, ["S-10", "S-04"]);
    assert_eq!(subject.skus(&query(Sort::Newest)).await, ["S-10", "S-04"]);
    assert_eq!(
        subject.skus(&query(Sort::Relevance)).await,
        ["S-10", "S-04"]
    );
}

/// Product descriptions, with searches that find them and searches that do not.
const SPELLINGS: &[(&str, &[&str], &[&str])] = &[
    ("shirt", &["shirts"], &[]),
    ("batteries", &["battery", "batteri"], &[]),
    (
        "Women's",
        &["womens", "women", "woman", "women’s"],
        &["men"],
    ),
    ("Mens", &["men's"], &[]),
    ("T-shirt", &["tshirt", "tshirts", "t shirt", "tshi"], &[]),
    ("Tshirt", &["t-shirt", "t shirts"], &[]),
    ("Levi's", &["levis", "levi's"], &[]),
    ("iPhone 15 Pro", &["iphone15", "iphone15pro"], &["iphone14"]),
    ("500 ml", &["500ml"], &["50ml"]),
    ("750ml", &["750 ml", "ml"], &[]),
    ("1.5 l", &["1.5l", "1,5 l"], &["15l", "15"]),
    ("a set of 4", &[], &["a4"]),
    ("tea mug", &[], &["team"]),
    ("Łódź", &["lodz"], &[]),
    ("Đồng hồ", &["dong ho"], &[]),
    ("Straße", &["STRASSE"], &[]),
    ("Smørrebrød cœur ışık", &["smorrebrod coeur ISIK"], &[]),
    ("καφές", &["ΚΑΦΕΣ"], &[]),
    ("ёлка мой", &["елка", "МОЙ"], &["мои"]),
    ("قَهْوَة", &["قهوه"], &[]),
    ("कुल", &["कुल"], &["कल"]),
    ("ข้าว", &["ข้าว"], &["ขาว"]),
    ("Regen\u{ad}jacke Dry™", &["regenjacke dries"], &["drytm"]),
    (
        "革のバッグ",
        &["バッグ", "ﾊﾞｯｸﾞ", "革バッグ", "革"],
        &["パック"],
    ),
    ("東京の都市", &["東京"], &["京都"]),
    ("红色夏季连衣裙", &["红色连衣裙"], &["蓝色连衣裙"]),
    ("무선이어폰을", &["이어폰", "무선 이어폰"], &["유선"]),
];

pub(super) async fn other_spellings_and_forms_of_a_word_match(subject: Subject) {
    for (text, hits, misses) in SPELLINGS {
        let described = product_with("Y", "Item", |input| input.description = (*text).to_owned());
        let created = [
            subject.add("X", &format!("Item {text}")).await,
            subject.create(described).await,
        ];
        for search in *hits {
            assert_eq!(subject.found(search).await, ["X", "Y"], "{search}");
        }
        for search in *misses {
            assert!(subject.found(search).await.is_empty(), "{search}");
        }
        for product in created {
            subject.delete(product.id).await;
        }
    }
    // Only names have joined forms of words with a space between them.
    subject.add("Z", "iPhone 15 Pro Max").await;
    assert_eq!(subject.found("iphone15promax").await, ["Z"]);
    assert!(subject.found("iphone15promini").await.is_empty());
}

pub(super) async fn better_matches_come_first_on_all_pages(subject: Subject) {
    let products = [
        ("A", "Ring", "ring"),
        ("B", "Gold ring", "rings"),
        ("C", "Curtain rings", "ring"),
        ("D", "Ringbinder", "ring"),
        ("E", "Box", "for a ring, with a ringtone"),
        ("F", "Phone", "with a ringtone"),
    ];
    for (sku, name, description) in products {
        let new = product_with(sku, name, |input| {
            input.description = description.to_owned();
        });
        subject.create(new).await;
    }
    for limit in 1..=7 {
        let query = ListQuery {
            search: Some("ring".to_owned()),
            limit: Some(limit),
            ..active()
        };
        assert_eq!(subject.skus(&query).await, products.map(|(sku, ..)| sku));
    }
}

pub(super) async fn a_product_is_found_by_its_own_name(subject: Subject) {
    let long: Vec<String> = (0..40).map(|n| format!("w{n}")).collect();
    let japanese = "ステンレス製の真空断熱マグカップ、ふた付きで食洗機に対応";
    for (sku, name) in [
        ("A", &*long.join(" ")),
        ("B", japanese),
        ("C", "☕"),
        ("D", "A's"),
    ] {
        subject.add(sku, name).await;
        assert_eq!(subject.found(name).await, [sku]);
    }
    assert_eq!(subject.found(&long[5..].join(" ")).await, ["A"]);
    assert_eq!(
        subject.found(&format!("{japanese} ").repeat(100)).await,
        ["B"]
    );
}

pub(super) async fn the_whole_text_of_html_is_indexed_without_its_markup(subject: Subject) {
    let html = format!(
        "<div class=\"wide\">caf&eacute;&nbsp;cr&#232;me<br>{}last</div>",
        "very ".repeat(1_500)
    );
    let new = product_with("A", "Cup", |input| input.description.clone_from(&html));
    assert_eq!(subject.create(new).await.description, html);
    for search in ["café", "creme", "last", "things"] {
        assert_eq!(subject.found(search).await, ["A"], "{search}");
    }
    for search in ["div", "wide", "eacute", "nbsp", "br"] {
        assert!(subject.found(search).await.is_empty(), "{search}");
    }
}

pub(super) async fn a_sku_selects_one_product_in_any_list(subject: Subject) {
    for sku in ["A-1", "a-1", "A-10"] {
        subject.add(sku, "Lamp").await;
    }
    for (_, sort) in Sort::ALL {
        for (sku, search, expected) in [
            ("A-1", "", &["A-1"][..]),
            ("A-1", "lamp", &["A-1"]),
            ("A-1", "tent", &[]),
            ("A", "", &[]),
            ("A", "lamp", &[]),
        ] {
            let query = ListQuery {
                sku: Some(sku.to_owned()),
                search: Some(search.to_owned()),
                sort: Some(sort),
                ..active()
            };
            assert_eq!(subject.skus(&query).await, expected, "{query:?}");
        }
    }
}
