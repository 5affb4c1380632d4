//! Random shops, whose exports are cut by products and by columns.

use proptest::collection::vec;
use proptest::prelude::any;
use proptest::strategy::{Strategy as _, ValueTree as _};
use proptest::test_runner::TestRunner;
use serde_json::Value;
use stanchion_testkit::small_or_large;

use super::{clear, import, read_variants};
use crate::shop::Shop;

/// Number of shops of each format in a large run. Raise it after a change of the import.
const SHOPS: u32 = 4;
/// Number of subsets of the columns of each shop.
const SUBSETS: usize = 25;

const SHOPIFY: &str = "Handle,Title,Variant SKU,Option1 Name,Option1 Value,Option2 Name,Option2 Value,Body (HTML),Vendor,Type,\
    Product Category,Tags,Status,Published,Variant Price,Variant Compare At Price,Variant Grams,Variant Barcode,Cost per item,\
    Variant Inventory Tracker,Variant Inventory Qty,Variant Inventory Policy,Image Src,Image Position,Image Alt Text,Variant Image";
const WOOCOMMERCE: &str = "ID,Type,SKU,Name,Parent,Attribute 1 name,Attribute 1 value(s),Attribute 2 name,Attribute 2 value(s),\
    Attribute 1 visible,Attribute 2 visible,Short description,Description,Categories,Tags,Published,Visibility in catalog,\
    Regular price,Sale price,Date sale price starts,Date sale price ends,Weight (kg),In stock?,Stock,Backorders allowed?,Images,\
    Position,Meta: note";

type Row = Vec<String>;
/// Generates the rows of the product with a number.
type Generator = fn(&mut Random, usize) -> Vec<Row>;

struct Random(std::vec::IntoIter<u16>);

impl Random {
    fn roll(&mut self, sides: usize) -> usize {
        usize::from(self.0.next().unwrap()) % sides
    }

    /// Chooses one of the alternatives `a|b` in each cell of `a|b,c|d`.
    fn row(&mut self, cells: &str) -> Row {
        let choose = |cell: &str| {
            let choices: Vec<_> = cell.split('|').collect();
            choices[self.roll(choices.len())].replace(';', ",")
        };
        cells.split(',').map(choose).collect()
    }
}

fn shopify(dice: &mut Random, n: usize) -> Vec<Row> {
    let variants = 1 + dice.roll(3);
    let has_colors = dice.roll(2) == 1;
    let mut rows = Vec::new();
    for at in 0..variants {
        let (title, product) = match at {
            0 => (
                format!("Product {n}"),
                "|Text,|Acme,|Hats,|Wear > Hats,|a;b,active|active|draft|archived,true|true|false",
            ),
            _ => (String::new(), ",,,,,,"),
        };
        let (size, color) = [("S", "Red"), ("S", "Blue"), ("M", "Red")][at];
        let options = match (variants, has_colors, at) {
            (1, ..) => "Title,Default Title,,".to_owned(),
            (_, true, 0) => format!("Size,{size},Color,{color}"),
            (_, true, _) => format!(",{size},,{color}"),
            (_, false, 0) => "Size,0,,".to_owned(),
            (_, false, _) => format!(",{at},,"),
        };
        let image = format!("https://images.invalid/{n}-");
        let own = if variants == 1 { "0" } else { "own" };
        rows.push(dice.row(&format!(
            "p{n},{title},|100|200|S{n}-{at}|S{n}-{at},{options},{product},0|10|20|30,|5|25|40,0|250,|4006381333931,|3,\
             |shopify|shopify,0|7|70,deny|deny|continue,{image}{at},{},|Alt,||{image}0|{image}{own}",
            variants - at
        )));
    }
    rows
}

fn woocommerce(dice: &mut Random, n: usize) -> Vec<Row> {
    let id = 10 * n + 10;
    let variations = [0, 0, 2, 3][dice.roll(4)];
    let prices = "20|20|30|,|15,||2001-01-01|2999-01-01,||2002-01-01";
    let image = format!("https://images.invalid/{n}-");
    let (kind, attributes, own_prices) = match variations {
        0 => ("simple|simple|external", "Maker,|Acme,,", prices),
        _ => ("variable", "Size,0;1;2,Color,Red;Blue", ",,,"),
    };
    let stocks = [
        "1,,0",
        "1,,0",
        "0,,0",
        "1,8,0",
        "0,0,0",
        "1,8,1",
        "backorder,0,1",
    ];
    let stock = stocks[dice.roll(stocks.len())];
    let mut rows = vec![dice.row(&format!(
        "{id},{kind},|P{n}|P{n},Ring|Product {n},,{attributes},0|1,0|1,|Short,|Long,|Hats|Hats;Sale,|a;b,1|1|0|-1,\
         visible|visible|hidden,{own_prices},|1.5,{stock},|{image}a;{image}b,0,|Note"
    ))];
    let name = rows[0][3].clone();
    for at in 0..variations {
        let stock = stocks[dice.roll(stocks.len())];
        rows.push(dice.row(&format!(
            "{},variation,|V{n}-{at}|V{n}-{at},{name} - {at},id:{id},Size,{at},Color,|Red,,,,|Own,,,1|1|0,visible,{prices},|2,\
             {stock},|{image}{at},{},|Mine",
            id + at + 1,
            variations - at
        )));
    }
    rows
}

fn file(header: &str, products: &[Vec<Row>], columns: &[usize]) -> String {
    let header: Vec<_> = header.split(',').map(str::to_owned).collect();
    let line = |row: &Row| {
        columns
            .iter()
            .map(|at| format!("\"{}\"", row[*at]))
            .collect::<Vec<_>>()
    };
    let rows = [&header].into_iter().chain(products.iter().flatten());
    rows.map(|row| line(row).join(","))
        .collect::<Vec<_>>()
        .join("\n")
}

/// Imports a file, and returns its response if a row or the whole file was rejected.
async fn rejection(shop: &Shop, file: &str) -> Option<Vec<Value>> {
    let report = import(shop, "currency=EUR", file).await;
    (report.last().unwrap()["summary"]["failed"] != 0).then_some(report)
}

/// Checks the property. The first `identifying` columns of `header` identify every row.
async fn check(header: &str, identifying: usize, product: Generator) {
    let shop = Shop::start().await;
    let mut runner = TestRunner::deterministic();
    let all: Vec<_> = (0..header.split(',').count()).collect();
    for _ in 0..small_or_large(1, SHOPS) {
        let numbers = vec(any::<u16>(), 2_000).new_tree(&mut runner).unwrap();
        let mut dice = Random(numbers.current().into_iter());
        let products: Vec<_> = (0..5).map(|n| product(&mut dice, n)).collect();
        let whole = file(header, &products, &all);
        assert_eq!(rejection(&shop, &whole).await, None, "{whole}");
        let expected = read_variants(&shop).await;
        let assert_same = async |last: &str| {
            let found = read_variants(&shop).await;
            for (found, expected) in found.values().zip(expected.values()) {
                assert!(
                    found == expected,
                    "{whole}\n\n{last}\n\n{found}\n{expected}"
                );
            }
            assert_eq!(found.len(), expected.len(), "{whole}\n\n{last}");
        };
        for _ in 0..SUBSETS {
            let kept = [0, 1, 3, identifying][dice.roll(4)];
            let rarity = 2 + dice.roll(3);
            let mut columns = all.clone();
            columns.retain(|at| dice.roll(rarity) == 0 || *at < kept);
            // A description cannot be changed in part.
            let header_at = |name: &str| header.split(',').position(|column| column == name);
            let descriptions = ["Short description", "Description"].map(header_at);
            if kept == identifying && !descriptions.iter().flatten().all(|at| columns.contains(at))
            {
                columns.retain(|at| !descriptions.contains(&Some(*at)));
            }
            let subset = file(header, &products, &columns);
            let rejection = rejection(&shop, &subset).await;
            // Without prices the file is a list, which fails for a quantity that the whole export
            // did not count.
            let mut prices = ["Variant Price", "Regular price"]
                .into_iter()
                .filter_map(header_at);
            let is_list = prices.all(|at| !columns.contains(&at));
            let is_expected = |line: &Value| {
                line["summary"].is_object() || (is_list && line.to_string().contains("--set-stock"))
            };
            assert!(
                rejection.iter().flatten().all(is_expected) || kept < identifying,
                "{whole}\n\n{subset}\n\n{rejection:?}"
            );
            assert_same(&subset).await;
        }
        clear(&shop).await;
        let parts = products.chunks(1 + dice.roll(3));
        let parts: Vec<_> = parts.map(|part| file(header, part, &all)).collect();
        for part in parts.iter().chain(parts.iter().rev()) {
            assert_eq!(rejection(&shop, part).await, None, "{whole}\n\n{part}");
        }
        assert_same(&parts.join("\n\n")).await;
        clear(&shop).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn parts_of_a_shopify_export_give_the_catalog_of_the_whole() {
    check(SHOPIFY, 7, shopify).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn parts_of_a_woocommerce_export_give_the_catalog_of_the_whole() {
    check(WOOCOMMERCE, 9, woocommerce).await;
}
