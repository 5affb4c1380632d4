//! Matching and ranking of words.

use stanchion_search::{Analyzer, Language, Query, Sort};

use crate::index::{
    all_items, broad_query, draft, found, index, index_with, items, product, query, similar,
};

#[test]
fn all_words_must_occur() {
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
        ("tent per", vec!["TENT-2"]),
        ("ten per", vec![]),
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
    (".5 mm", &["0.5 mm", "0,5mm", ".5"], &["5 mm"]),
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
    ("1½ cups", &["1 1/2", "1-1/2"], &["11", "1/2"]),
    ("1-1/2 in. valve", &["1 1/2 inch", "1-1/2in"], &["1/2", "2"]),
    ("½\" valve", &["1/2 inch", "1/2in"], &["1-1/2"]),
    ("schedule 40 3/4", &["3/4 schedule 40", "40 3/4"], &["4 3"]),
    ("3/4 schedule 40", &["schedule 40 3/4"], &[]),
    ("1,234.5 kg", &["1234,5", "1.234,5kg"], &["234", "5"]),
    ("sizes 8,10,12 and 14/16", &["10", "16"], &[]),
    (
        "2 in. x 4 in. x 8 ft.",
        &["2x4", "2x4x8", "2x4x8ft", "2×4", "2 by 4", "2*4"],
        &["4x2", "2x8", "2x4x10"],
    ),
    ("2x4x8", &["2 x 4", "2x4", "2 x 4 x 8"], &[]),
    ("60\" W x 30\" H", &["60x30"], &["60x60"]),
    ("160х200", &["160x200"], &[]),
    ("שולחנות", &["שולחן"], &[]),
    ("फ़ोन ১২", &["फोन 12"], &[]),
    ("٢٫٥", &["2.5"], &[]),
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
            ..broad_query("ring")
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
    let mut tent = product(1, "E", "Tent", "");
    tent.variants[0].barcode = Some("96385074".to_owned());
    let index = index_with(Analyzer::default(), &[tent]);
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
    let products = [
        product(1, "MH01-BLACK", "Wool hoodie", "waterproof, model 12345"),
        product(2, "B", "Waterproof leather boot", ""),
        product(3, "C", "Rubber boat", ""),
        draft(product(4, "DRAFT", "Secret hodie", "")),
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
        let results = index.search(&query(text)).unwrap();
        assert_eq!(
            results.corrected.values().next().map(String::as_str),
            corrected,
            "{text}"
        );
        assert!(corrected.is_none() || results.total > 0, "{text}");
    }
}

#[test]
fn partial_matches_only_fill_the_first_page() {
    let index = index(&[
        ("AWAY-1", "Arsenal away jersey", ""),
        ("AWAY-2", "Away jersey of Arsenal", ""),
        ("HOME", "Arsenal home jersey", ""),
        ("LEEDS", "Leeds away jersey", ""),
        ("YORK", "York away jersey", ""),
        ("SCARF", "Arsenal scarf", ""),
        ("SOAP", "Soap to take away", ""),
    ]);
    let search = |change: fn(&mut Query)| {
        let mut query = query("arsenal jersey away");
        change(&mut query);
        let results = index.search(&query).unwrap();
        assert!(results.dropped.is_empty());
        (
            results.total,
            items(&results).join(" "),
            similar(&results).join(" "),
        )
    };
    let expected =
        |total, items: &str, similar: &str| (total, items.to_owned(), similar.to_owned());
    assert_eq!(
        search(|_| ()),
        expected(2, "AWAY-1 AWAY-2", "HOME YORK LEEDS SCARF SOAP")
    );
    assert_eq!(
        search(|query| query.sort = Sort::Newest),
        expected(2, "AWAY-2 AWAY-1", "HOME YORK LEEDS SCARF SOAP")
    );
    assert_eq!(
        search(|query| query.limit = 3),
        expected(2, "AWAY-1 AWAY-2", "HOME")
    );
    assert_eq!(search(|query| query.offset = 1), expected(2, "AWAY-2", ""));
    // The words are chosen before the filters, so a filter drops none.
    assert_eq!(
        search(|query| query.skus = ["YORK".to_owned()].into()),
        expected(0, "", "YORK")
    );
    assert_eq!(
        search(|query| query.text = "away-1".to_owned()),
        expected(1, "AWAY-1", "")
    );
}

#[test]
fn without_a_complete_match_the_rare_words_are_kept_on_all_pages() {
    let shop = |trex: usize| {
        let mut products = vec![("SOAP", "Soap for dogs", "")];
        products.extend([("BOARD", "Board game", "")].repeat(3));
        products.extend([("TREX", "Trex railing", "")].repeat(trex));
        let mut products: Vec<_> = products
            .iter()
            .enumerate()
            .map(|(id, (sku, name, text))| product(100 - id, sku, name, text))
            .collect();
        products.extend((0..5).map(|id| draft(product(id, "DRAFT", "Trex board", ""))));
        index_with(Analyzer::default(), &products)
    };
    let first = query("trex board for");
    let results = shop(2).search(&first).unwrap();
    assert_eq!(
        (items(&results).concat(), similar(&results).concat()),
        ("TREX".repeat(2), "BOARD".repeat(3))
    );
    assert_eq!(
        (results.total, results.dropped),
        (2, vec!["board".to_owned()])
    );
    assert_eq!(shop(4).search(&first).unwrap().dropped, ["trex"]);
    let after = shop(2)
        .search(&Query {
            limit: 1,
            ..first.clone()
        })
        .unwrap()
        .next;
    assert_eq!(all_items(&shop(4), Query { after, ..first }), ["TREX"; 3]);
}

#[test]
fn neighbors_and_whole_numbers_rank_first() {
    let index = index(&[
        ("NEAR", "Garden hose reel with a long handle", ""),
        ("APART", "Reel for a hose", ""),
        ("HALF", "Brass ball valve, 1/2 in.", ""),
        ("MORE", "1-1/2 in. valve", ""),
        ("STUD", "Pine stud, 2 in. x 4 in. x 8 ft.", ""),
        ("POST", "4 in. x 4 in. x 2 ft.", ""),
        ("TILE", "Tile 4x2", ""),
        ("LONG", "Hose 120 m", ""),
    ]);
    for (text, expected) in [
        ("hose reels", "NEAR APART"),
        ("valve 1/2", "HALF"),
        ("2x4", "STUD TILE"),
        ("2 × 4", "STUD TILE"),
        ("2 in x 4 in", "STUD POST"),
        ("2x4x8", "STUD"),
        ("12", ""),
    ] {
        assert_eq!(
            items(&index.search(&query(text)).unwrap()).join(" "),
            expected,
            "{text}"
        );
    }
}

#[test]
fn compounds_and_word_forms_follow_the_language() {
    for (language, name, hits, misses) in [
        ("de", "Praktische Regenjacke", "jacke jacken", "egen"),
        (
            "de",
            "Kaffeemaschinen und Pfeffermühle",
            "maschine mühlen muehle",
            "schiene",
        ),
        ("de", "Hering, sehr praktisch", "hering", "ring tisch"),
        ("de", "Praktischer Korb", "praktisch", "tisch tische"),
        (
            "de",
            "Quadratische Elastische Decke",
            "decke",
            "tisch tische",
        ),
        ("de", "korb, praktisch", "praktische", "tisch"),
        (
            "de",
            "Keltisches Grafisches Muster",
            "muster",
            "tisch fisch",
        ),
        ("de", "Höhenverstellbarer Stuhl", "verstellbar", "bar"),
        ("de", "Vollautomatische Minibar", "automatisch bar", "tisch"),
        ("de", "Dunkelroter Thunfisch", "rot fisch", ""),
        ("de", "Sofatische Eiche", "tisch tische", ""),
        ("de", "Teaktisch Oslo", "tisch", ""),
        ("de", "Glastisch", "tisch", ""),
        ("de", "Tischtennistisch", "tische", ""),
        ("de", "esstisch aus eiche", "tisch", ""),
        ("en", "Cotton string", "strings", "ring"),
        ("nl", "Regenjassen", "jas", ""),
        ("sv", "Regnjacka för barn", "jackor regnjackor", ""),
        ("da", "Kaffemaskiner", "maskine", ""),
        ("no", "Ullgenser", "genser", ""),
        ("fi", "Sadetakki", "takki", ""),
        ("hu", "Esőkabátok", "kabát", ""),
        ("it", "Scarpe rosse", "scarpa rossa", "arpe"),
        ("pt", "Sapatos pretos", "sapato preta", ""),
        ("pl", "Czerwona kurtka", "czerwone kurtki", ""),
        ("cs", "Dámská bunda", "dámské bundy", ""),
        ("tr", "Çocuk kitabı", "kitapları çocuklar", ""),
        ("ru", "Красная куртка", "красные куртки курткой", ""),
        ("uk", "Чорна куртка", "чорні куртки", ""),
        ("el", "Δερμάτινη τσάντα", "τσάντες ΤΣΑΝΤΕΣ", ""),
        ("ar", "الحقيبة الجلدية", "حقيبة", ""),
        ("hi", "सूती साड़ी", "साड़ियाँ", ""),
    ] {
        let analyzer = Analyzer::new(Language::new(language).unwrap());
        let index = index_with(
            analyzer,
            &[product(1, "X", name, ""), product(2, "Y", "-", name)],
        );
        for search in hits.split_whitespace() {
            assert_eq!(found(&index, search), ["X", "Y"], "{language}: {search}");
        }
        for search in misses.split_whitespace() {
            assert!(found(&index, search).is_empty(), "{language}: {search}");
        }
    }
}

#[test]
fn a_cursor_keeps_its_corrections_when_the_catalog_changes() {
    let mut products = vec![("A", "Red hoodie", ""), ("B", "Yellow hoodie", "")];
    let first = Query {
        limit: 1,
        ..query("hodie")
    };
    let after = index(&products).search(&first).unwrap().next;
    products.push(("C", "The famous blue hoodie", "By Hodie"));
    assert_eq!(
        all_items(&index(&products), Query { after, ..first }),
        ["B", "C"]
    );
}

proptest::proptest! {
    #[test]
    fn no_text_is_rejected(text in ".{0,80}|[a-c0-2 ,.'\"&é½]{0,40}") {
        static INDEX: std::sync::OnceLock<stanchion_search::Snapshot> = std::sync::OnceLock::new();
        let index = INDEX.get_or_init(|| index(&[("A", "abca 1,000 in", "cabba")]));
        index.search(&query(&text)).unwrap();
    }
}
