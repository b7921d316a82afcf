//! Reads a text file with samples for a feed. Each sample keeps its text, so that it reaches the service as it is
//! written.

use serde_json::value::RawValue;
use simulator::language::syntax::problem::Problem;
use std::ops::Range;
use std::path::Path;

/// Returns the samples in the text of the file at `path`.
///
/// # Errors
/// If there is none, or the text is broken JSON.
pub fn of_text(text: &str, path: &Path) -> Result<Vec<String>, Problem> {
    let values = read(text).map_err(|error| {
        Problem::new(format!("{} is not valid JSON: {error}", path.display()))
            .help("write a JSON array, or one value on each line")
    })?;
    if values.is_empty() {
        return Err(
            Problem::new(format!("{} has no sample", path.display())).help("write one value on each line")
        );
    }
    Ok(values)
}

/// Returns the samples of a file: the elements of a JSON array, JSON values over several lines, or else its lines.
///
/// # Errors
/// If the file begins like JSON over several lines, but is not valid.
fn read(text: &str) -> Result<Vec<String>, serde_json::Error> {
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    // A placeholder may stand for a number. Digits of the same length make it valid JSON, and move no position.
    let json = text.replace("{number}", "11111111").replace("{now}", "11111").replace("{id}", "1111");
    let range_of = |value: &RawValue| -> Range<usize> {
        let start = value.get().as_ptr().addr() - json.as_ptr().addr();
        start..start + value.get().len()
    };
    let as_written =
        |values: Vec<&RawValue>| values.into_iter().map(|value| text[range_of(value)].to_owned()).collect();
    if let Ok(elements) = serde_json::from_str::<Vec<&RawValue>>(&json) {
        return Ok(as_written(elements));
    }
    let mut lines = json.lines().filter(|line| !line.trim().is_empty());
    let first = lines.next().unwrap_or_default();
    let is_unfinished = serde_json::from_str::<&RawValue>(first).is_err_and(|error| error.is_eof());
    // One line that looks like an array is meant as one, but a line such as `[INFO] paid` is text.
    let is_broken_array =
        lines.next().is_none() && first.trim().starts_with("[{") && first.trim().ends_with(']');
    if first.trim_start().starts_with(['{', '[']) && is_unfinished || is_broken_array {
        return serde_json::Deserializer::from_str(&json)
            .into_iter()
            .collect::<Result<_, _>>()
            .map(as_written);
    }
    Ok(text.lines().filter(|line| !line.trim().is_empty()).map(str::to_owned).collect())
}

#[cfg(test)]
mod tests {
    use super::read;

    #[test]
    fn samples_keep_their_text() {
        let cases: [(&str, &[&str]); 7] = [
            ("{\"a\": 1}\r\n\r\n[2]\r\n", &["{\"a\": 1}", "[2]"]),
            ("{\r\n \"a\": 1\r\n}", &["{\n \"a\": 1\n}"]),
            ("{\n\"a\": 1}\n{\n\"b\": {number}}", &["{\n\"a\": 1}", "{\n\"b\": {number}}"]),
            ("[\n {\"a\": 19.90},\n 123456789012345678901\n]", &["{\"a\": 19.90}", "123456789012345678901"]),
            (
                r#"[{"id": "{id}"}, {"n": {number}, "é": "\u00e9"}]"#,
                &[r#"{"id": "{id}"}"#, r#"{"n": {number}, "é": "\u00e9"}"#],
            ),
            ("[INFO] {id}\n b ", &["[INFO] {id}", " b "]),
            ("{id},chair", &["{id},chair"]),
        ];
        for (text, samples) in cases {
            assert_eq!(read(text).unwrap(), samples, "{text}");
        }
    }

    #[test]
    fn broken_json_is_refused_with_its_line() {
        for (text, line) in [("[\n{\"a\": 1},\n]", 3), ("{\n\"a\": 1", 2), (r#"[{"a": 1},]"#, 1)] {
            assert_eq!(read(text).unwrap_err().line(), line, "{text}");
        }
    }
}
