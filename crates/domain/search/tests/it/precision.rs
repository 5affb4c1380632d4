//! What counts as a hit, and which words are corrected or dropped.

use stanchion_search::{Analyzer, Attribute, Language, Product, Query, Snapshot, Sort};

use crate::index::{all_items, broad_query, draft, index_with, items, product, query, similar};

/// Reads a line `name | categories | description | color | tags | product_category`. Only the name
/// is required, and is the item.
fn parse((id, line): (usize, &&str)) -> Product {
    let field = |at| line.split('|').nth(at).unwrap_or_default().trim();
    let mut new = product(id, &format!("P{id}"), field(0), field(2));
    new.categories = field(1).split_terminator(',').map(str::to_owned).collect();
    field(0).clone_into(&mut new.variants[0].item);
    new.variants[0].attributes = vec![Attribute {
        name: "color".to_owned(),
        value: field(3).to_owned(),
        is_text: true,
    }];
    for (name, values) in [("tags", field(4)), ("product_category", field(5))] {
        new.attributes
            .extend(values.split_terminator(',').map(|value| Attribute {
                name: name.to_owned(),
                value: value.to_owned(),
                is_text: true,
            }));
    }
    new
}

fn shop(language: &str, lines: &[&str]) -> Snapshot {
    let analyzer = Analyzer::new(Language::new(language).unwrap());
    let products: Vec<_> = lines.iter().enumerate().map(parse).collect();
    index_with(analyzer, &products)
}

/// Lists the hits, followed by `+word` for each correction and `-word` for each dropped word. Pages
/// of one hit must agree.
fn search(index: &Snapshot, text: &str) -> Vec<String> {
    let results = index.search(&query(text)).unwrap();
    let mut lines = items(&results);
    let paged = Query {
        limit: 1,
        ..query(text)
    };
    assert_eq!(all_items(index, paged), lines, "{text}");
    assert_eq!(results.total, lines.len(), "{text}");
    lines.extend(results.corrected.values().map(|word| format!("+{word}")));
    lines.extend(results.dropped.iter().map(|word| format!("-{word}")));
    lines
}

#[test]
fn descriptions_count_only_if_nothing_else_matches() {
    let index = shop(
        "en",
        &[
            "Desk chair | Seating | Solid oak, fits any table",
            "Side table | Living | Solid oak",
            "Oslo | Tables | | walnut",
            "Low table | Living | Looks like walnut",
        ],
    );
    assert_eq!(search(&index, "table"), ["Low table", "Side table", "Oslo"]);
    assert_eq!(search(&index, "walnut table"), ["Oslo"]);
    assert_eq!(search(&index, "oak"), ["Side table", "Desk chair"]);
    assert_eq!(search(&index, "oak table"), ["Side table"]);
    let seating = Query {
        categories: ["Seating".to_owned()].into(),
        sort: Sort::Price,
        ..query("table")
    };
    let results = index.search(&seating).unwrap();
    assert_eq!(results.total, 0);
    assert_eq!(similar(&results), ["Desk chair"]);
}

#[test]
fn neither_a_draft_nor_a_later_product_hides_matches_in_descriptions() {
    let lines = ["Stool | | oak", "Wardrobe | | oak", "Oak table"];
    let [stool, wardrobe, table] = [0, 1, 2].map(|id| parse((id, &lines[id])));
    let before = index_with(Analyzer::default(), &[stool, wardrobe, draft(table)]);
    let mut paged = Query {
        limit: 1,
        ..query("oak")
    };
    let first = before.search(&paged).unwrap();
    assert_eq!(items(&first), ["Stool"]);
    paged.after = first.next;
    assert_eq!(all_items(&shop("en", &lines), paged), ["Wardrobe"]);
}

#[test]
fn a_table_lamp_is_no_table() {
    let index = shop(
        "en",
        &[
            "Table lamp | Lighting",
            "Table Oslo | Furniture",
            "Oak table, round | Furniture",
            "Pine table 120 cm | Furniture",
            "Low table with drawer | Furniture",
            "Lamp in oak | Lighting",
        ],
    );
    assert_eq!(
        search(&index, "table"),
        [
            "Oak table, round",
            "Pine table 120 cm",
            "Low table with drawer",
            "Table Oslo"
        ]
    );
    assert_eq!(
        similar(&index.search(&query("table")).unwrap()),
        ["Table lamp"]
    );
    assert_eq!(search(&index, "table lamps"), ["Table lamp"]);
    assert_eq!(search(&index, "oak"), ["Lamp in oak", "Oak table, round"]);

    let index = shop(
        "fr",
        &[
            "Lampe de table | Luminaires",
            "Table basse | Meubles",
            "Table en chêne | Meubles",
        ],
    );
    assert_eq!(search(&index, "table"), ["Table basse", "Table en chêne"]);

    // One name that ends with a material does not hide the others.
    let index = shop(
        "en",
        &[
            "Belt leather | Belts",
            "Leather bag | Bags",
            "Leather boots | Shoes",
        ],
    );
    assert_eq!(search(&index, "leather").len(), 3);
}

#[test]
fn only_the_last_word_is_a_prefix_and_only_if_that_helps() {
    let index = shop(
        "en",
        &[
            "Blue dress | | Reduces creases",
            "Oak dresser",
            "Rainbow cap",
            "Capri pants",
        ],
    );
    assert_eq!(search(&index, "red dress"), ["Blue dress", "-red"]);
    assert_eq!(search(&index, "dress red"), ["Blue dress", "-red"]);
    assert_eq!(search(&index, "rain cap"), ["Rainbow cap", "-rain"]);
    assert_eq!(search(&index, "cap"), ["Rainbow cap"]);
    assert_eq!(search(&index, "ca"), ["Capri pants", "Rainbow cap"]);
    assert_eq!(search(&index, "oak dress"), ["Oak dresser"]);
    assert_eq!(search(&index, "dress crea"), ["Blue dress"]);
}

#[test]
fn corrections_come_from_names_and_labels() {
    let index = shop(
        "en",
        &["Pouch | Luggage | Soft to the touch, fits in a coach | purple"],
    );
    assert!(search(&index, "couch").is_empty());
    assert_eq!(search(&index, "opuch"), ["Pouch", "+pouch"]);
    assert_eq!(
        search(&index, "purpel lugage"),
        ["Pouch", "+luggage", "+purple"]
    );
}

#[test]
fn a_typo_in_the_catalog_does_not_turn_off_its_correction() {
    let mut lines = vec![
        "Florescent paint",
        "Fluorescent tube",
        "Steel tube",
        "Blue shirt",
        "Red skirt",
    ];
    let index = shop("en", &lines);
    assert_eq!(
        search(&index, "florescent tube"),
        ["Fluorescent tube", "+fluorescent"]
    );
    assert_eq!(search(&index, "florescent paints"), ["Florescent paint"]);
    assert_eq!(search(&index, "red shirt"), ["Blue shirt", "-red"]);

    lines.extend(["Fluorescent tube"; 4]);
    let found = search(&shop("en", &lines), "florescent");
    assert_eq!(found[0], "Florescent paint");
    assert_eq!(found[1..6], ["Fluorescent tube"; 5]);
    assert_eq!(found[6..], ["+fluorescent"]);
}

#[test]
fn a_typo_in_an_unfinished_word_is_corrected() {
    let index = shop("en", &["Wireless headphones", "Curtailed edition"]);
    for text in ["haedph", "wireless hedpho", "headdph"] {
        assert_eq!(search(&index, text), ["Wireless headphones", "+headphones"]);
    }
    assert!(search(&index, "curtain").is_empty());
}

#[test]
fn small_words_are_optional() {
    let index = shop(
        "en",
        &[
            "Polish | Care | For the shoes of men",
            "Trail shoes | Men",
            "Vitamin A drops",
            "Vitamin C drops",
            "The Atlas",
        ],
    );
    assert_eq!(search(&index, "shoes for men"), ["Trail shoes"]);
    assert_eq!(search(&index, "shoes for"), ["Trail shoes"]);
    assert_eq!(search(&index, "vitamin a"), ["Vitamin A drops"]);
    assert_eq!(search(&index, "vitamin a drop")[0], "Vitamin A drops");
    assert_eq!(search(&index, "the"), ["The Atlas"]);
}

#[test]
fn the_type_of_product_is_dropped_last() {
    let index = shop(
        "en",
        &[
            "French gray exterior paint",
            "French door",
            "Steel door",
            "Barn door",
        ],
    );
    assert_eq!(
        search(&index, "french doors exterior"),
        ["French door", "-exterior"]
    );
    assert_eq!(
        search(&index, "gray exterior steel door"),
        ["Steel door", "-gray", "-exterior"]
    );
    assert_eq!(
        search(&index, "paint for barn doors"),
        ["French gray exterior paint", "-barn", "-doors"]
    );
}

#[test]
fn compounds_match_their_parts_in_any_order() {
    let index = shop(
        "de",
        &[
            "Jacke Leder",
            "Lederjacke Rom",
            "Jacke Oslo | | | Leder",
            "Jacke aus Wolle",
            "Hose für die Arbeit",
        ],
    );
    for text in [
        "lederjacke",
        "lederjacken",
        "leder jacke",
        "jacke leder",
        "jacke aus leder",
    ] {
        let mut found = search(&index, text);
        found.sort();
        assert_eq!(
            found,
            ["Jacke Leder", "Jacke Oslo", "Lederjacke Rom"],
            "{text}"
        );
    }
    assert_eq!(search(&index, "leder rom"), ["Lederjacke Rom"]);
    assert_eq!(search(&index, "wolljacke"), ["Jacke aus Wolle"]);
    assert_eq!(search(&index, "wolljac"), ["Jacke aus Wolle"]);
    assert_eq!(search(&index, "arbeitshose"), ["Hose für die Arbeit"]);
    assert!(search(&shop("en", &["Pet seat for a car"]), "carpet").is_empty());
}

#[test]
fn scripts_without_spaces_match_in_any_order_and_survive_a_typo() {
    let index = shop(
        "none",
        &[
            "红色裙子",
            "蓝色裙子",
            "夹克 皮",
            "ジャケット レザー",
            "ワイヤレスイヤホン",
            "ワイヤレスマウス",
        ],
    );
    assert_eq!(search(&index, "红裙子"), ["红色裙子"]);
    assert_eq!(search(&index, "裙子红色"), ["红色裙子"]);
    assert_eq!(search(&index, "皮夹克"), ["夹克 皮"]);
    assert_eq!(search(&index, "レザージャケット"), ["ジャケット レザー"]);
    assert_eq!(
        search(&index, "ワイヤレスイヤホソ"),
        ["ワイヤレスイヤホン", "-ソ"]
    );
}

fn hardware_shop() -> Snapshot {
    let lines = [
        "Acme cordless drill",
        "Hammer drill",
        "Towel set",
        "Galvanized pipe",
        "Pipe glue 1 gal.",
        "Productivity planner",
    ];
    let mut products: Vec<_> = lines.iter().enumerate().map(parse).collect();
    products[0].variants[0].sku = "DCD771C2".to_owned();
    products[1].variants[0].sku = "PRODUCT001".to_owned();
    products[2].variants[0].sku = "PRODUCT999".to_owned();
    index_with(Analyzer::default(), &products)
}

#[test]
fn a_generic_last_word_yields_to_a_sku_or_a_far_better_type() {
    let index = hardware_shop();
    for text in ["acme cordless drill set", "DCD771C2 set"] {
        assert_eq!(search(&index, text), ["Acme cordless drill", "-set"]);
    }
    let index = shop("en", &["Red table", "Desk lamp"]);
    assert_eq!(
        search(&index, "red table lamp"),
        ["Desk lamp", "-red", "-table"]
    );
}

#[test]
fn no_word_is_corrected_to_a_stop_word() {
    let mut lines = vec!["Reel for garden hose"; 5];
    lines.push("Dinner fork");
    assert_eq!(
        search(&shop("en", &lines), "garden fork"),
        ["Dinner fork", "-garden"]
    );
}

#[test]
fn a_correction_is_found_behind_skus_with_the_same_start() {
    assert_eq!(
        search(&hardware_shop(), "prodct"),
        ["Productivity planner", "+productivity"]
    );
}

#[test]
fn a_shortened_word_need_not_come_last() {
    let index = hardware_shop();
    assert_eq!(search(&index, "dcd771 drill"), ["Acme cordless drill"]);
    assert_eq!(
        search(&index, "galv pipe"),
        ["Galvanized pipe", "+galvanized"]
    );
    assert_eq!(search(&index, "hamme drill"), ["Hammer drill", "+hammer"]);
}

#[test]
fn a_rare_word_is_not_corrected_away() {
    let mut lines = vec!["Track lighting | Lamps"; 5];
    lines.extend([
        "Lightning cable | Phones",
        "Electric planer",
        "Large planter",
    ]);
    let index = shop("en", &lines);
    assert_eq!(search(&index, "lightning")[0], "Lightning cable");
    assert_eq!(
        search(&index, "large planer"),
        ["Electric planer", "-large"]
    );
}

#[test]
fn the_head_of_a_label_names_a_type_too() {
    let mut lines = vec!["Oak table | Living"; 4];
    lines.extend([
        "Table Oslo | Tables",
        "Table Bergen | Sale | | table",
        "Table lamp | Table lamps",
    ]);
    assert_eq!(
        search(&shop("en", &lines), "table")[4..],
        ["Table Oslo", "Table Bergen"]
    );
}

#[test]
fn a_description_does_not_give_a_product_its_type() {
    let index = shop(
        "en",
        &[
            "French gray exterior paint | | For doors and trim",
            "French door",
            "Steel door",
        ],
    );
    assert_eq!(
        search(&index, "french doors exterior"),
        ["French door", "-exterior"]
    );
}

#[test]
fn the_head_can_follow_a_range() {
    let index = shop(
        "en",
        &[
            "Step ladder",
            "Attic ladder",
            "Acme 4 ft. to 6 ft. ladder | Sale",
            "Bunk bed with 2 ladders | Beds",
        ],
    );
    assert_eq!(
        search(&index, "ladder"),
        ["Step ladder", "Attic ladder", "Acme 4 ft. to 6 ft. ladder"]
    );
}

#[test]
fn a_type_that_is_sold_all_over_the_shop_yields_to_a_specific_one() {
    let index = shop(
        "en",
        &[
            "Cordless drill | Tools",
            "Hammer drill | Tools",
            "Towel set | Bath",
            "Knife set | Kitchen",
        ],
    );
    assert_eq!(
        search(&index, "cordless drill set"),
        ["Cordless drill", "-set"]
    );
}

#[test]
fn a_description_gives_the_type_if_all_other_words_would_be_lost() {
    let index = shop(
        "en",
        &[
            "Acme range | | A stove with four burners",
            "Acme mixer",
            "Pellet stove",
        ],
    );
    assert_eq!(search(&index, "acme stove"), ["Acme range"]);
    assert_eq!(search(&index, "big acme stove"), ["Acme range", "-big"]);
    assert_eq!(search(&index, "big stove"), ["Pellet stove", "-big"]);
    assert_eq!(search(&index, "stove"), ["Pellet stove"]);
}

#[test]
fn the_head_can_be_on_either_side_of_a_dash() {
    let index = shop(
        "en",
        &[
            "Delta - Kitchen faucet",
            "Acme - Step ladder",
            "Hoodie - Navy blue",
            "Mug - red",
        ],
    );
    assert_eq!(
        search(&index, "delta ladder"),
        ["Acme - Step ladder", "-delta"]
    );
    assert_eq!(search(&index, "hoodie red"), ["Hoodie - Navy blue", "-red"]);
}

#[test]
fn any_category_of_a_product_can_confirm_its_type() {
    let mut lines = vec!["Oak table | Living,Sale"; 3];
    lines.extend(["Table Oslo | Sale,Living", "Table lamp | Lighting,Sale"]);
    assert_eq!(search(&shop("en", &lines), "table")[3..], ["Table Oslo"]);
    let uncategorized = shop("en", &["Oak table", "Pine table", "Table Oslo"]);
    assert_eq!(search(&uncategorized, "table").len(), 3);
}

#[test]
fn a_first_letter_is_corrected_if_it_sounds_alike() {
    let index = shop("en", &["Wall cabinet", "Ceramic coaster"]);
    assert_eq!(search(&index, "kabinet"), ["Wall cabinet", "+cabinet"]);
    assert_eq!(search(&index, "seramic"), ["Ceramic coaster", "+ceramic"]);
    assert!(search(&index, "toaster").is_empty());
}

#[test]
fn a_trailing_stop_word_may_be_unfinished() {
    let index = shop("en", &["Concrete anchor", "Fast concrete"]);
    assert_eq!(
        search(&index, "concrete an"),
        ["Concrete anchor", "Fast concrete"]
    );
}

#[test]
fn table_lamps_are_no_tables_even_if_they_are_the_majority() {
    let lines = [
        &["Oak table | Living"; 3][..],
        &["Table lamp | Lighting"; 6],
    ]
    .concat();
    assert_eq!(search(&shop("en", &lines), "table"), ["Oak table"; 3]);
}

#[test]
fn a_word_in_a_description_does_not_hide_the_names_that_it_starts() {
    let index = shop(
        "en",
        &["Belt | | In black", "Guitar | | Black, made to be heard"],
    );
    assert_eq!(search(&index, "black be"), ["Belt", "Guitar"]);
}

/// Like [`search`], in alphabetical order.
fn sorted(index: &Snapshot, text: &str) -> Vec<String> {
    let mut lines = search(index, text);
    lines.sort();
    lines
}

#[test]
fn a_marketing_tag_does_not_give_a_product_its_type() {
    let index = shop(
        "en",
        &[
            "Ribcage Jean - Washed Black | Bottoms",
            "Slim Jeans in Navy | Bottoms | Soft cotton | | vegan",
            "The Boyfriend | Jeans | | | jeans",
            "Cotton Top | Tops | | pink | jeans and a nice top,vegan",
            "Cami | Tops | Wear it with jeans | black | black jeans",
            "Jeans Belt | Belts | | | jeans",
        ],
    );
    let jeans = [
        "Ribcage Jean - Washed Black",
        "Slim Jeans in Navy",
        "The Boyfriend",
    ];
    for text in ["jeans", "jean"] {
        assert_eq!(sorted(&index, text), jeans, "{text}");
        assert_eq!(index.search(&query(text)).unwrap().similar.len(), 3);
    }
    for text in ["black jeans", "jeans black"] {
        assert_eq!(search(&index, text), [jeans[0]], "{text}");
    }
    for text in ["vegan jeans", "cotton jeans"] {
        assert_eq!(search(&index, text), [jeans[1]], "{text}");
    }
    for text in ["pink jeans", "jeans pink"] {
        assert_eq!(sorted(&index, text), [&["-pink"][..], &jeans].concat());
        assert_eq!(
            similar(&index.search(&query(text)).unwrap())[0],
            "Cotton Top"
        );
    }
    assert_eq!(search(&index, "vegan").len(), 2);
    assert_eq!(search(&index, "jeans and a nice top"), ["Cotton Top"]);
    assert_eq!(index.search(&broad_query("jeans")).unwrap().total, 6);
}

#[test]
fn a_type_is_recognized_before_colors_and_sizes() {
    let index = shop(
        "en",
        &[
            "Luna Dress Black | Women",
            "Mia Dress Dark Green | Women",
            "Skirt | Women | | red | brunch dress,dressy",
            "Daily Moisturizer SPF 30 50ml | Skin",
            "Night Moisturizer 1.7 fl oz | Skin",
            "Lip Balm | Skin | | | moisturizer",
            "Oslo Table Oak | Dining",
            "Pine Table: 180 cm | Garden",
            "Bar Chair | Dining | | | | Furniture/Chairs/Table & Bar Stools",
        ],
    );
    for (text, other) in [
        ("dresses", "Skirt"),
        ("red dress", "Skirt"),
        ("moisturizer", "Lip Balm"),
        ("table", "Bar Chair"),
    ] {
        let results = index.search(&query(text)).unwrap();
        assert_eq!(results.total, 2, "{text}");
        assert_eq!(similar(&results), [other], "{text}");
    }
    assert_eq!(search(&index, "stools"), ["Bar Chair"]);
}

#[test]
fn a_property_at_the_end_of_a_few_names_keeps_its_tags() {
    let lines = [
        &[
            "Protein Bar Vegan",
            "Shirt Linen",
            "Tee - Washed Black",
            "Boot Waterproof",
        ]
        .repeat(3)[..],
        &["Bag | | | | vegan,linen,black"],
        &["Coat | | | | waterproof"; 31],
    ];
    let index = shop("en", &lines.concat());
    for (text, total) in [("vegan", 4), ("linen", 4), ("black", 4), ("waterproof", 34)] {
        assert_eq!(search(&index, text).len(), total, "{text}");
    }
    let lines = [&["Slim Jean | Jeans"; 3][..], &["Top | | | | jeans"; 31]];
    assert_eq!(search(&shop("en", &lines.concat()), "jeans").len(), 3);
}

#[test]
fn a_few_products_of_a_type_outweigh_any_number_of_tags() {
    for (moisturizers, balms) in [(4, 40), (4, 41), (2, 50)] {
        let lines = [
            vec!["Daily Moisturizer | Skin"; moisturizers],
            vec!["Lip Balm | Skin | | | moisturizer,vegan"; balms],
        ];
        let index = shop("en", &lines.concat());
        assert_eq!(search(&index, "moisturizer").len(), moisturizers);
        assert_eq!(search(&index, "vegan").len(), balms);
    }
}

#[test]
fn a_common_claim_keeps_its_tags_in_any_language() {
    let lines = [&["Chokladkaka Vegan"; 3][..], &["Tvål | | | | vegan"; 31]];
    assert_eq!(search(&shop("sv", &lines.concat()), "vegan").len(), 34);
    let lines = [&["Rain Jacket Kids"; 3][..], &["Soap | | | | kids"; 31]];
    assert_eq!(search(&shop("en", &lines.concat()), "kids").len(), 34);
}

#[test]
fn tags_still_find_a_type_that_no_name_has() {
    let lines = [
        &["Oxford Shirt", "Body Wash", "Midi Dress"].repeat(5)[..],
        &[
            "Tee | | | | t-shirts",
            "Cleanser | | | | face wash",
            "Derby | Shoes | | | dress",
        ],
    ];
    let index = shop("en", &lines.concat());
    assert_eq!(search(&index, "t-shirt"), ["Tee"]);
    assert_eq!(search(&index, "face wash"), ["Cleanser"]);
    assert_eq!(search(&index, "dress shoes"), ["Derby"]);
}

#[test]
fn neither_a_draft_nor_a_later_product_hides_matches_in_tags() {
    let lines = ["Slim Jeans", "Top | | | | jeans", "Wide Leg Jeans"];
    let [slim, top, wide] = [0, 1, 2].map(|id| parse((id, &lines[id])));
    let before = index_with(Analyzer::default(), &[slim, top, draft(wide)]);
    let mut paged = Query {
        limit: 1,
        ..query("jeans")
    };
    paged.after = before.search(&paged).unwrap().next;
    assert_eq!(
        all_items(&shop("en", &lines), paged),
        ["Wide Leg Jeans", "Top"]
    );
}

#[test]
fn a_sign_at_the_end_of_a_word_names_another_product() {
    let index = shop(
        "en",
        &[
            "Galaxy S24",
            "Galaxy S24+",
            "Case for S24 Plus",
            "Cover | | | S24+",
            "Galaxy S23",
            "Learning C in a week",
            "Learning C++17",
            "Learning C#",
            "Lotion SPF 50",
            "Lotion SPF50+",
            "Spray SPF 50+",
            "Salt and pepper",
            "Hydrate+ serum",
        ],
    );
    for (text, expected) in [
        ("s24+", &["Galaxy S24+", "Case for S24 Plus", "Cover"][..]),
        ("galaxy s24+", &["Galaxy S24+"]),
        ("galaxy s24 plus", &["Galaxy S24+"]),
        ("galaxy s24", &["Galaxy S24", "Galaxy S24+"]),
        ("s23+", &["Galaxy S23"]),
        ("c++", &["Learning C++17"]),
        ("learning c#", &["Learning C#"]),
        ("C♯", &["Learning C#"]),
        (
            "c",
            &["Learning C in a week", "Learning C#", "Learning C++17"],
        ),
        ("spf 50+", &["Spray SPF 50+", "Lotion SPF50+"]),
        ("spf50+", &["Lotion SPF50+", "Spray SPF 50+"]),
        ("salt+pepper", &["Salt and pepper"]),
        ("hydarte", &["Hydrate+ serum", "+hydrate"]),
    ] {
        assert_eq!(search(&index, text), expected, "{text}");
    }
    assert_eq!(
        similar(&index.search(&query("s24+")).unwrap()),
        ["Galaxy S24"]
    );
}

#[test]
fn a_category_confirms_a_type_in_the_middle_of_names() {
    let index = shop(
        "en",
        &[
            "Mila Jeans Mid Wash | Jeans",
            "Kai Jeans Wide Leg | Jeans",
            "Top | Tops | | | jeans and a nice top",
        ],
    );
    assert_eq!(
        sorted(&index, "jeans"),
        ["Kai Jeans Wide Leg", "Mila Jeans Mid Wash"]
    );
}

#[test]
fn a_theme_keeps_its_tags_although_it_has_a_category() {
    let index = shop(
        "en",
        &[
            "Christmas Mug | Christmas",
            "Red Christmas Candle | Christmas",
            "Reindeer Socks | Socks | | | christmas",
            "Star Lamp | Lamps | | | christmas gifts",
        ],
    );
    assert_eq!(search(&index, "christmas").len(), 4);
}

#[test]
fn two_products_of_a_type_outweigh_many_that_go_with_it() {
    let lines = [
        &["Slim Jeans", "Dining Table", "Table Lamp", "Table Runner"].repeat(2)[..],
        &["Top | | | | jeans and a nice top"; 31],
        &["Bar Chair | Dining | | | | Furniture/Chairs/Table & Bar Stools"],
    ];
    let index = shop("en", &lines.concat());
    assert_eq!(search(&index, "jeans"), ["Slim Jeans"; 2]);
    assert_eq!(
        similar(&index.search(&query("table")).unwrap()),
        ["Bar Chair"]
    );
}

#[test]
fn a_tag_completes_the_name_that_a_shopper_asks_for() {
    let index = shop(
        "en",
        &[
            "Slim Jeans",
            "Wide Jeans",
            "501 Original | | | | jeans",
            "Slim Pink Top | | | | jeans",
        ],
    );
    assert_eq!(search(&index, "501 jeans"), ["501 Original"]);
    assert_eq!(search(&index, "slim jeans"), ["Slim Jeans"]);
    assert_eq!(
        sorted(&index, "pink jeans"),
        ["-pink", "Slim Jeans", "Wide Jeans"]
    );
}

#[test]
fn a_claim_of_two_words_keeps_its_tags() {
    let index = shop(
        "en",
        &[
            "Oat Bread Gluten Free",
            "Pasta - Gluten Free",
            "Rice | | | | gluten free",
        ],
    );
    assert_eq!(search(&index, "gluten free").len(), 3);
}
