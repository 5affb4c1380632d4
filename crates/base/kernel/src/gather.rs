/// Largest number of turns of the runtime that [`gather`] waits.
const MAX_TURNS: usize = 16;

/// Lets the tasks that are ready run for as long as they increase `count`, and returns its last
/// value.
///
/// Call it before you take a batch. A hundred tasks that end together then share one statement,
/// instead of the first of them getting its own. There is no timer, so a single item waits only for
/// one turn of the runtime.
pub async fn gather(count: impl Fn() -> usize) -> usize {
    let mut last = count();
    for _ in 0..MAX_TURNS {
        tokio::task::yield_now().await;
        let before = std::mem::replace(&mut last, count());
        if last <= before {
            break;
        }
    }
    last
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[tokio::test]
    async fn it_ends_when_the_count_stops_growing_or_after_the_last_turn() {
        for (limit, expected) in [(3, 3), (usize::MAX, MAX_TURNS)] {
            let calls = Cell::new(0);
            let count = || calls.replace(calls.get() + 1).min(limit);
            assert_eq!(gather(count).await, expected);
        }
    }
}
