use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use crate::Limit;

/// Tokens of one bucket that all servers admitted, with their times. They are compared with the
/// limit over every time window.
#[derive(Debug, Default)]
pub struct History(Mutex<Vec<Admission>>);

/// Tokens that were admitted at some moment between `sent` and `decided`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Admission {
    /// Time before the request.
    pub sent: Duration,
    /// Time after the response.
    pub decided: Duration,
    /// Number of tokens.
    pub cost: u64,
}

/// The time window with the largest excess over the limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Excess {
    /// Tokens beyond burst and rate, rounded down; 0 when the limit was kept.
    pub tokens: u64,
    /// Start of the window.
    pub since: Duration,
    /// End of the window.
    pub until: Duration,
}

impl History {
    /// Adds an admission.
    pub fn add(&self, admission: Admission) {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.push(admission);
    }

    /// All admissions.
    #[must_use]
    pub fn admissions(&self) -> Vec<Admission> {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    /// Sum of all admitted tokens.
    #[must_use]
    pub fn admitted(&self) -> u64 {
        self.admissions().iter().map(|one| one.cost).sum()
    }

    /// Finds the worst window in O(n log n). An admission counts only for windows that contain it
    /// completely, so every reported excess is real.
    #[must_use]
    pub fn excess(&self, limit: &Limit) -> Excess {
        let mut all = self.admissions();
        all.sort_by_key(|one| one.decided);
        let period = nanos(limit.rate().period());
        let rate = i128::from(limit.rate().tokens());
        // A token has as many units as the period has nanoseconds.
        let promised = i128::from(limit.burst()) * period;
        let mut sums = Sums::of(gaps(&all).map(|gap| -rate * gap));
        let mut latest_first: Vec<usize> = (0..all.len()).collect();
        latest_first.sort_by_key(|at| std::cmp::Reverse(all[*at].sent));
        let mut worst = Excess::default();
        for at in latest_first {
            let one = all[at];
            sums.add(at, i128::from(one.cost) * period);
            // Admissions that were decided before `sent` are outside of this window.
            let first = all.partition_point(|other| other.decided < one.sent);
            let before = first.checked_sub(1).map(|before| all[before].decided);
            let unused = nanos(one.sent) - nanos(before.unwrap_or_default());
            let (largest, until) = sums.max_from(first);
            let beyond = (largest + rate * unused - promised).div_euclid(period);
            let tokens = u64::try_from(beyond).unwrap_or_default();
            if tokens > worst.tokens {
                worst = Excess {
                    tokens,
                    since: one.sent,
                    until: all[until].decided,
                };
            }
        }
        worst
    }
}

fn nanos(time: Duration) -> i128 {
    i128::try_from(time.as_nanos()).unwrap_or(i128::MAX)
}

/// Time between each response and the previous one.
fn gaps(all: &[Admission]) -> impl Iterator<Item = i128> {
    let before = std::iter::once(Duration::ZERO).chain(all.iter().map(|one| one.decided));
    all.iter()
        .zip(before)
        .map(|(one, before)| nanos(one.decided - before))
}

/// A segment tree over numbers, which finds the largest sum from a position on.
struct Sums {
    leaves: usize,
    parts: Vec<Part>,
}

/// A segment: its sum, and the largest sum from its start with the position of its end.
#[derive(Clone, Copy)]
struct Part {
    sum: i128,
    largest: i128,
    until: usize,
}

impl Part {
    fn one(number: i128, at: usize) -> Self {
        Self {
            sum: number,
            largest: number,
            until: at,
        }
    }

    fn then(self, next: Self) -> Self {
        let sum = self.sum + next.sum;
        let longer = self.sum + next.largest;
        let (largest, until) = if longer > self.largest {
            (longer, next.until)
        } else {
            (self.largest, self.until)
        };
        Self {
            sum,
            largest,
            until,
        }
    }
}

impl Sums {
    fn of(row: impl Iterator<Item = i128>) -> Self {
        let row: Vec<Part> = row
            .enumerate()
            .map(|(at, number)| Part::one(number, at))
            .collect();
        let leaves = row.len().next_power_of_two();
        // Positions beyond the numbers add nothing.
        let mut parts = vec![Part::one(0, 0); 2 * leaves];
        parts[leaves..leaves + row.len()].copy_from_slice(&row);
        for at in (1..leaves).rev() {
            parts[at] = parts[2 * at].then(parts[2 * at + 1]);
        }
        Self { leaves, parts }
    }

    fn add(&mut self, at: usize, number: i128) {
        let mut place = self.leaves + at;
        self.parts[place] = Part::one(self.parts[place].sum + number, at);
        while place > 1 {
            place /= 2;
            self.parts[place] = self.parts[2 * place].then(self.parts[2 * place + 1]);
        }
    }

    /// Largest sum of one or more numbers from `at` on, and the position of its end.
    fn max_from(&self, at: usize) -> (i128, usize) {
        let mut place = self.leaves + at;
        let mut part = self.parts[place];
        while place > 1 {
            if place.is_multiple_of(2) {
                part = part.then(self.parts[place + 1]);
            }
            place /= 2;
        }
        (part.largest, part.until)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Rate;

    fn history(admissions: &[(u64, u64, u64)]) -> History {
        let history = History::default();
        for (sent, decided, cost) in admissions {
            history.add(Admission {
                sent: Duration::from_millis(*sent),
                decided: Duration::from_millis(*decided),
                cost: *cost,
            });
        }
        history
    }

    #[test]
    fn the_worst_window_is_found_anywhere() {
        let limit = Limit::new("limit", Rate::per_second(10), 5).expect("a limit");
        let kept = history(&[(0, 1, 5), (100, 101, 1), (200, 201, 1), (700, 701, 5)]);
        assert_eq!(kept.excess(&limit).tokens, 0);
        // Seven tokens within 20 ms, after a long pause.
        let broken = history(&[(0, 1, 5), (9_000, 9_010, 3), (9_000, 9_020, 4)]);
        let excess = broken.excess(&limit);
        let since = Duration::from_secs(9);
        let until = Duration::from_millis(9_020);
        assert_eq!(
            (excess.tokens, excess.since, excess.until),
            (1, since, until)
        );
    }

    #[test]
    fn an_admission_that_may_lie_outside_of_a_window_is_not_counted() {
        let limit = Limit::new("limit", Rate::per_second(1), 5).expect("a limit");
        let slow = history(&[(0, 5_000, 5), (4_900, 4_901, 5)]);
        assert_eq!(slow.excess(&limit).tokens, 0);
    }

    /// Calculates the excess in a simpler way than `History::excess`, by a search of all time
    /// windows.
    fn excess_by_search(history: &History, limit: &Limit) -> u64 {
        let all = history.admissions();
        let windows = all
            .iter()
            .flat_map(|first| all.iter().map(|last| (first.sent, last.decided)));
        let excess = windows
            .filter(|(since, until)| since <= until)
            .map(|(since, until)| {
                let inside = all
                    .iter()
                    .filter(|one| one.sent >= since && one.decided <= until);
                let sum: u64 = inside.map(|one| one.cost).sum();
                sum.saturating_sub(limit.burst() + limit.rate().given_in(until - since))
            });
        excess.max().unwrap_or_default()
    }

    proptest::proptest! {
        #[test]
        fn the_result_equals_that_of_a_search_of_all_windows(
            all in proptest::collection::vec((0_u64..3_000, 0_u64..300, 0_u64..9), 0..40),
            rate in 1_u64..30,
        ) {
            let limit = Limit::new("limit", Rate::per_second(rate), 7).expect("a limit");
            let all: Vec<_> = all.iter().map(|(sent, took, cost)| (*sent, sent + took, *cost)).collect();
            let history = history(&all);
            proptest::prop_assert_eq!(history.excess(&limit).tokens, excess_by_search(&history, &limit));
        }
    }
}
