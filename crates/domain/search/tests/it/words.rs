//! Matching and ranking of words.

use stanchion_search::{Analyzer, Language, Mode, Query, Variant};

use crate::index::{all_items, found, index, index_with, items, query, variant};

#[test]
fn all_words_must_occur_as_prefixes() {
    let index = index(&[
        ("TENT-2", "Two-person tent", ""),
        (
            "LAMP-9",
            "Camping lamp",
            "Für das Zelt, not for tents of three.",
        ),
    ]);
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
        assert_eq!(found(&index, search), expected, "{search}");
    }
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
    (
        "salt & pepper",
        &["salt and pepper", "salt&pepper"],
        &["salt plus"],
    ),
    (
        "24\" wide",
        &["24 inch", "24in", "24 in.", "24''"],
        &["24ft", "feet"],
    ),
    ("6 feet", &["6ft", "6 ft", "6 foot"], &["6in"]),
    ("made in Italy", &[], &["inches"]),
    ("18-Volt", &["18v", "18 volts"], &["18w"]),
    ("5lbs", &["5 pound", "5lb"], &["5oz"]),
    ("100% wool", &["100 percent"], &[]),
    ("2 × 4", &["2x4", "2 by 4"], &["2x6"]),
    ("10,000 BTU", &["10000", "10.000"], &[]),
    ("1500 W", &["1,500 watt"], &[]),
    ("1½ cups", &["1 1/2"], &["11"]),
    ("Müller", &["mueller", "muller"], &[]),
    ("Aarhus", &["Århus"], &[]),
    ("リンゴ", &["りんご"], &[]),
    ("کیف ۴۲", &["كيف 42", "٤٢"], &[]),
];

#[test]
fn other_spellings_and_forms_of_a_word_match() {
    for (text, hits, misses) in SPELLINGS {
        let index = index(&[("X", &format!("Item {text}"), ""), ("Y", "Item", text)]);
        for search in *hits {
            assert_eq!(found(&index, search), ["X", "Y"], "{search}");
        }
        for search in *misses {
            assert!(found(&index, search).is_empty(), "{search}");
        }
    }
    // Only names have joined forms of words with a space between them.
    let index = index(&[("Z", "iPhone 15 Pro Max", "")]);
    assert_eq!(found(&index, "iphone15promax"), ["Z"]);
    assert!(found(&index, "iphone15promini").is_empty());
}

#[test]
fn better_matches_come_first_on_all_pages() {
    let products = [
        ("A", "Ring", "ring"),
        ("C", "Gold ring", "rings"),
        ("D", "Silver ring", "rings"),
        ("E", "Curtain rings", "ring"),
        ("F", "Ringbinder", "ring"),
        ("G", "Box", "for a ring, with a ringtone"),
        ("H", "Phone", "with a ringtone"),
        ("B", "Iron ring", "is newer"),
    ];
    let index = index(&products);
    for limit in 1..=9 {
        let query = Query {
            limit,
            ..query(Mode::Exact, "ring")
        };
        assert_eq!(all_items(&index, query).concat(), "ABCDEFGH");
    }
}

#[test]
fn a_product_is_found_by_its_own_name_and_its_barcode() {
    let long: Vec<String> = (0..40).map(|n| format!("w{n}")).collect();
    let japanese = "ステンレス製の真空断熱マグカップ、ふた付きで食洗機に対応";
    let products = [
        ("A", &*long.join(" "), ""),
        ("B", japanese, ""),
        ("C", "☕", ""),
        ("D", "A's", ""),
    ];
    let index = index(&products);
    for (sku, name, _) in products {
        assert_eq!(found(&index, name), [sku]);
    }
    assert_eq!(found(&index, &long[5..].join(" ")), ["A"]);
    assert_eq!(found(&index, &format!("{japanese} ").repeat(100)), ["B"]);
    let barcode = Some("96385074".to_owned());
    let index = index_with(
        Analyzer::default(),
        &[Variant {
            barcode,
            ..variant(1, "E", "Tent", "")
        }],
    );
    assert_eq!(found(&index, "96385074"), ["E"]);
}

#[test]
fn the_whole_text_of_html_is_indexed_without_its_markup() {
    let very = "very ".repeat(1_500);
    let html = format!("<div class=\"wide\">caf&eacute;&nbsp;cr&#232;me<br>{very}last</div>");
    let index = index(&[("A", "Cup", &html)]);
    for search in ["café", "creme", "last", "things"] {
        assert_eq!(found(&index, search), ["A"], "{search}");
    }
    for search in ["div", "wide", "eacute", "nbsp", "br"] {
        assert!(found(&index, search).is_empty(), "{search}");
    }
}

#[test]
fn only_unknown_words_are_corrected_and_only_to_words_of_visible_products() {
    let draft = |id, name| Variant {
        status: "draft".to_owned(),
        ..variant(id, "DRAFT", name, "")
    };
    let products = [
        variant(1, "MH01-BLACK", "Wool hoodie", "waterproof, model 12345"),
        variant(2, "B", "Leather boot", ""),
        variant(3, "C", "Rubber boat", ""),
        draft(4, "Secret hodie"),
    ];
    let index = index_with(Analyzer::default(), &products);
    for (text, corrected) in [
        ("hodie", Some("hoodie")),
        ("hodies", Some("hoodie")),
        ("hoodei", Some("hoodie")),
        ("watreprof", Some("waterproof")),
        ("rubber bost", Some("boat")),
        ("leather bost", Some("boot")),
        ("boat", None),
        ("hodei", None),
        ("wol", None),
        ("12346", None),
        ("MH01-BLAK", None),
        ("secrat", None),
    ] {
        let results = index.search(&query(Mode::Storefront, text)).unwrap();
        assert_eq!(
            results.corrected.values().next().map(String::as_str),
            corrected,
            "{text}"
        );
        assert!(corrected.is_none() || results.total > 0, "{text}");
    }
    assert!(found(&index, "hodie").is_empty());
}

#[test]
fn words_are_dropped_until_ten_products_match() {
    let shop = |shorts: usize| {
        let mut products = vec![
            ("MEN-1", "Men's running shorts", ""),
            ("SHOE", "Running shoes for men", ""),
            ("SOAP", "Soap for dogs", ""),
        ];
        products.extend([("HAT", "Hat", "running")].repeat(10));
        products.extend([("OTHER", "Shorts", "for men who like running")].repeat(shorts));
        index(&products)
    };
    let search = |shorts, text| shop(shorts).search(&query(Mode::Storefront, text)).unwrap();
    let results = search(0, "running shorts for men");
    assert_eq!(items(&results)[..3], ["MEN-1", "SHOE", "HAT"]);
    assert_eq!(
        (results.total, results.dropped),
        (12, vec!["for".to_owned()])
    );
    let results = search(9, "running shorts for men");
    assert_eq!((results.total, results.complete), (11, 9));
    let results = search(10, "running shorts for men");
    assert_eq!((results.total, results.dropped.len()), (10, 0));
    assert_eq!(items(&search(0, "men-1")), ["MEN-1"]);
}

#[test]
fn only_the_last_word_is_likely_to_be_a_prefix() {
    let index = index(&[
        ("KIT", "Rainbow kit", "light"),
        ("CAPE", "Cape", "for light rain"),
    ]);
    let search = |text| items(&index.search(&query(Mode::Storefront, text)).unwrap());
    assert_eq!(search("light rain"), ["KIT", "CAPE"]);
    assert_eq!(search("rain light"), ["CAPE", "KIT"]);
}

#[test]
fn a_cursor_keeps_its_corrections_when_the_catalog_changes() {
    let mut products = vec![("A", "Red hoodie", ""), ("B", "Yellow hoodie", "")];
    let first = Query {
        limit: 1,
        ..query(Mode::Storefront, "hodie")
    };
    let after = index(&products).search(&first).unwrap().next;
    products.push(("C", "The famous blue Hodie", ""));
    assert_eq!(
        all_items(&index(&products), Query { after, ..first }),
        ["B"]
    );
}

#[test]
fn synonyms_match_in_both_directions() {
    let synonyms = [
        "sofa = couch".to_owned(),
        "hoodie = Hooded sweatshirt".to_owned(),
    ];
    let analyzer = Analyzer::new(Language::English, &synonyms).unwrap();
    let names = [
        "Sofa",
        "Couch",
        "Red hoodie",
        "Red hooded sweatshirts",
        "Red sweatshirt",
    ];
    let products = names
        .iter()
        .enumerate()
        .map(|(id, name)| variant(id, &format!("S{id}"), name, ""));
    let index = index_with(analyzer, &products.collect::<Vec<_>>());
    assert_eq!(found(&index, "couches"), ["S0", "S1"]);
    assert_eq!(found(&index, "sofa"), ["S0", "S1"]);
    assert_eq!(found(&index, "red hoodie"), ["S2", "S3"]);
    assert_eq!(found(&index, "hooded sweatshirts red"), ["S3", "S2"]);
    assert_eq!(found(&index, "sweatshirt"), ["S4", "S3"]);
    for wrong in ["sofa, couch", "sofa = "] {
        assert_eq!(
            Analyzer::new(Language::English, &[wrong.to_owned()]).unwrap_err(),
            wrong
        );
    }
}

proptest::proptest! {
    #[test]
    fn no_text_is_rejected(text in ".{0,80}|[a-c0-2 ,.'\"&é½]{0,40}") {
        static INDEX: std::sync::OnceLock<stanchion_search::Snapshot> = std::sync::OnceLock::new();
        let index = INDEX.get_or_init(|| index(&[("A", "abca 1,000 in", "cabba")]));
        index.search(&query(Mode::Storefront, &text)).unwrap();
    }
}
