//! Removes passwords from text that is recorded or shown.

use kafka::config::is_secret;
use kafka::wire::secrets::HIDDEN;
use regex_lite::{Captures, Regex};
use std::borrow::Cow;
use std::sync::LazyLock;

/// Replaces each of `words` where it is not part of a longer word.
pub(super) fn without_words<'a, 'w>(text: &'a str, words: impl Iterator<Item = &'w str>) -> Cow<'a, str> {
    let is_whole = |(start, word): &(usize, &str)| {
        !text[..*start].ends_with(char::is_alphanumeric)
            && !text[start + word.len()..].starts_with(char::is_alphanumeric)
    };
    let mut found = Vec::from_iter(words.flat_map(|word| text.match_indices(word)).filter(is_whole));
    if found.is_empty() {
        return text.into();
    }
    found.sort_unstable();
    let mut hidden = String::new();
    let mut copied = 0;
    for (start, word) in found {
        if start >= copied {
            hidden.extend([&text[copied..start], HIDDEN]);
        }
        copied = copied.max(start + word.len());
    }
    (hidden + &text[copied..]).into()
}

/// Replaces the value of each setting that is a password or a key, in the JSON text of a scenario or of steps.
pub(crate) fn without_secret_settings(json: &str) -> Cow<'_, str> {
    static SETTING: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r#"("([\w.-]+)"\s*:\s*)(?:"(?:\\.|[^"\\])*"|[-\d.]+)"#).expect("the pattern is valid")
    });
    SETTING.replace_all(json, |setting: &Captures<'_>| {
        if is_secret(&setting[2]) { format!("{}\"{HIDDEN}\"", &setting[1]) } else { setting[0].to_owned() }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_is_hidden_unless_it_is_part_of_a_longer_word() {
        let hidden = without_words("done: password=one, one-two; ones", ["one", "one-two"].into_iter());
        assert_eq!(hidden, "done: password=[hidden], [hidden]; ones");
    }

    #[test]
    fn only_secret_settings_are_hidden() {
        let json = r#"{"sasl.jaas.config": "a \"b\";", "ssl.key.password":1234, "retention.ms": "5"}"#;
        let expected =
            r#"{"sasl.jaas.config": "[hidden]", "ssl.key.password":"[hidden]", "retention.ms": "5"}"#;
        assert_eq!(without_secret_settings(json), expected);
    }
}
