//! Parses text into a [`Scenario`], and turns serde's errors into readable messages.
//!
//! 1. Secrets are hidden, and comments are removed. An empty file gets its own error, and an older file is brought to
//!    the current format.
//! 2. serde_json deserializes the text, and `serde_path_to_error` records the path of an error. If parsing fails, it is
//!    retried with alternative spellings normalized.
//! 3. serde's message is split into the error, a suggested name and the expected values, and its position is marked.
//! 4. The parsed scenario is validated as a whole ([`simulator::language::check::validate`]).

use super::{mistakes, secrets, spelling, suggestions};
use crate::migration::scenario::StoredScenario;
use simulator::language::check::order;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::numbers::in_json_terms;
use simulator::language::grammar::parsed::Parsed;
use simulator::language::syntax::problem::{Problem, either, near};
use simulator::language::syntax::source::{Path, Positions, Source};
use simulator::language::syntax::{format, json, slips};
use std::ops::Range;
use std::sync::Arc;

/// Parses the text of a scenario file. The default Kafka release becomes the first key of `verdicts`.
///
/// # Errors
/// The first problem in the text.
pub fn parse(source: Arc<Source>) -> Result<Parsed, Problem> {
    parse_with_default_format(source, None)
}

/// Parses like [`parse`]. If the text has no format number, it has `default_format`, or else the newest format.
///
/// # Errors
/// The first problem in the text.
pub fn parse_with_default_format(
    source: Arc<Source>,
    default_format: Option<u64>,
) -> Result<Parsed, Problem> {
    let source = secrets::source_without_secrets(source);
    let text = spelling::without_comments(&source.text);
    if let Some(start) = spelling::unclosed_comment(&source.text, &text) {
        return Err(Problem::new("this comment is never closed")
            .at(&source, start..start + 2)
            .help("end the comment with `*/`"));
    }
    if text.trim().is_empty() {
        let what = if source.text.trim().is_empty() { "is empty" } else { "has only comments" };
        return Err(Problem::new(format!("{} {what}; expected a scenario", source.name))
            .help("`trial new NAME` creates an example scenario"));
    }
    let stored = StoredScenario::new(source, &text)?;
    let (scenario, positions) = parse_current(stored.current()).map_err(|problem| stored.locate(problem))?;
    Ok(stored.into_parsed(scenario, positions, default_format))
}

/// Parses a text that has the current format, and no comments.
fn parse_current(source: &Arc<Source>) -> Result<(Scenario, Positions), Problem> {
    let (mut scenario, positions) = match json::from_str(&source.text) {
        Ok(scenario) => (scenario, Positions::of(&source.text)),
        Err(_) => {
            let text = spelling::respelled(&source.text);
            let scenario = grammar(source, &text).map_err(|first| {
                let again = |text: &str| grammar(source, text).err();
                Problem::first_of(mistakes::in_grammar(&text, first, again))
            })?;
            (scenario, Positions::of(&text))
        }
    };
    spelling::respell_names(&mut scenario);
    order::move_default_release_first(&mut scenario);
    Ok((scenario, positions))
}

/// Adds the keys that a file for `trial serve` may omit: a title, three brokers, no steps, and a verdict for the
/// release `era` or else the newest. They follow the last value, so that errors keep their positions. Invalid JSON is
/// left for [`parse`].
pub fn with_defaults_of_serve(source: Arc<Source>, era: Option<&kafka::era::Era>) -> Arc<Source> {
    let text = spelling::without_comments(&source.text);
    if !serde_json::from_str::<serde_json::Map<_, _>>(&text).is_ok_and(|keys| !keys.is_empty()) {
        return source;
    }
    let newest = simulator::language::check::eras::can_run().next_back().expect("there are releases");
    let verdicts = format!(r#"{{"{}": "holds"}}"#, era.map_or(newest, |era| era.release));
    let defaults = [
        ("title", r#""A cluster for real clients""#),
        ("cluster", r#"{"brokers": 3}"#),
        ("steps", "[]"),
        ("verdicts", verdicts.as_str()),
    ];
    let positions = Positions::of(&spelling::respelled(&text));
    let mut completed = source.text.clone();
    let end = text.trim_end().strip_suffix('}').expect("the text is an object").trim_end().len();
    for (key, value) in defaults {
        if positions.exactly(&Path::default().key(key)).is_none() {
            // The empty line keeps the key out of the excerpt that an error in the previous line shows.
            completed.insert_str(end, &format!("\n\n, \"{key}\": {value}"));
        }
    }
    if completed == source.text { source } else { Source::of(&source.name, &completed) }
}

/// Deserializes a scenario from `text`, a preprocessed copy of the file `source`. The preprocessing must not shift any
/// byte positions, because errors are shown at the same positions in the original file.
fn grammar(source: &Arc<Source>, text: &str) -> Result<Scenario, (Path, Problem)> {
    json::from_str_with_path(text).map_err(|error| {
        let path = path_of(error.path());
        let problem = translate(source, text, error.inner(), &path);
        (if error.inner().is_data() { path } else { Path::default() }, problem)
    })
}

fn path_of(path: &serde_path_to_error::Path) -> Path {
    use serde_path_to_error::Segment;
    path.iter().fold(Path::default(), |path, segment| match segment {
        Segment::Seq { index } => path.index(*index),
        Segment::Map { key } | Segment::Enum { variant: key } => path.key(key),
        Segment::Unknown => path,
    })
}

/// Reads and validates a scenario file. Validation covers the Kafka release `asked`, and each release that has an
/// expected result in the file.
///
/// # Errors
/// The first problem in the file.
pub fn read(
    path: &std::path::Path,
    asked: Option<&kafka::era::Era>,
    overrides: &[simulator::language::check::eras::Override],
) -> Result<simulator::language::check::validate::ValidScenario, Problem> {
    read_with(path, asked, overrides, &[])
}

/// Reads and validates a scenario file like [`read`], but the settings in `given` override those in the file.
///
/// # Errors
/// Returns the first error in the file or in the overriding settings.
pub fn read_with(
    path: &std::path::Path,
    asked: Option<&kafka::era::Era>,
    overrides: &[simulator::language::check::eras::Override],
    given: &[simulator::language::check::given::Given],
) -> Result<simulator::language::check::validate::ValidScenario, Problem> {
    read_text(Source::read(path)?, asked, overrides, given)
}

/// Reads a file like [`read_with`], for a command that plays a stored file even if it cannot judge it.
///
/// # Errors
/// Returns the first error in the file or in the overriding settings.
pub fn read_for_playing(
    path: &std::path::Path,
    asked: Option<&kafka::era::Era>,
    overrides: &[simulator::language::check::eras::Override],
    given: &[simulator::language::check::given::Given],
) -> Result<simulator::language::check::validate::ValidScenario, Problem> {
    let parsed = to_run(Source::read(path)?)?.for_playing();
    simulator::runner::validation::validate_with(parsed, asked, overrides, given)
}

/// Parses and validates a scenario whose text is already in memory. The settings in `given` override those in the text.
/// [`read_with`] does this for a file.
///
/// # Errors
/// Returns the first error in the scenario's text or in the overriding settings.
pub fn read_text(
    source: Arc<Source>,
    asked: Option<&kafka::era::Era>,
    overrides: &[simulator::language::check::eras::Override],
    given: &[simulator::language::check::given::Given],
) -> Result<simulator::language::check::validate::ValidScenario, Problem> {
    simulator::runner::validation::validate_with(to_run(source)?, asked, overrides, given)
}

/// Parses the text of a scenario that is about to be run. Unlike [`parse`], this rejects a scenario without steps.
///
/// # Errors
/// Returns the first error in the scenario's text.
pub fn to_run(source: Arc<Source>) -> Result<Parsed, Problem> {
    let parsed = parse(source)?;
    if parsed.scenario.steps.is_empty() {
        let place = parsed.positions.find(&Path::default().key("steps"));
        let problem = Problem::new("the scenario has no steps").at(&parsed.source, place);
        return Err(problem.help("`trial new NAME` creates an example scenario"));
    }
    Ok(parsed)
}

/// Converts a JSON syntax error into a user-facing error (`Problem`) with its position in the file.
pub fn not_json(source: &Arc<Source>, error: &serde_json::Error) -> Problem {
    translate(source, &source.text, error, &Path::default())
}

/// Converts a serde error into a user-facing error (`Problem`). `json` is the text that serde read: the file `source`
/// with its comments replaced by spaces, so that byte positions are the same in both.
fn translate(source: &Arc<Source>, json: &str, error: &serde_json::Error, path: &Path) -> Problem {
    let said = error.to_string();
    let said = said.rsplit_once(" at line ").map_or(said.as_str(), |(said, _)| said);
    let end = source.byte_of(error.line(), error.column());
    let place = token_before(json, end);
    let problem = match parts(said) {
        // The user may have passed a recording of a real Kafka cluster instead of a scenario. Both are JSON files, but
        // only a recording starts with the key `story`, `kafka` or `mode`.
        SerdeMessage::Unknown { given: "story" | "kafka" | "mode", .. } if json.contains("\"kafka\"") => {
            let file_name = &source.name;
            Problem::new("this is not a scenario: it looks like a recording of a real cluster")
                .help(format!("replay the recording with `trial compare {file_name}`"))
        }
        SerdeMessage::Unknown { what: keyword_kind, given, expected } => {
            let message = match keyword_kind {
                "choice" => format!("`{given}` is not a valid value here"),
                _ => format!("there is no {keyword_kind} `{given}`"),
            };
            let problem = Problem::new(message).label("unknown");
            let is_step_or_condition = matches!(keyword_kind, "step" | "condition");
            let mut known: Vec<&str> = expected.iter().map(String::as_str).collect();
            if known.contains(&"verdicts") {
                known.insert(0, format::KEY);
            }
            let similar = near(given, known.iter().copied());
            let mut meant = suggestions::by_other_name(given, &known);
            if meant.is_empty() {
                meant.extend(similar);
            }
            if meant.is_empty() && is_step_or_condition {
                meant = suggestions::by_its_words(given, &known);
            }
            if let Some(place) = suggestions::right_place(given, &known) {
                problem.help(place)
            } else if suggestions::belongs_in_records(given, &known) {
                problem.help(suggestions::RECORDS_STEP)
            } else if suggestions::belongs_in_machines(given, &known) {
                problem.help(slips::MACHINES)
            } else if keyword_kind == "condition" && suggestions::means_expect_clients(given) {
                problem.help(suggestions::EXPECT_CLIENTS)
            } else if meant.is_empty() && is_step_or_condition {
                problem.near_or_list(given, known).help("`trial help steps` lists all steps and conditions")
            } else if meant.is_empty() {
                problem.near_or_list(given, known)
            } else {
                problem.help(format!("did you mean {}?", either(&meant)))
            }
        }
        SerdeMessage::Plain(text) if error.is_eof() => Problem::new(describe_eof(text))
            .label("end of file")
            .help("is the file truncated? Every { and [ needs a closing } or ]"),
        SerdeMessage::Plain("recursion limit exceeded") => Problem::new("the JSON is nested too deeply")
            .label("here")
            .help("the limit is 127 levels of objects and lists, of which each `when` step takes 3"),
        SerdeMessage::Plain(text) if error.is_syntax() => {
            let mut at = if text == "expected ident" { place.start } else { end.saturating_sub(1) };
            while !source.text.is_char_boundary(at) {
                at -= 1;
            }
            if let Some((problem, place)) = suggestions::almost_json(json, text, at, place.clone()) {
                let syntax_error = &problem.what;
                let what = format!("invalid JSON: {syntax_error}");
                return Problem { what, ..problem }.at(source, place).label("here");
            }
            let problem = Problem::new(format!("invalid JSON: {text}")).label("here");
            match source.name.ends_with(".json") {
                true => problem,
                false => problem.help("a scenario is a .json file; `trial new NAME` creates an example"),
            }
        }
        SerdeMessage::Plain(_) if path.to_string().ends_with(".reassign.refused") => {
            Problem::new("`refused` is not a partition").help(suggestions::REFUSED)
        }
        SerdeMessage::Plain(text) => Problem::new(in_json_terms(text, path)),
    };
    // For an unknown key, print the JSON path of the object that contains the key. The error message already names the
    // key itself.
    let whole = path.to_string();
    let around = match parts(said) {
        SerdeMessage::Unknown { given, .. } => {
            whole.strip_suffix(given).unwrap_or(&whole).trim_end_matches('.')
        }
        SerdeMessage::Plain(_) => &whole,
    };
    let problem = if around.is_empty() || error.is_syntax() || error.is_eof() {
        problem
    } else {
        problem.help(format!("in `{around}`"))
    };
    let place = match error.is_data() {
        true => invalid_token(json, path, said, place),
        false => place,
    };
    problem.at(source, place)
}

enum SerdeMessage<'a> {
    Unknown { what: &'static str, given: &'a str, expected: Vec<String> },
    Plain(&'a str),
}

/// The start of serde's error message for an unknown enum variant. The name of the variant follows the backtick.
const SERDE_UNKNOWN_VARIANT: &str = "unknown variant `";
/// The start of serde's error message for an unknown JSON key. The key follows the backtick.
const SERDE_UNKNOWN_FIELD: &str = "unknown field `";

/// Splits a serde message such as "unknown variant `kil`, expected one of `say`, `kill`" into its parts.
fn parts(said: &str) -> SerdeMessage<'_> {
    for (prefix, what) in [(SERDE_UNKNOWN_VARIANT, "choice"), (SERDE_UNKNOWN_FIELD, "key")] {
        let Some(rest) = said.strip_prefix(prefix) else { continue };
        let Some((given, expected)) = rest.split_once("`, ") else { continue };
        let expected: Vec<String> = expected.split('`').skip(1).step_by(2).map(str::to_owned).collect();
        let what = match what {
            "choice" if expected.iter().any(|name| name == "run_until") => "step",
            "choice" if expected.iter().any(|name| name == "acked") => "condition",
            other => other,
        };
        return SerdeMessage::Unknown { what, given, expected };
    }
    SerdeMessage::Plain(said)
}

fn describe_eof(text: &str) -> String {
    let unfinished_value = text.trim_start_matches("EOF while parsing ");
    format!("the file ends too early: in the middle of {unfinished_value}")
}

/// Returns the byte range of an invalid JSON value, so that the error message can underline it. serde_json sometimes
/// reports the position of the `}`, `]` or `,` after the value. This function then searches backwards for the value
/// that serde's error message quotes.
fn invalid_token(text: &str, path: &Path, said: &str, place: Range<usize>) -> Range<usize> {
    if !matches!(text.get(place.clone()), Some("}" | "]" | ",")) {
        return place;
    }
    // Underline the value at the error's JSON path, unless that value is an object or a list.
    let value = Positions::of(text).find(path);
    if !path.segments().is_empty() && !text[value.clone()].starts_with(['{', '[']) {
        return value;
    }
    let quoted = |mark: char| said.split(mark).nth(1).filter(|named| !named.is_empty());
    let Some(named) = quoted('`').or_else(|| quoted('"')) else { return place };
    // Find the invalid value that serde's error message quotes. The parser stopped at a `}`, `]` or `,` after that
    // value, so search backwards from there. Accept a match only on the same line.
    let before = &text[..place.start];
    let (string, bare) = (format!("\"{named}\""), named);
    let found = before.rfind(&string).map(|start| start..start + string.len());
    let is_number = bare.bytes().all(|byte| byte.is_ascii_digit() || matches!(byte, b'-' | b'.'));
    let found = match is_number || bare == "true" || bare == "false" {
        true => before.rfind(bare).map(|start| start..start + bare.len()),
        false => found,
    };
    let near = |found: &Range<usize>| !text[found.end..place.start].contains('\n');
    found.filter(near).unwrap_or(place)
}

/// Returns the byte range of the last JSON token that serde_json read before an error. `end` is the position in `text`
/// at which serde_json stopped.
fn token_before(text: &str, end: usize) -> Range<usize> {
    let bytes = text.as_bytes();
    let mut end = end.min(bytes.len());
    while end > 0 && bytes[end - 1].is_ascii_whitespace() {
        end -= 1;
    }
    let mut start = end;
    if end > 0 && bytes[end - 1] == b'"' {
        start = end - 1;
        while start > 0 && (bytes[start - 1] != b'"' || (start > 1 && bytes[start - 2] == b'\\')) {
            start -= 1;
        }
        start = start.saturating_sub(1);
    } else {
        let inside = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'-' | b'+' | b'_');
        while start > 0 && inside(bytes[start - 1]) {
            start -= 1;
        }
        if start == end {
            start = end.saturating_sub(1);
        }
    }
    while !text.is_char_boundary(start) {
        start -= 1;
    }
    while !text.is_char_boundary(end) {
        end += 1;
    }
    // If the invalid JSON token spans several lines, return an empty range so that nothing is underlined.
    if text[start..end].contains('\n') { end..end } else { start..end }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problem(text: &str) -> String {
        parse(Source::of("x.json", text)).unwrap_err().to_string()
    }

    const REST: &str = r#""title": "t", "cluster": {"brokers": 1}, "verdicts": {"2.0": "holds"}"#;

    #[test]
    fn errors_give_position_suggestion_and_expected_value() {
        let said = problem(&format!("{{{REST},\n\"steps\": [{{\"kil\": \"broker-0\"}}]}}"));
        assert_eq!(said, "x.json:2:12: there is no step `kil`; did you mean `kill`?; in `steps[0]`");
        let said = problem(&format!("{{{REST}, \"steps\": [{{\"kill\": 5}}]}}"));
        assert!(said.contains("invalid type: integer `5`, expected a node such as"), "{said}");
        let said = problem(&format!("{{{REST}, \"steps\": [{{\"kill\": \"broker-0\", \"say\": \"x\"}}]}}"));
        assert!(said.contains("`say` does not belong here: a step is one name"), "{said}");
        let said = problem(&format!("{{{REST}, \"steps\": [{{}}]}}"));
        assert!(said.contains("a key is missing: a step is one name"), "{said}");
        let said = problem(&format!("{{{REST}, \"stepps\": []}}"));
        assert!(said.contains("there is no key `stepps`; did you mean `steps`?"), "{said}");
        let said = problem(&format!("{{{REST}}}"));
        assert!(said.contains("`steps` is missing"), "{said}");
        let said = problem(&format!("{{{REST}"));
        assert!(said.contains("ends too early: in the middle of an object"), "{said}");
        let said = problem(&format!("{{{REST}, \"steps\": []}} {{"));
        assert!(said.contains("invalid JSON: trailing characters"), "{said}");
        assert!(problem(&"[".repeat(100_000)).starts_with("x.json:1:1: "));
        assert!(problem(&format!("{{\"steps\": {}", "[".repeat(100_000))).contains("x.json:1:"));
        assert!(problem(" \n").contains("is empty"));
    }

    #[test]
    fn an_unknown_condition_gets_the_nearest_name_and_never_the_whole_list() {
        let said = |names: &[&str]| {
            let steps =
                Vec::from_iter(names.iter().map(|name| format!(r#"{{"expect": {{"{name}": "x"}}}}"#)));
            problem(&format!("{{{REST}, \"steps\": [{}]}}", steps.join(", ")))
        };
        for (given, meant) in [
            ("stable", "group"),
            ("processed_twice", "results"),
            ("groupIsStable", "group"),
            ("high_watermark", "replica"),
            ("consumer_lag", "lag"),
        ] {
            let said = said(&[given]);
            assert!(said.contains(&format!("did you mean `{meant}`?")), "{said}");
        }
        let said = said(&["sunny", "cloudy", "windy"]);
        assert_eq!(said.lines().count(), 3, "{said}");
        assert!(!said.contains("`caught_up`"), "{said}");
    }

    #[test]
    fn a_mistake_is_found_at_any_depth() {
        let nested = |depth: usize, (before, inner, after): (&str, &str, &str)| {
            format!("{}{inner}{}", before.repeat(depth), after.repeat(depth))
        };
        let in_when =
            |depth, step: &str| nested(depth, (r#"{"when": {"alive": "broker-0", "do": ["#, step, "]}}"));
        let condition = nested(3, (r#"{"not": {"all": [{"any": ["#, r#"{"alvie": "broker-0"}"#, "]}]}}"));
        for (step, expected) in [
            (in_when(12, r#"{"sya": "x"}"#), "there is no step `sya`"),
            (in_when(12, r#"{"produce": {"to": "t", "count": -1}}"#), "a whole number from 1 to 1000000"),
            (in_when(6, &format!(r#"{{"expect": {condition}}}"#)), "there is no condition `alvie`"),
        ] {
            let said = problem(&format!("{{{REST}, \"steps\": [{step}]}}"));
            assert!(said.contains(expected), "{said}");
        }
    }

    #[test]
    fn a_condition_accepts_only_the_extra_keys_of_its_verb() {
        let steps = r#"[
            {"run_until": {"within": "5s", "acked": "m1"}},
            {"when": {"alive": "broker-0", "do": [{"kill": "broker-0"}]}},
            {"expect": [{"not": {"alive": "broker-0"}}, {"all": []}]},
            {"expect": {"read": "m1"}}
        ]"#;
        assert!(parse(Source::of("x.json", &format!("{{{REST}, \"steps\": {steps}}}"))).is_ok());
        for (steps, expected) in [
            (r#"[{"run_until": {"acked": "a", "within": "5s", "within": "5s"}}]"#, "`within` appears twice"),
            (r#"[{"run_until": {"within": "5s"}}]"#, "a key is missing: a condition is one name"),
            (r#"[{"when": {"acked": "m1"}}]"#, "`do` is missing"),
            (r#"[{"expect": []}]"#, "the list is empty"),
            (r#"[{"expect": {"acked": "a", "failed": "b"}}]"#, "`failed` does not belong here"),
        ] {
            let said = problem(&format!("{{{REST}, \"steps\": {steps}}}"));
            assert!(said.contains(expected), "{said}");
        }
    }
}
