//! From text to a [`Scenario`]: serde's errors, put as a person would.
//!
//! 1. Comments are removed. An empty file and a file of a newer format are named as such.
//! 2. serde_json reads the text into the types; `serde_path_to_error` keeps the way to where it stopped. If that
//!    fails, it reads the text again with other spellings corrected.
//! 3. What serde says is taken apart into what is wrong, the near miss, and what was expected, and the place is marked.
//! 4. What has been read is checked as a whole ([`crate::scenario::validate`]).

use super::{format, mistakes, numbers, slips, spelling};
use crate::scenario::file::Scenario;
use crate::scenario::problem::{Problem, either, near};
use crate::scenario::source::{Path, Positions, Source};
use std::ops::Range;
use std::sync::Arc;

/// A scenario, its text, and where things stand in it.
#[derive(Clone, Debug)]
pub struct Parsed {
    /// The scenario.
    pub scenario: Arc<Scenario>,
    /// Its text.
    pub source: Arc<Source>,
    /// Where everything stands in the text.
    pub positions: Arc<Positions>,
}

/// Reads the text of a scenario. A file that uses `drop` and has no format number is also run, to find out which format it has;
/// [`Ready::warnings`](crate::scenario::validate::Ready::warnings) says if that is the older one.
///
/// # Errors
/// The first problem there is.
pub fn parse(source: Arc<Source>) -> Result<Parsed, Problem> {
    let text = spelling::without_comments(&source.text).map_err(|start| {
        Problem::new("this comment is never closed").at(&source, start..start + 2).help("end it with `*/`")
    })?;
    if text.trim().is_empty() {
        return Err(Problem::new(format!("{} is empty; expected a scenario", source.name))
            .help("`trial new NAME` writes one to begin with"));
    }
    let positions = Positions::of(&text);
    format::check(&source, &text, &positions)?;
    let (mut scenario, positions) = match serde_json::from_str(&text) {
        Ok(scenario) => (scenario, positions),
        Err(_) => {
            let text = spelling::respelled(&text);
            let scenario = grammar(&source, &text).map_err(|first| {
                let again = |text: &str| grammar(&source, text).err();
                Problem::first_of(mistakes::in_grammar(&text, first, again))
            })?;
            (scenario, Positions::of(&text))
        }
    };
    spelling::respell_names(&mut scenario);
    Ok(format::migrated(Parsed { scenario: Arc::new(scenario), source, positions: Arc::new(positions) }))
}

/// Reads a text that stands where the source's own does.
fn grammar(source: &Arc<Source>, text: &str) -> Result<Scenario, (Path, Problem)> {
    let mut json = serde_json::Deserializer::from_str(text);
    let scenario = serde_path_to_error::deserialize(&mut json).map_err(|error| {
        let path = path_of(error.path());
        let problem = translate(source, text, error.inner(), &path);
        (if error.inner().is_data() { path } else { Path::default() }, problem)
    })?;
    let end = json.end().map_err(|error| translate(source, text, &error, &Path::default()));
    end.map(|()| scenario).map_err(|problem| (Path::default(), problem))
}

fn path_of(path: &serde_path_to_error::Path) -> Path {
    use serde_path_to_error::Segment;
    path.iter().fold(Path::default(), |path, segment| match segment {
        Segment::Seq { index } => path.index(*index),
        Segment::Map { key } | Segment::Enum { variant: key } => path.key(key),
        Segment::Unknown => path,
    })
}

/// Reads a scenario file and checks it for its own eras and the one `asked` for.
///
/// # Errors
/// The first problem there is.
pub fn read(
    path: &std::path::Path,
    asked: Option<&kafka::era::Era>,
    overrides: &[crate::scenario::eras::Override],
) -> Result<crate::scenario::validate::Ready, Problem> {
    read_with(path, asked, overrides, &[])
}

/// The same, with settings that take the place of those of the file.
///
/// # Errors
/// The first problem there is.
pub fn read_with(
    path: &std::path::Path,
    asked: Option<&kafka::era::Era>,
    overrides: &[crate::scenario::eras::Override],
    given: &[crate::scenario::given::Given],
) -> Result<crate::scenario::validate::Ready, Problem> {
    read_text(Source::read(path)?, asked, overrides, given)
}

/// The same of a text that is in no file.
///
/// # Errors
/// The first problem there is.
pub fn read_text(
    source: Arc<Source>,
    asked: Option<&kafka::era::Era>,
    overrides: &[crate::scenario::eras::Override],
    given: &[crate::scenario::given::Given],
) -> Result<crate::scenario::validate::Ready, Problem> {
    crate::scenario::validate::validate_with(to_run(source)?, asked, overrides, given)
}

/// Reads the text of a scenario that is to be run: something must happen in it.
///
/// # Errors
/// The first problem there is.
pub fn to_run(source: Arc<Source>) -> Result<Parsed, Problem> {
    let parsed = parse(source)?;
    if parsed.scenario.steps.is_empty() {
        let place = parsed.positions.find(&Path::default().key("steps"));
        let problem = Problem::new("nothing happens here: there are no steps").at(&parsed.source, place);
        return Err(problem.help("`trial new NAME` writes a scenario to begin with"));
    }
    Ok(parsed)
}

/// What keeps a text from being JSON.
pub(crate) fn not_json(source: &Arc<Source>, error: &serde_json::Error) -> Problem {
    translate(source, &source.text, error, &Path::default())
}

/// What serde says, in our words. `json` is the text that serde has read: it has the positions of `source`, and no comments.
fn translate(source: &Arc<Source>, json: &str, error: &serde_json::Error, path: &Path) -> Problem {
    let said = error.to_string();
    let said = said.rsplit_once(" at line ").map_or(said.as_str(), |(said, _)| said);
    let end = source.byte_of(error.line(), error.column());
    let place = token_before(json, end);
    let problem = match parts(said) {
        // The first keys of a recording.
        Said::Unknown { given: "story" | "kafka" | "mode", .. } if json.contains("\"kafka\"") => {
            Problem::new("this is not a scenario: it looks like a recording of a real cluster")
                .help(format!("play it with `trial compare {}`", source.name))
        }
        Said::Unknown { what, given, expected } => {
            let problem = Problem::new(format!("there is no {what} `{given}`")).label("unknown");
            let mut known: Vec<&str> = expected.iter().map(String::as_str).collect();
            if known.contains(&"verdicts") {
                known.insert(0, format::KEY);
            }
            let other = slips::by_other_name(given, &known);
            match near(given, known.iter().copied()) {
                _ if !other.is_empty() => problem.help(format!("did you mean {}?", either(&other))),
                Some(near) => problem.help(format!("did you mean `{near}`?")),
                None => problem.help(format!("expected one of {}", crate::scenario::problem::list(&known))),
            }
        }
        Said::Plain(text) if error.is_eof() => {
            Problem::new(format!("the file ends too early: {}", lower_eof(text)))
                .label("the end")
                .help("is it truncated? every { and [ needs its } and ]")
        }
        Said::Plain("recursion limit exceeded") => Problem::new("this is nested too deeply").label("here"),
        Said::Plain(text) if error.is_syntax() => {
            let mut at = if text == "expected ident" { place.start } else { end.saturating_sub(1) };
            while !source.text.is_char_boundary(at) {
                at -= 1;
            }
            if let Some((problem, place)) = slips::almost_json(json, text, at, place.clone()) {
                let what = format!("this is not JSON: {}", problem.what);
                return Problem { what, ..problem }.at(source, place).label("here");
            }
            let problem = Problem::new(format!("this is not JSON: {text}")).label("here");
            match source.name.ends_with(".json") {
                true => problem,
                false => {
                    problem.help("a scenario is a .json file; `trial new NAME` writes one to begin with")
                }
            }
        }
        Said::Plain(text) => Problem::new(in_our_words(text, path)),
    };
    // The key itself has been named already.
    let whole = path.to_string();
    let around = match parts(said) {
        Said::Unknown { given, .. } => whole.strip_suffix(given).unwrap_or(&whole).trim_end_matches('.'),
        Said::Plain(_) => &whole,
    };
    let problem = if around.is_empty() || error.is_syntax() || error.is_eof() {
        problem
    } else {
        problem.help(format!("in `{around}`"))
    };
    let place = match error.is_data() {
        true => what_is_wrong(json, path, said, place),
        false => place,
    };
    problem.at(source, place)
}

enum Said<'a> {
    Unknown { what: &'static str, given: &'a str, expected: Vec<String> },
    Plain(&'a str),
}

/// Takes "unknown variant `kil`, expected one of `say`, `kill`" apart.
fn parts(said: &str) -> Said<'_> {
    for (prefix, what) in [("unknown variant `", "choice"), ("unknown field `", "key")] {
        let Some(rest) = said.strip_prefix(prefix) else { continue };
        let Some((given, expected)) = rest.split_once("`, ") else { continue };
        let expected: Vec<String> = expected.split('`').skip(1).step_by(2).map(str::to_owned).collect();
        let what = match what {
            "choice" if expected.iter().any(|name| name == "run_until") => "verb",
            "choice" if expected.iter().any(|name| name == "acked") => "condition",
            other => other,
        };
        return Said::Unknown { what, given, expected };
    }
    Said::Plain(said)
}

/// serde names our types; whoever writes a file knows objects and words.
fn in_our_words(text: &str, path: &Path) -> String {
    if let Some(field) = text.strip_prefix("missing field ") {
        return format!("{field} is missing");
    }
    let (said, expected) = text.split_once(", expected ").unwrap_or((text, ""));
    let expected = match expected {
        "" => return text.to_owned(),
        name if name.starts_with("struct ") => "an object".to_owned(),
        other => numbers::expected(path, other).unwrap_or_else(|| other.to_owned()),
    };
    let said = said.replace(": map", ": an object").replace(": sequence", ": a list");
    format!("{said}, expected {}", expected.replace("a sequence", "a list").replace("a map", "an object"))
}

fn lower_eof(text: &str) -> String {
    text.replace("EOF while parsing", "in the middle of")
}

/// serde_json stops behind what is wrong, and sometimes behind what closes it: then the last token before that is marked
/// which the message names.
fn what_is_wrong(text: &str, path: &Path, said: &str, place: Range<usize>) -> Range<usize> {
    if !matches!(text.get(place.clone()), Some("}" | "]" | ",")) {
        return place;
    }
    // A value that is wrong by itself stands where the way to it leads.
    let value = Positions::of(text).find(path);
    if !path.segments().is_empty() && !text[value.clone()].starts_with(['{', '[']) {
        return value;
    }
    let quoted = |mark: char| said.split(mark).nth(1).filter(|named| !named.is_empty());
    let Some(named) = quoted('`').or_else(|| quoted('"')) else { return place };
    // Not further back than the object or list that is being closed.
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

/// The token that ends at `end`, which is where serde_json stops, or what stands there.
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
    // A string that began on another line is no token to mark.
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
    fn errors_name_place_near_miss_and_expectation() {
        let said = problem(&format!("{{{REST},\n\"steps\": [{{\"kil\": \"broker-0\"}}]}}"));
        assert_eq!(said, "x.json:2:12: there is no verb `kil`; did you mean `kill`?; in `steps[0]`");
        let said = problem(&format!("{{{REST}, \"steps\": [{{\"kill\": 5}}]}}"));
        assert!(said.contains("invalid type: integer `5`, expected a node such as"), "{said}");
        let said = problem(&format!("{{{REST}, \"steps\": [{{\"kill\": \"broker-0\", \"say\": \"x\"}}]}}"));
        assert!(said.contains("`say` does not belong here: a step is one verb"), "{said}");
        let said = problem(&format!("{{{REST}, \"steps\": [{{}}]}}"));
        assert!(said.contains("there is nothing here: a step is one verb"), "{said}");
        let said = problem(&format!("{{{REST}, \"stepps\": []}}"));
        assert!(said.contains("there is no key `stepps`; did you mean `steps`?"), "{said}");
        let said = problem(&format!("{{{REST}}}"));
        assert!(said.contains("`steps` is missing"), "{said}");
        let said = problem(&format!("{{{REST}"));
        assert!(said.contains("ends too early: in the middle of an object"), "{said}");
        let said = problem(&format!("{{{REST}, \"steps\": []}} {{"));
        assert!(said.contains("this is not JSON: trailing characters"), "{said}");
        assert!(problem(&"[".repeat(100_000)).starts_with("x.json:1:1: "));
        assert!(problem(&format!("{{\"steps\": {}", "[".repeat(100_000))).contains("x.json:1:"));
        assert!(problem(" \n").contains("is empty"));
    }

    #[test]
    fn a_condition_may_stand_beside_other_keys_only_where_it_may() {
        let steps = r#"[
            {"run_until": {"within": "5s", "acked": "m1"}},
            {"when": {"alive": "broker-0", "do": [{"kill": "broker-0"}]}},
            {"expect": [{"not": {"alive": "broker-0"}}, {"all": []}]},
            {"expect": {"read": "m1"}}
        ]"#;
        assert!(parse(Source::of("x.json", &format!("{{{REST}, \"steps\": {steps}}}"))).is_ok());
        for (steps, expected) in [
            (
                r#"[{"run_until": {"acked": "a", "within": "5s", "within": "5s"}}]"#,
                "`within` stands here twice",
            ),
            (r#"[{"run_until": {"within": "5s"}}]"#, "there is nothing here: a condition is one claim"),
            (r#"[{"when": {"acked": "m1"}}]"#, "`do` is missing"),
            (r#"[{"expect": []}]"#, "the list is empty"),
            (r#"[{"expect": {"acked": "a", "failed": "b"}}]"#, "`failed` does not belong here"),
        ] {
            let said = problem(&format!("{{{REST}, \"steps\": {steps}}}"));
            assert!(said.contains(expected), "{said}");
        }
    }
}
