//! The two sizes of the tests. `cargo test` runs a sample of the slowest checks. With `TRIAL_FULL=1`, which `.ci/long`
//! sets, it runs all of them.

#![allow(dead_code, reason = "each test program uses only some of these functions")]

use std::ops::Range;

/// Returns whether the tests run at their full size.
pub fn is_full() -> bool {
    std::env::var_os("TRIAL_FULL").is_some_and(|wanted| wanted == "1")
}

/// Returns every `step`th case, starting with the first, or all cases if the tests run at their full size.
pub fn sample<T>(cases: impl IntoIterator<Item = T>, step: usize) -> impl Iterator<Item = T> {
    cases.into_iter().step_by(if is_full() { 1 } else { step })
}

/// Returns the range of seeds in the environment variable `name`, or `usual` if the variable is not set.
pub fn seeds(name: &str, usual: Range<u64>) -> Range<u64> {
    let Ok(text) = std::env::var(name) else { return usual };
    let range = text.split_once("..").and_then(|(first, end)| Some(first.parse().ok()?..end.parse().ok()?));
    range.unwrap_or_else(|| panic!("{name} is a range, such as 0..5000"))
}
