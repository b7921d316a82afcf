//! The figures that show whether a guided search is still reaching new states, so that a user knows when to stop it.

use serde::{Deserialize, Serialize};

/// The number of abstract states that a guided search has reached, and how many of them recently.
#[derive(Copy, Clone, Default, Debug, Serialize, Deserialize)]
pub struct Progress {
    /// The number of known states.
    pub states: u64,
    /// The number of those states that came from a saved corpus.
    pub restored: u64,
    /// The number of trials in about the last tenth of the search.
    pub recent_trials: u64,
    /// The number of states that those trials were the first to reach.
    pub recent_states: u64,
}

/// A search that needs more trials than this for each new state has nearly stopped reaching any.
const TRIALS_PER_STATE: u64 = 1_000;

impl Progress {
    /// Takes the figures of another part of the search, if that part knows more states. Parts reach many of the same
    /// states, so their figures cannot be summed.
    pub fn add(&mut self, other: &Progress) {
        if other.states > self.states {
            *self = *other;
        }
    }

    /// Formats the figures for the summary of a search.
    pub fn text(&self) -> String {
        let restored = match self.restored {
            0 => String::new(),
            restored => format!(", {} of them from the saved corpus", number(restored)),
        };
        let advice = match self.recent_states * TRIALS_PER_STATE >= self.recent_trials.max(1) {
            true => "the search still reaches new states, so a longer search may find more",
            false if self.recent_trials < TRIALS_PER_STATE => {
                "there were too few trials to tell whether a longer search reaches new states"
            }
            false => {
                "the search rarely reaches a new state; another profile is more likely to find something new"
            }
        };
        format!(
            "\n{states} distinct cluster states reached{restored}; {recent_states} were new in the last {recent_trials}\n\
             {advice}\n",
            states = number(self.states),
            recent_states = number(self.recent_states),
            recent_trials = trials(self.recent_trials),
        )
    }
}

/// Formats a count of trials, such as "1 trial" or "2,000 trials".
pub fn trials(count: u64) -> String {
    if count == 1 { "1 trial".to_owned() } else { format!("{} trials", number(count)) }
}

/// Formats a number with thousands separators.
pub fn number(count: u64) -> String {
    let digits = count.to_string();
    let groups = digits.as_bytes().rchunks(3).rev();
    groups.map(String::from_utf8_lossy).collect::<Vec<_>>().join(",")
}
