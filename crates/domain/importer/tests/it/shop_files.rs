//! Each `NAME.CURRENCY.csv` in `shop_files` has its result in a `.txt` file, which
//! `STANCHION_BLESS=1` writes.

mod checked;

use std::collections::BTreeSet;
use std::fs;
use std::iter::repeat;

use serde_json::{Value, json};
use stanchion_catalog::Product;
use stanchion_importer::shop_file::{
    Inventory, Mapping, Sheet, ShopFileError, ShopProduct, detect,
};
use stanchion_importer::{Plan, StatedQuantity};
use stanchion_testkit::small_or_large;

use self::checked::{read, save};

const SHOPIFY: &str = include_str!("shop_files/shopify.EUR.csv");
const WOOCOMMERCE: &str = include_str!("shop_files/woocommerce.USD.csv");
const GUIDE: &str = include_str!("../../../../../docs/moving.md");

/// Imports drafts into a catalog, and returns each plan with the product that it has written.
fn import(catalog: &mut Vec<Product>, drafts: &[ShopProduct]) -> Vec<(Plan, Option<Product>)> {
    let mut results = Vec::new();
    for draft in drafts {
        let mut plan = draft.plan_for(catalog);
        let current = catalog
            .iter()
            .find(|product| Some(product.id) == plan.product);
        let written = plan.input.take().and_then(|input| save(current, &input));
        if let Some(new) = &written {
            catalog.retain(|product| product.id != new.id);
            catalog.push(new.clone());
        }
        results.push((plan, written));
    }
    results
}

/// Imports a file into an empty catalog.
fn created(file: &str) -> Vec<Product> {
    let mut catalog = Vec::new();
    import(&mut catalog, &read(file.as_bytes(), "EUR").unwrap().0);
    catalog
}

/// Describes a new product in one line, and then each of its variants, rejected rows and warnings.
fn describe(plan: &Plan, product: Option<&Product>) -> Vec<Value> {
    let mut lines = Vec::new();
    if let Some(product) = product {
        let links = plan.gallery.iter().flat_map(|gallery| &gallery.images);
        let images: Vec<_> = links
            .map(|image| json!([image.url, image.alt, image.skus]))
            .collect();
        lines.push(
            json!({"product": product.fields, "origin": product.fields.origin, "images": images}),
        );
    }
    for variant in product.iter().flat_map(|product| &product.variants) {
        let fields = &variant.fields;
        let row = plan
            .rows
            .iter()
            .find(|row| row.sku.as_ref() == Some(&fields.sku));
        let line = row.map(|row| row.line);
        let mut described =
            json!({"line": line, "variant": fields, "origin": fields.origin, "quantity": null});
        if let Some((_, stock)) = plan
            .stocks
            .iter()
            .find(|(_, stock)| stock.sku == fields.sku)
        {
            if let Some(StatedQuantity::Available(units)) = stock.quantity {
                described["quantity"] = units.into();
            }
            if stock.backorders == Some(true) {
                described["backorders"] = true.into();
            }
        }
        lines.push(described);
    }
    lines.extend(plan.rejected.iter().map(|row| json!(row)));
    lines.extend(plan.warnings.iter().map(|warning| json!(warning)));
    lines
}

#[test]
fn each_file_has_the_expected_result() {
    let mut all = String::new();
    for entry in fs::read_dir("tests/it/shop_files").unwrap() {
        let path = entry.unwrap().path();
        let Some(stem) = path.to_str().unwrap().strip_suffix(".csv") else {
            continue;
        };
        let file = fs::read(&path).unwrap();
        let format = detect(&file, &Mapping::default()).map_err(|error| error.to_string());
        let mut lines = vec![format!("{format:?}")];
        if let Ok((products, mut report)) = read(&file, &stem[stem.len() - 3..]) {
            let mut catalog = Vec::new();
            for (plan, product) in import(&mut catalog, &products) {
                lines.extend(
                    describe(&plan, product.as_ref())
                        .iter()
                        .map(Value::to_string),
                );
            }
            for (_, written) in import(&mut catalog, &products) {
                assert_eq!(written, None, "the second import of {stem} writes");
            }
            lines.extend(
                report
                    .warnings
                    .drain(..)
                    .map(|warning| json!(warning).to_string()),
            );
            report.columns.retain(|column| column.proposal.is_some());
            lines.push(json!(report).to_string());
        }
        let result = lines.join("\n") + "\n";
        let path = path.with_extension("txt");
        if std::env::var_os("STANCHION_BLESS").is_some() {
            fs::write(&path, &result).unwrap();
        }
        assert_eq!(result, fs::read_to_string(path).unwrap(), "{stem}");
        all += &result;
    }
    for line in include_str!("../../src/shop_file/warnings.txt").lines() {
        let (kind, message) = line.split_once(": ").unwrap();
        assert!(all.contains(message), "no file has the warning {kind}");
        assert!(GUIDE.contains(&format!("`{kind}`")), "{kind}");
    }
    for line in include_str!("../../src/import/warnings.txt").lines() {
        let (kind, _) = line.split_once(": ").unwrap();
        assert!(GUIDE.contains(&format!("`{kind}`")), "{kind}");
    }
}

#[test]
fn the_format_that_explains_the_most_columns_wins() {
    use stanchion_importer::shop_file::Format::{Shopify, Stanchion, WooCommerce};
    for (header, expected) in [
        ("sku,price,stock", Some(Stanchion)),
        ("sku,price,brand", Some(Stanchion)),
        ("SKU,Price,Brand,Type,Tags", Some(Stanchion)),
        ("sku,price,Variant notes", Some(Stanchion)),
        ("sku,name,regular_price,quantity,handle", Some(Stanchion)),
        ("SKU,Name,Regular price", Some(WooCommerce)),
        ("Type,SKU,Name,Regular price,Status", Some(WooCommerce)),
        ("Handle,SKU,Price", Some(Shopify)),
        ("Variant SKU,Variant Price", Some(Shopify)),
        ("sku,name,regular_price,status,type", Some(Stanchion)),
        ("sku,regular_price,type", Some(Stanchion)),
        ("Handle,SKU,Price,Cost,Stock", None),
        ("SKU,Name", Some(Stanchion)),
        ("SKU,Name,Categories", None),
        ("Title,SKU,Type,Tags", None),
    ] {
        let found = detect(header.as_bytes(), &Mapping::default());
        assert_eq!(found.ok(), expected.map(Some), "{header}");
    }
}

#[test]
fn a_file_that_is_neither_an_export_nor_a_list_is_refused_until_it_is_mapped() {
    for (header, advice, column) in [
        ("Handle,Price,Status", "`Title`", "Status"),
        ("Handle,Price,Image Src", "`Title`", "Image Src"),
        ("Type,SKU,Regular price", "`Name`", "Type"),
        ("ID,Type,Name,Regular price", "`SKU`", "Type"),
    ] {
        let mut mapping = Mapping::default();
        let error = detect(header.as_bytes(), &mapping).unwrap_err();
        assert!(error.to_string().contains(advice), "{error}");
        mapping.columns = vec![format!("{column}=ignore").parse().unwrap()];
        assert!(detect(header.as_bytes(), &mapping).is_ok(), "{header}");
    }
}

#[test]
fn a_list_changes_stored_variants_and_adds_none() {
    let header = "Handle,Option1 Name,Option1 Value,Price";
    let mut catalog = created(&format!("{header},Title\ntee,Size,S,9,Tee\ntee,,M,9,"));
    let list = format!("{header}\ntee,,M,8\ntee,Size,S,7\ntee,,L,6");
    let results = import(&mut catalog, &read(list.as_bytes(), "EUR").unwrap().0);
    let rejected = json!(results[0].0.rejected).to_string();
    assert!(rejected.contains("`Title`"), "{rejected}");
    let variants = catalog[0].variants.iter();
    let prices: BTreeSet<_> = variants
        .map(|new| (&*new.fields.sku, new.fields.regular_price))
        .collect();
    assert_eq!(prices, [("tee_S", 700), ("tee_M", 800)].into());
}

#[test]
fn a_row_whose_quote_is_never_closed_is_rejected() {
    for (end, products) in [("", 0), ("\nb,B,9,x\n", 0), ("\"", 1), ("\"\r", 1)] {
        let file = format!("Handle,Title,Price,Tags\na,A,9,\"big{end}");
        assert_eq!(created(&file).len(), products, "{file}");
    }
}

#[test]
fn a_row_that_is_cut_off_in_its_price_or_status_is_rejected() {
    for (end, products) in [("1", 1), ("10,act", 1), ("10\n", 2), ("10,active", 2)] {
        let file = format!("Handle,Title,Price,Status\na,A,9,active\nb,B,{end}");
        assert_eq!(created(&file).len(), products, "{file}");
    }
}

#[test]
fn a_changed_handle_stands_for_the_original_in_every_import() {
    let mut catalog = created("Handle,Title,SKU,Price,Status\nring,Ring,R1,9,active");
    let original = catalog[0].id;
    let (drafts, _) = read(
        b"Handle,Title,SKU,Price,Status\ngold,Ring,R1,9,active",
        "EUR",
    )
    .unwrap();
    for _ in 0..2 {
        assert_eq!(import(&mut catalog, &drafts)[0].0.twin, Some(original));
    }
}

#[test]
fn no_price_or_quantity_is_dropped() {
    for (file, named) in [
        ("Handle,SKU,Price: EUR\na,A,9", "`Price: EUR`"),
        ("Handle,Price,Lager\na,9,4", "`Lager`"),
        ("Handle,Price,New price / EUR\na,9,4", "`New price / EUR`"),
        ("Handle,Net price,Qty\na,9,\nb,,4", "`Net price`, `Qty`"),
    ] {
        let error = read(file.as_bytes(), "EUR").unwrap_err().to_string();
        assert!(error.contains(named), "{error}");
    }
    let file = "Handle,Title,Option1 Value,SKU,Location,On hand,New price\na,A,,A,Shop,1,9";
    let opened = Inventory::open(vec![std::io::Cursor::new(file)], &Mapping::default());
    assert!(opened.err().unwrap().to_string().contains("`New price`"));
}

#[test]
fn a_full_export_reports_the_amounts_beside_its_own() {
    let shopify = (
        "Handle,Title,Body (HTML),Variant Price,Variant Inventory Qty",
        "a,A,,9,1",
    );
    let woocommerce = (
        "Typ,Artikelnummer,Name,Bilder,Regulärer Preis,Bestand",
        "simple,A,A,,9,1",
    );
    for ((header, row), further) in [
        (shopify, "Compare At Price / Canada"),
        (shopify, "Unit Price Total Measure"),
        (shopify, "Variant Inventory Adjust"),
        (shopify, "Inventory Available: Shop"),
        (woocommerce, "Unit price regular"),
        (woocommerce, "Wholesale price"),
        (woocommerce, "Geringe Lagermenge"),
    ] {
        let file = format!("{header},{further}\n{row},5");
        let (_, report) = read(file.as_bytes(), "EUR").unwrap();
        assert_eq!(report.ignored_columns, [further]);
    }
}

#[test]
fn each_column_with_unexplained_numbers_gets_a_proposal() {
    for (file, expected) in [
        (
            "sku,price,Amount,Note,QOH,Code\nA,9,4.50 EUR,Shelf 3,,036000291452\nB,9,,2030-01-01,7,",
            "Amount=ignore QOH=ignore",
        ),
        (
            "sku,price,Stock status,Qty,Count\nA,9,low,4 boxes,2",
            "Qty=quantity Count=ignore",
        ),
        (
            "sku,price,QOH,Note,Rest,Span\nA,9,12 pcs,Unit 12,3Stk.,12 cm",
            "QOH=ignore Rest=ignore",
        ),
        ("sku,name,New\nA,Lamp,€5.00", "New=ignore"),
        ("sku,name,\nA,Lamp,17.00", "=ignore"),
        (
            "Handle,Title,Body (HTML),Price,Qty\na,A,,9,8",
            "Qty=quantity",
        ),
    ] {
        let error = if file.starts_with("sku") {
            Sheet::open(vec![std::io::Cursor::new(file)], &Mapping::default()).err()
        } else {
            read(file.as_bytes(), "EUR").err()
        };
        let Some(ShopFileError::Columns { columns, .. }) = error else {
            panic!("{file} is accepted");
        };
        let proposals: Vec<_> = columns
            .into_iter()
            .filter_map(|column| Some(format!("{}={}", column.header, column.proposal?)))
            .collect();
        assert_eq!(proposals.join(" "), expected);
    }
}

#[test]
fn text_that_a_style_hid_is_reported() {
    for (style, hides) in [
        ("opacity:0", true),
        ("font-size: 0px", true),
        ("DISPLAY : NONE", true),
        ("font-size:0.8em", false),
    ] {
        let file = format!("Handle,Title,Price,Body\na,A,9,<p style='{style}'>Old</p>");
        let (_, report) = read(file.as_bytes(), "EUR").unwrap();
        let mut kinds = report.warnings.iter().map(|warning| &warning.kind);
        assert_eq!(kinds.any(|kind| kind == "removed_style"), hides, "{style}");
    }
}

#[test]
fn an_seo_text_comes_from_the_plugin_that_has_one() {
    for (cells, expected) in [
        ("Old,New", "Old"),
        (",New", "New"),
        ("%%title%%,New", "New"),
    ] {
        let header = "Type,SKU,Name,Regular price,Meta: _yoast_wpseo_title,Meta: rank_math_title";
        let products = created(&format!("{header}\nsimple,A,Lamp,9,{cells}"));
        assert_eq!(products[0].fields.seo_title.as_deref(), Some(expected));
    }
}

#[test]
fn a_sale_keeps_its_times_and_an_unknown_time_zone_is_reported() {
    // The cells of the start and the end, their times in UTC, and the warning.
    let zone = Some("sale_time_zone");
    for (cells, expected, warning) in [
        (
            "2031-05-01 18:00:00,2031-05-01 20:00:00",
            Some(["01T18:00", "01T20:00"]),
            zone,
        ),
        (
            "2031-05-01 9:30,2031-05-02 0:00",
            Some(["01T09:30", "02T00:00"]),
            zone,
        ),
        (
            "2031-05-01 0:00:00,2031-05-01 23:59:59",
            Some(["01T00:00", "02T00:00"]),
            zone,
        ),
        (
            "2031-05-01,2031-05-01",
            Some(["01T00:00", "02T00:00"]),
            zone,
        ),
        (
            "2031-05-01T18:00:00Z,2031-05-01 23:59",
            Some(["01T18:00", "02T00:00"]),
            zone,
        ),
        (
            "2031-05-01 18:00:00+02:00,2031-05-01 23:59:59-05:00",
            Some(["01T16:00", "02T05:00"]),
            None,
        ),
        (
            "2031-05-01 20:00:00,2031-05-01 18:00:00",
            None,
            Some("invalid_value"),
        ),
        ("2031-05-01 6:00 PM,2031-05-02", None, Some("invalid_value")),
    ] {
        let header =
            "Type,SKU,Name,Regular price,Sale price,Date sale price starts,Date sale price ends";
        let file = format!("{header}\nsimple,A,Lamp,20,15,{cells}");
        let sale = created(&file)[0].variants[0].fields.sale;
        let expected =
            expected.map(|times| times.map(|time| format!("2031-05-{time}:00Z").parse().ok()));
        assert_eq!(
            sale.map(|sale| [sale.starts_at, sale.ends_at]),
            expected,
            "{cells}"
        );
        let (_, report) = read(file.as_bytes(), "EUR").unwrap();
        let mut kinds = report.warnings.iter().map(|warning| &*warning.kind);
        assert_eq!(
            kinds.find(|kind| *kind != "no_quantity"),
            warning,
            "{cells}"
        );
    }
}

#[test]
fn proposals_keep_the_meaning_of_known_headers() {
    for (header, expected) in [
        ("Artikelnummer,Name,Veröffentlicht,Regulärer Preis", ""),
        (
            "SKU,Tags,In stock?,Date sale price starts,Sale price",
            "SKU,Date sale price starts,Sale price",
        ),
    ] {
        let Err(ShopFileError::Columns { mut columns, .. }) =
            detect(header.as_bytes(), &Mapping::default())
        else {
            panic!("{header} is accepted");
        };
        columns.retain(|column| column.proposal.is_some());
        let proposed: Vec<_> = columns.into_iter().map(|column| column.header).collect();
        assert_eq!(proposed.join(","), expected);
    }
}

#[test]
fn a_mapping_is_bounded() {
    for (count, is_accepted) in [(1_000, true), (1_001, false)] {
        let mapping = Mapping {
            format: None,
            columns: vec!["note=ignore".parse().unwrap(); count],
        };
        assert_eq!(detect(b"sku,price,note", &mapping).is_ok(), is_accepted);
    }
}

#[test]
fn each_layout_of_an_inventory_export_states_only_what_it_knows() {
    // The available, committed and unavailable units, and whether the first ones may include the
    // others.
    for (columns, cells, expected) in [
        ("Shop", "7", (7, None, None, false)),
        ("Location,On hand", "Shop,10", (10, None, None, true)),
        ("Location,Available", "Shop,-2", (-2, None, None, false)),
        (
            "Location,Available,On hand",
            "Shop,7,10",
            (7, None, None, false),
        ),
        (
            "Location,Committed,Available,On hand",
            "Shop,2,7,10",
            (7, Some(2), Some(1), false),
        ),
        (
            "Location,Unavailable,Available,On hand",
            "Shop,1,7,10",
            (7, Some(2), Some(1), false),
        ),
        (
            "Location,Unavailable,Committed,Available,On hand (current),On hand (new)",
            "Shop,1,2,7,10,20",
            (17, Some(2), Some(1), false),
        ),
    ] {
        let file = format!("Handle,Title,SKU,HS Code,COO,{columns}\nmug,Mug,,,,{cells}");
        let mut rows =
            Inventory::open(vec![std::io::Cursor::new(file)], &Mapping::default()).unwrap();
        let row = rows.next().unwrap().unwrap().unwrap();
        let level = row.levels[0].1.unwrap();
        let found = (
            level.units,
            level.committed,
            level.unavailable,
            level.is_on_hand,
        );
        assert_eq!(found, expected, "{columns}");
    }
}

#[test]
fn slugs_and_derived_skus_do_not_depend_on_the_order_of_rows() {
    let rows = "tee,Tee,A+,,1 tee,,A*,,2 cap,Cap,,,3 cap™,Cap,,,4";
    let mut rows: Vec<_> = rows.split(' ').collect();
    let results = [(); 2].map(|()| {
        rows.reverse();
        let file = format!("Handle,Title,Option1 Value,SKU,Price\n{}", rows.join("\n"));
        let mut found = BTreeSet::new();
        for Product {
            fields, variants, ..
        } in created(&file)
        {
            for variant in variants {
                found.insert((
                    fields.slug.clone(),
                    variant.fields.sku,
                    variant.fields.regular_price,
                ));
            }
        }
        assert_eq!(found.len(), rows.len());
        found
    });
    assert_eq!(results[0], results[1]);
}

#[test]
fn products_and_rows_are_bounded() {
    let rows: String = (0..2_049).map(|n| format!("tee,Tee,{n},1\n")).collect();
    let file = format!("Handle,Title,Option1 Value,Price\n{rows}");
    let (drafts, report) = read(file.as_bytes(), "EUR").unwrap();
    assert_eq!((report.products, report.variants), (1, 2_048));
    assert_eq!(drafts[0].plan_for(&[]).rows.len(), 2_048);
    assert_eq!(drafts[1].plan_for(&[]).rejected[0].line, 2_050);
    let file = format!("Handle,Price\n\"{}", "x".repeat(17 << 20));
    let error = read(file.as_bytes(), "EUR").unwrap_err().to_string();
    assert!(error.starts_with("row 2 is longer than 16 MiB"), "{error}");
}

#[test]
fn a_large_description_gives_the_same_result_as_with_a_small_inline_image() {
    let woocommerce = "Type,SKU,Name,Regular price,Short description,Description\nsimple,A,A,1,";
    for start in ["Handle,Title,Price,Body (HTML)\na,A,1", woocommerce] {
        let [small, large] = [1, 14_000].map(|lines| {
            let image = format!("{}+/==\n", "QUJD".repeat(18)).repeat(lines);
            let html = format!("<p>Soft <img alt=Wool src='data:image/png;base64,{image}'> wool");
            let fields = created(&format!("{start},\"{html}\"\n")).remove(0).fields;
            (fields.description, fields.description_html)
        });
        assert_eq!(small.0, "Soft wool");
        assert_eq!(large, small);
    }
}

#[test]
fn a_description_beyond_the_limit_rejects_only_its_own_product_or_variation() {
    let text = "a".repeat((1 << 20) + 1);
    let shopify = format!(
        "Handle,Title,Body (HTML),Option1 Value,Price\na,A,{text},S,1\na,,,M,1\nb,B,Soft,,1\n"
    );
    let woocommerce = format!(
        "Type,SKU,Name,Parent,Regular price,Short description,Description\n\
        variable,A,A,,,,\nvariation,A1,A,A,1,,{text}\nvariation,A2,A,A,1,,\n"
    );
    for (file, lines) in [(shopify, vec![2, 3]), (woocommerce, vec![3])] {
        let (drafts, report) = read(file.as_bytes(), "EUR").unwrap();
        let plans = drafts.iter().map(|draft| draft.plan_for(&[]));
        let rejected: Vec<_> = plans.flat_map(|plan| plan.rejected).collect();
        let numbers: Vec<_> = rejected.iter().map(|row| row.line).collect();
        assert_eq!(numbers, lines);
        assert!(format!("{rejected:?}").contains("more than 1 MiB"));
        assert_eq!((report.products, report.variants), (1, 1));
    }
}

#[test]
fn no_value_in_any_cell_makes_an_invalid_product() {
    let words = |end: &str| (0..70).map(|n| format!("{n}{end}")).collect();
    let mut values = vec!["İ".repeat(10_001), words(","), words("a >"), "9".repeat(12)];
    let short = include_str!("shop_files/values.txt");
    values.extend(short.lines().map(str::to_owned));
    for file in [SHOPIFY, WOOCOMMERCE] {
        let mut reader = csv::Reader::from_reader(file.as_bytes());
        let header = reader.headers().unwrap().clone();
        let rows: Vec<_> = reader.records().flatten().take(3).collect();
        // The small form still tries each column and each value, but not all their pairs.
        let step = small_or_large(8, 1);
        let values_of = |column| values.iter().skip(column % step).step_by(step);
        for (column, value) in (0..header.len()).flat_map(|at| repeat(at).zip(values_of(at))) {
            let mut writer = csv::Writer::from_writer(Vec::new());
            writer.write_record(&header).unwrap();
            for row in &rows {
                let mut cells: Vec<_> = row.into_iter().collect();
                cells[column] = value;
                writer.write_record(cells).unwrap();
            }
            read(&writer.into_inner().unwrap(), "KWD").unwrap();
        }
    }
}
