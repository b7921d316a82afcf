//! Recognizes the lines in which a program reports an error. Trial knows none of the programs, so this is a guess.

use regex_lite::Regex;
use std::sync::LazyLock;

/// The most bytes of a line that are examined.
const LONGEST_LINE: usize = 400;

const PHRASES: [&str; 16] = [
    "could not",
    "cannot",
    "can't",
    "unable to",
    "failed to",
    "no such",
    "not found",
    "does not exist",
    "doesn't exist",
    "too many",
    "denied",
    "connection refused",
    "timed out",
    "unauthorized",
    "invalid option",
    "unrecognized",
];

/// Returns whether a line reads like an error. A heading such as `id | error` does not.
pub(crate) fn is_error(line: &str) -> bool {
    static ERROR: LazyLock<Regex> = LazyLock::new(|| {
        let of_redis = r"^(?:\(error\)|ERR|NOAUTH|NOPERM|WRONGTYPE|WRONGPASS)\s";
        let level = r"\b(?:ERROR|FATAL|PANIC|SEVERE)\b[\s\]:]+[^\s|]";
        let labelled = r#"(?i:(?:error|exception|fatal|panic|^usage)"?(?::|\s\d|\())"#;
        let phrase = format!(r"(?i:\b(?:{})\b)", PHRASES.join("|"));
        Regex::new(&[of_redis, level, labelled, &phrase].join("|")).expect("the pattern is valid")
    });
    static EMPTY_FIELD: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r#"(?i)error"?[:=]\s*(?:null|none|false|""|0\b|\[\]|\{\})"#).expect("the pattern is valid")
    });
    let end = (0..=line.len().min(LONGEST_LINE)).rfind(|end| line.is_char_boundary(*end));
    ERROR.is_match(&EMPTY_FIELD.replace_all(&line[..end.expect("a text begins at a boundary")], ""))
}

/// Returns whether a line on standard error only warns.
pub(crate) fn is_warning(line: &str) -> bool {
    let line = line.to_ascii_lowercase();
    ["warn", "notice", "deprecat"].iter().any(|word| line.contains(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_errors_of_usual_programs_are_recognized_and_their_data_is_not() {
        let errors = [
            "NOAUTH Authentication required.",
            "2026-01-01 00:00:05 UTC [12] FATAL:  sorry, too many clients already",
            "ERROR 1146 (42S02): Table 'shop.rows' doesn't exist",
            "cat: /data/rows: No such file or directory",
            "KeyError: 'amount'",
            r#"{"error":{"type":"index_not_found_exception"}}"#,
        ];
        for line in errors {
            assert!(is_error(line), "{line}");
        }
        for line in [
            "id | error | failed",
            "ID | ERROR | CENTS",
            "(0 rows)",
            "0 errors",
            "[]",
            "é".repeat(300).as_str(),
        ] {
            assert!(!is_error(line), "{line}");
        }
    }
}
