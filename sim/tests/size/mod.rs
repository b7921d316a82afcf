//! The two sizes of the tests. `cargo test` runs a sample of the slowest checks. With `TRIAL_FULL=1`, which `.ci/long`
//! sets, it runs all of them.

#![allow(dead_code, reason = "each test program uses only some of these functions")]

/// Returns whether the tests run at their full size.
pub fn is_full() -> bool {
    std::env::var_os("TRIAL_FULL").is_some_and(|wanted| wanted == "1")
}

/// Returns every `step`th case, starting with the first, or all cases if the tests run at their full size.
pub fn sample<T>(cases: impl IntoIterator<Item = T>, step: usize) -> impl Iterator<Item = T> {
    cases.into_iter().step_by(if is_full() { 1 } else { step })
}
