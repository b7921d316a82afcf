//! Formats the output of `trial compare`.

use super::comparison::{Comparison, Shown};
use super::file::Recording;
use std::fmt::Write;

/// When a recorded value and a simulated value differ, the report prints this many characters before the first
/// character that differs.
const CONTEXT: usize = 40;
/// When a recorded value and a simulated value differ, the report prints at most this many characters of each value.
const LONGEST: usize = 400;

/// Formats the result of comparing a real cluster's recording with the simulated cluster.
pub fn told(recording: &Recording, comparison: &Comparison) -> String {
    let recording_file = &recording.source.name;
    let steps = recording.steps.len();
    let mut text = String::new();
    let mut line = |line: String| writeln!(text, "{line}").expect("writing to a String cannot fail");
    match &comparison.difference {
        None if comparison.needs.is_some() => {
            let feature = comparison.needs.as_deref().unwrap_or_default();
            line(format!("{recording_file}: not compared, needs a feature that is not simulated: {feature}"));
        }
        None => {
            let value_count = comparison.equal;
            line(format!(
                "{recording_file}: equal, the simulation matches the recording in {steps} steps \
                 ({value_count} values compared)"
            ));
        }
        Some(difference) => {
            let step_number = difference.step;
            let at_step = match step_number > steps {
                true => "after the last step".to_owned(),
                false => format!("in step {step_number} of {steps}"),
            };
            let step_description = &difference.words;
            line(format!(
                "{recording_file}: the simulation DIFFERS from the recording {at_step}, {step_description}"
            ));
            for (value_name, recorded, simulated, location) in &difference.facts {
                let (recorded, simulated) = shortened(recorded, simulated);
                line(format!("  {value_name} ({location})"));
                line(format!("    recorded value:   {recorded}"));
                line(format!("    simulated value:  {simulated}"));
            }
        }
    }
    for (step, timing_change) in &comparison.forced {
        let at_step = match *step > steps {
            true => "after the last step".to_owned(),
            false => {
                let step_description = &recording.steps[step - 1].words;
                format!("in step {step} ({step_description})")
            }
        };
        line(format!(
            "  forced the simulation to follow the real cluster's timing {at_step}: {timing_change}"
        ));
    }
    text
}

/// Formats the state of the simulated cluster step by step, listing only the values that changed.
pub fn shown(recording: &Recording, all: &[Shown]) -> String {
    let mut text = format!("{}\n", recording.source.name);
    let mut before = None;
    for (index, shown) in all.iter().enumerate() {
        let (step_number, step_description) = (index + 1, &shown.words);
        writeln!(text, "step {step_number}: {step_description}").expect("writing to a String cannot fail");
        for (value_name, value) in &shown.facts {
            if before.is_none_or(|before: &Shown| before.facts.get(value_name) != Some(value)) {
                writeln!(text, "  {value_name}: {value}").expect("writing to a String cannot fail");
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
