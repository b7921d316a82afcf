//! Finds several errors in a scenario file, so that the user sees them all at once.
//!
//! After each error, the invalid part is removed from a copy of the file, and the copy is checked again. A removal must
//! not cause false errors elsewhere. Only whole steps or sections are therefore removed, and every name that the
//! original file defines stays defined.

use simulator::language::check::mistakes::MOST;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::{Path, Positions, Segment};

/// Finds further parse errors in a scenario file after the error `first`, and returns all of the errors.
///
/// After each error, the invalid step or section is overwritten with a placeholder, and `read` parses the text again.
/// The overwritten text keeps its length and its line breaks, so the positions of later errors are correct.
pub fn in_grammar(
    text: &str,
    first: (Path, Problem),
    read: impl Fn(&str) -> Option<(Path, Problem)>,
) -> Vec<Problem> {
    let positions = Positions::of(text);
    let mut text = text.to_owned();
    let (mut path, first) = first;
    let mut found = vec![first];
    while found.len() < MOST {
        let (part, instead) = match path.segments() {
            [Segment::Key(steps), Segment::Index(index), ..] if steps == "steps" => {
                (Path::default().key("steps").index(*index), r#"{"say":""}"#)
            }
            [Segment::Key(key), _, ..] if key == "cluster" => (Path::default().key(key), r#"{"brokers":1}"#),
            [Segment::Key(key), _, ..] if key == "verdicts" => (Path::default().key(key), "{}"),
            _ => break,
        };
        let bytes = positions.find(&part);
        let blank = text[bytes.clone()].bytes().map(|byte| if byte == b'\n' { '\n' } else { ' ' });
        let blank: String = blank.collect();
        let room = " ".repeat(instead.len());
        // To find further parse errors, the invalid text is overwritten with the placeholder `instead`. Give up if the
        // placeholder is too long to fit, or if the invalid text is the placeholder itself.
        if !blank.contains(&room) || text[bytes.clone()].trim() == instead {
            break;
        }
        text.replace_range(bytes, &blank.replacen(&room, instead, 1));
        let Some((next, problem)) = read(&text) else { break };
        path = next;
        found.push(problem);
    }
    found
}

#[cfg(test)]
mod tests {
    use crate::input::parse::parse;
    use simulator::language::syntax::source::Source;
    use simulator::runner::validation::validate;

    fn errors(steps: &str) -> Vec<String> {
        let text = format!(
            "{{ \"title\": \"t\", \"cluster\": {{ \"brokers\": 2, \"topics\": {{ \"t\": {{}} }} }},\n\
             \"verdicts\": {{ \"3.9\": \"holds\" }}, \"steps\": [\n{steps}\n] }}"
        );
        let checked = parse(Source::of("x.json", &text)).and_then(|parsed| validate(parsed, None, &[]));
        let problem = checked.expect_err("the scenario is invalid");
        std::iter::once(&problem)
            .chain(&problem.more)
            .map(|one| {
                let place = one.place.as_ref().expect("the error has a position");
                format!("{}: {}", place.source.line_and_column(place.bytes.start).0, one.what)
            })
            .collect()
    }

    #[test]
    fn parse_errors_are_reported_together() {
        let steps = r#"{ "kil": "broker-0" },
            { "kill": "broker-0" },
            {
              "run_for": 5
            },
            { "produce": { "to": "u-0", "value": "m1", "acks": 7
            } },
            { "stop": "broker-0" }"#;
        assert_eq!(
            errors(steps),
            [
                "3: there is no step `kil`",
                "6: invalid type: integer `5`, expected a duration such as \"500ms\", \"10s\" or \"2m\"",
                "8: `7` is not a valid value of acks; expected \"all\", 1 or 0",
                "10: there is no step `stop`",
            ]
        );
    }

    #[test]
    fn invalid_steps_are_reported_together_without_follow_up_errors() {
        let steps = r#"{ "produce": { "to": "u-0", "value": "m1" } },
            { "ask": "Is m1 there?" },
            { "run_until": { "acked": "m1" } },
            { "answer": "Yes." },
            { "kill": "broker-7" }"#;
        assert_eq!(errors(steps), ["3: there is no topic `u`", "7: there is no broker `broker-7`"]);
    }
}
