//! Formats the output of `trial compare`.

use super::compare::{Comparison, Shown};
use super::file::Recording;
use std::fmt::Write;

/// The number of characters shown before the first difference between two values.
const CONTEXT: usize = 40;
/// The maximum number of characters shown of each differing value.
const LONGEST: usize = 400;

/// Formats the result of comparing a real cluster's recording with the simulated cluster.
pub fn told(recording: &Recording, comparison: &Comparison) -> String {
    let name = &recording.source.name;
    let steps = recording.steps.len();
    let mut text = String::new();
    let mut line = |line: String| writeln!(text, "{line}").expect("writing to a String cannot fail");
    match &comparison.difference {
        None if comparison.needs.is_some() => {
            let part = comparison.needs.as_deref().unwrap_or_default();
            line(format!("{name}: not compared, needs {part}"));
        }
        None => line(format!("{name}: equal, {steps} steps, {} facts", comparison.equal)),
        Some(difference) => {
            let which = match difference.step > steps {
                true => "at the end".to_owned(),
                false => format!("in step {} of {steps}", difference.step),
            };
            line(format!("{name}: DIFFERS {which}, {}", difference.words));
            for (about, recorded, ours, place) in &difference.facts {
                let (recorded, ours) = shortened(recorded, ours);
                line(format!("  {about} ({place})"));
                line(format!("    recorded   {recorded}"));
                line(format!("    simulated  {ours}"));
            }
        }
    }
    for (step, how) in &comparison.forced {
        let which = match *step > steps {
            true => "at the end".to_owned(),
            false => format!("in step {step}, {}", recording.steps[step - 1].words),
        };
        line(format!("  forced {which}: {how}"));
    }
    text
}

/// Formats the state of the simulated cluster step by step, listing only the values that changed.
pub fn shown(recording: &Recording, all: &[Shown]) -> String {
    let mut text = format!("{}\n", recording.source.name);
    let mut before = None;
    for (index, shown) in all.iter().enumerate() {
        writeln!(text, "step {}: {}", index + 1, shown.words).expect("writing to a String cannot fail");
        for (about, is) in &shown.facts {
            if before.is_none_or(|before: &Shown| before.facts.get(about) != Some(is)) {
                writeln!(text, "  {about}: {is}").expect("writing to a String cannot fail");
            }
        }
        before = Some(shown);
    }
    text
}

/// Shortens two texts for display. Each result starts a few characters before the first position at which the texts
/// differ.
fn shortened(one: &str, other: &str) -> (String, String) {
    let same = one.chars().zip(other.chars()).take_while(|(one, other)| one == other).count();
    let skip = same.saturating_sub(CONTEXT);
    let cut = |text: &str| {
        let shown: String = text.chars().skip(skip).take(LONGEST).collect();
        let before = if skip > 0 { "…" } else { "" };
        let after = if text.chars().count() > skip + LONGEST { "…" } else { "" };
        format!("{before}{shown}{after}")
    };
    (cut(one), cut(other))
}

#[cfg(test)]
mod tests {
    #[test]
    fn long_texts_are_shown_from_their_first_difference() {
        let (one, other) =
            super::shortened(&format!("{}a", "x".repeat(100)), &format!("{}b", "x".repeat(100)));
        assert_eq!(one, format!("…{}a", "x".repeat(40)));
        assert_eq!(other, format!("…{}b", "x".repeat(40)));
        assert_eq!(super::shortened("a", "b"), ("a".to_owned(), "b".to_owned()));
    }
}
