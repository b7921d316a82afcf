//! Writes words so that they can be pasted into a shell, and splits a command into its words.

use shlex::Quoter;

/// Quotes a name for a shell, if it needs quoting.
pub fn quoted(name: &str) -> String {
    // The library would also quote `acks=all`, `a,b` and `é`, which printed commands have without quotes.
    let plain = |c: char| c.is_alphanumeric() || "/.-_+,=:@".contains(c);
    match !name.is_empty() && name.chars().all(plain) {
        true => name.to_owned(),
        false => Quoter::new().allow_nul(true).quote(name).expect("only NUL can be refused").into_owned(),
    }
}

/// Returns a command for a shell that has these words.
pub fn command_of(words: &[String]) -> String {
    Vec::from_iter(words.iter().map(|word| quoted(word))).join(" ")
}

/// Why a text cannot be split into words.
pub const UNFINISHED: &str = "a quote is not closed, or the text ends with a backslash";

/// Splits a command at the spaces that have neither quotes nor a backslash. Returns `None` if it is [`UNFINISHED`].
pub fn words_of(command: &str) -> Option<Vec<String>> {
    // The library would take a backslash that continues a line for an empty word. This mark tells the two apart.
    const CONTINUED: &str = "\u{1}";
    let marked = command.replace("\\\n", &format!("\\\n{CONTINUED}"));
    // Compose and Dockerfiles have no comments within a command. NUL stands in for `#`, because no argument has one.
    let mut words = shlex::split(&marked.replace('#', "\0"))?;
    words.retain(|word| word.is_empty() || !word.replace(CONTINUED, "").is_empty());
    Some(words.iter().map(|word| word.replace(CONTINUED, "").replace('\0', "#")).collect())
}

/// Splits a part of a command, whose last word may lack its closing quote.
pub fn words_of_part(text: &str) -> Option<Vec<String>> {
    ["", "\"", "'"].iter().find_map(|quote| words_of(&format!("{text}{quote}")))
}

/// Returns each value of an option, which follows it after a space or `=`.
pub fn values_of_option<'a>(words: &'a [String], names: &'a [&str]) -> impl Iterator<Item = &'a str> {
    words.iter().enumerate().filter_map(|(index, word)| match word.split_once('=') {
        Some((name, value)) => names.contains(&name).then_some(value),
        None => words.get(index + 1).filter(|_| names.contains(&word.as_str())).map(String::as_str),
    })
}

#[cfg(test)]
mod tests {
    use super::{command_of, quoted, words_of, words_of_part};

    #[test]
    fn a_part_of_a_command_may_end_inside_quotes() {
        assert_eq!(words_of(r#"-o /app ./cmd""#), None);
        assert_eq!(words_of_part(r#"-o /app ./cmd""#).unwrap(), ["-o", "/app", "./cmd"]);
        assert_eq!(words_of_part("--port 6380 --requirepass it's").unwrap()[..2], ["--port", "6380"]);
    }

    #[test]
    fn a_name_can_be_pasted_into_a_shell() {
        for (name, wanted) in [
            ("a/b-1.json", "a/b-1.json"),
            ("acks=all", "acks=all"),
            ("a b.json", "'a b.json'"),
            ("it's", r#""it's""#),
        ] {
            assert_eq!(quoted(name), wanted);
        }
    }

    #[test]
    fn a_command_is_split_into_the_words_that_it_was_made_of() {
        let words = ["echo", "", "it's $HOME", r#"a\"b"#, "#fff"].map(str::to_owned);
        assert_eq!(words_of(&command_of(&words)), Some(words.to_vec()));
        assert_eq!(words_of("paint #fff all"), Some(["paint", "#fff", "all"].map(str::to_owned).to_vec()));
        assert_eq!(words_of("echo 'a b"), None);
    }

    #[test]
    fn a_backslash_continues_a_line_as_in_a_shell() {
        assert_eq!(words_of("serve \\\n  --fa\\\nst").unwrap(), ["serve", "--fast"]);
        assert_eq!(words_of("printf 'a \\\nb'").unwrap(), ["printf", "a \\\nb"]);
        assert_eq!(words_of("a\\\\\nb").unwrap(), ["a\\", "b"]);
    }
}
