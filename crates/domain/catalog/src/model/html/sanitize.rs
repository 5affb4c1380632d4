//! Removes everything active from HTML, with bounded time and memory.

use std::cell::RefCell;
use std::io::Cursor;
use std::sync::LazyLock;

use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::Semaphore;

use super::{HIDDEN, cost};

/// Largest number of tags.
const MAX_TAGS: usize = 10_000;
/// Largest number of times that HTML is sanitized until it no longer changes.
const MAX_PASSES: usize = 4;
/// Largest number of parsing steps of all passes together. About 1,500 nested elements reach it.
const MAX_STEPS: usize = 10_000_000;
/// Largest size of a result. It leaves room for the longest description in any script.
const MAX_BYTES: usize = 512 << 10;
/// Largest factor by which HTML may grow, apart from [`FREE_GROWTH_BYTES`]. An import sizes its
/// batches by their input.
const MAX_GROWTH: usize = 10;
const FREE_GROWTH_BYTES: usize = 10_000;

static SANITIZER: LazyLock<ammonia::Builder<'static>> = LazyLock::new(|| {
    let mut builder = ammonia::Builder::default();
    builder.add_clean_content_tags(HIDDEN);
    builder.url_schemes(["http", "https", "mailto", "tel"].into());
    builder
});

/// One permit for each CPU, which bounds the memory of concurrent calls.
static PERMITS: LazyLock<Semaphore> =
    LazyLock::new(|| Semaphore::new(std::thread::available_parallelism().map_or(1, usize::from)));

thread_local! {
    /// The last input and its result. The variants of a product follow each other, and have the
    /// same description.
    static LAST: RefCell<Option<(String, Option<String>)>> = const { RefCell::new(None) };
}

/// Keeps only markup that cannot run a script, load a frame or style the page. Sanitizing the
/// result again does not change it.
///
/// Returns `None` if the HTML has more than 10,000 tags, if it would take too much time or memory
/// to parse, or if the result would be far larger than the input or than a description.
pub fn sanitize(html: &str) -> Option<String> {
    LAST.with_borrow_mut(|last| {
        if let Some((input, output)) = last
            && (input == html || output.as_deref() == Some(html))
        {
            return output.clone();
        }
        let output = off_worker_thread(|| clean_until_stable(html));
        // A cell of a shop file can have megabytes of inline images.
        let input = if html.len() <= MAX_BYTES {
            Some(html.to_owned())
        } else {
            output.clone()
        };
        *last = input.map(|input| (input, output.clone()));
        output
    })
}

/// Hands the other tasks of a worker thread to another one while `work` runs. This is done here,
/// because every path that checks a product gets here, and all of them are synchronous.
fn off_worker_thread<T>(work: impl FnOnce() -> T) -> T {
    match Handle::try_current() {
        Ok(runtime) if runtime.runtime_flavor() == RuntimeFlavor::MultiThread => {
            tokio::task::block_in_place(|| {
                // The semaphore is never closed.
                let _permit = runtime.block_on(PERMITS.acquire());
                work()
            })
        }
        _ => work(),
    }
}

fn clean_until_stable(html: &str) -> Option<String> {
    let max_bytes = MAX_BYTES.min(MAX_GROWTH * html.len() + FREE_GROWTH_BYTES);
    let mut steps_left = MAX_STEPS;
    let mut clean = without_controls(html);
    // Removing an element can leave a nesting that the parser repairs only in the next pass.
    for _ in 0..MAX_PASSES {
        if clean.matches('<').count() > MAX_TAGS {
            return None;
        }
        steps_left -= cost::parsing_steps(&clean, steps_left)?;
        let next = without_controls(clean_once(&clean, max_bytes)?.trim());
        if std::mem::replace(&mut clean, next) == clean {
            break;
        }
    }
    Some(clean)
}

/// Returns `None` as soon as the result exceeds `max_bytes`.
fn clean_once(html: &str, max_bytes: usize) -> Option<String> {
    let mut output = Cursor::new(vec![0; max_bytes].into_boxed_slice());
    SANITIZER.clean(html).write_to(&mut output).ok()?;
    let length = usize::try_from(output.position()).ok()?;
    let written = str::from_utf8(&output.get_ref()[..length]).ok()?;
    Some(written.to_owned())
}

fn without_controls(html: &str) -> String {
    html.replace(|c: char| c.is_control() && !matches!(c, '\n' | '\t'), "")
}

#[cfg(test)]
mod tests;
