use std::sync::mpsc;
use std::time::Duration;

use stanchion_kernel::Entropy;
use stanchion_testkit::small_or_large;

use super::*;

/// Pieces of HTML that make the parser repair something. `#` stands for a running number.
const PIECES: [&str; 24] = [
    "<p>x",
    "<p>",
    "</p>",
    "<b a#>",
    "</b>",
    "<font size=#>",
    "<a href='/#'>",
    "</a>",
    "<div>",
    "</div>",
    "<li>one &amp; two\n",
    "<table>",
    "<td>",
    "</table>",
    "<button>",
    "<select><option>",
    "<template>",
    "<svg><title>",
    "<math><annotation-xml encoding=text/html>",
    "<html a#>",
    "<script>a<b</script>",
    "<!--#-->",
    "<i ",
    "a#=\"&\" ",
];

/// Repeats a piece, with another number in place of `#` each time.
fn numbered(piece: &str, count: u64) -> String {
    (0..count)
        .map(|number| piece.replace('#', &number.to_string()))
        .collect()
}

fn random_html(entropy: &Entropy, pieces: usize, max_repeats: u64) -> String {
    let run = |_| {
        let piece = PIECES[entropy.below(PIECES.len() as u64) as usize];
        numbered(piece, 1 + entropy.below(max_repeats))
    };
    (0..pieces).map(run).collect()
}

fn sanitize_without_bounds(html: &str) -> String {
    (0..MAX_PASSES).fold(html.to_owned(), |html, _| {
        SANITIZER.clean(&html).to_string().trim().to_owned()
    })
}

#[test]
fn formatting_stays_and_everything_active_goes() {
    let table = r#"<table><tbody><tr><td colspan="2"><b>Wool</b></td></tr></tbody></table><ul><li>Warm</li></ul>"#;
    for (html, expected) in [
        (table, table),
        (
            "<p onclick=a() style=b class=c>Hi<script>a()</script><style>p{}</style>",
            "<p>Hi</p>",
        ),
        (
            "<a href='java\0script:a()'>x</a>",
            r#"<a rel="noopener noreferrer">x</a>"#,
        ),
        (
            "<img src=/a.png onerror=a()><iframe src=b>c</iframe><form><input>",
            r#"<img src="/a.png">"#,
        ),
        (
            "<p><button><p>one</p></button></p>&#1;",
            "<p></p><p>one</p><p></p>",
        ),
    ] {
        assert_eq!(sanitize(html).as_deref(), Some(expected));
        assert_eq!(SANITIZER.clean(expected).to_string(), expected);
    }
    // The end tags that the parser adds count too.
    assert_eq!(sanitize(&"<p>".repeat(MAX_TAGS)), None);
}

#[test]
fn html_whose_tree_or_result_would_be_huge_is_refused() {
    let paragraphs = |count| "<p>x".repeat(count);
    let link = |bytes| format!("<p><a href='/{}'>", "a".repeat(bytes));
    for html in [
        format!("<p>{}{}", numbered("<b a#>", 4_500), paragraphs(4_500)),
        format!("<p>{}{}", numbered("<font a#>", 50), paragraphs(4_500)),
        format!("<p><font {}>{}", numbered("a# ", 500), paragraphs(4_500)),
        link(50_000) + &paragraphs(2_000),
        link(1_000) + &paragraphs(90),
    ] {
        assert_eq!(sanitize(&html), None, "{html:.40}");
    }
}

#[test]
fn work_that_grows_faster_than_the_input_is_counted() {
    const STEPS: usize = 200_000;
    let many_attributes = format!("<b {}>", numbered("a# ", 200));
    assert!(cost::parsing_steps(&"<p><b>x</b></p>".repeat(500), STEPS).is_some());
    for html in [
        "<div>".repeat(500),
        numbered("<b a#>", 200),
        many_attributes + &"<b></b>".repeat(100),
        numbered("<html a#>", 500),
        "§".repeat(20_000),
        format!("<b title='{}'>", "§".repeat(20_000)),
        format!("<br {}>", numbered("a# ", 1_000)),
        format!("<b>{}{}", "<span>".repeat(200), "&amp;".repeat(1_000)),
    ] {
        assert_eq!(cost::parsing_steps(&html, STEPS), None, "{html:.40}");
    }
}

#[test]
fn long_and_untidy_descriptions_are_within_the_bounds() {
    let cell = "<td style='width:9pt'><p class=Normal><span lang=EN><font face=Arial>12&nbsp;cm";
    let row = format!("<tr>{}", cell.repeat(10));
    for html in [
        format!("<table>{}</table>", row.repeat(small_or_large(20, 120))),
        numbered("<p><font size=#>Soft", 100),
        "<div>Soft".repeat(small_or_large(100, 1_000)),
        format!("<img src='data:image/png;base64,{}'>", "a/".repeat(50_000)),
    ] {
        assert_eq!(sanitize(&html), Some(sanitize_without_bounds(&html)));
    }
}

#[test]
fn the_bounds_do_not_change_the_result_of_random_short_html() {
    for seed in 0..small_or_large(100, 5_000) {
        let html = random_html(&Entropy::seeded(seed), 12, 3);
        let expected = sanitize_without_bounds(&html);
        assert_eq!(sanitize(&html), Some(expected), "{html}");
    }
}

#[test]
fn random_repetitions_are_refused_or_give_a_small_and_stable_result() {
    for seed in 0..small_or_large(4, 100) {
        let html = random_html(&Entropy::seeded(seed), 5, small_or_large(300, 2_500));
        if let Some(clean) = clean_until_stable(&html) {
            let max_bytes = MAX_GROWTH * html.len() + FREE_GROWTH_BYTES;
            assert!(clean.len() <= max_bytes, "seed {seed}");
            assert_eq!(clean_until_stable(&clean), Some(clean), "seed {seed}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn other_tasks_run_during_the_work() {
    let work = tokio::spawn(async {
        let (sender, receiver) = mpsc::channel();
        tokio::spawn(async move { sender.send(()) });
        off_worker_thread(|| receiver.recv_timeout(Duration::from_secs(30)))
    });
    assert_eq!(work.await.unwrap(), Ok(()));
}
