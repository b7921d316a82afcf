//! Hides the values of secret settings in the text of a scenario or of steps, before anything else reads that text.
//!
//! The text need not be valid JSON, because an error shows the lines around a mistake, and the quotes in a line of JAAS
//! are a common one. Each line keeps its number, a valid text stays valid, and an invalid one stays invalid.

use kafka::config::HIDDEN;
use simulator::language::check::given;
use simulator::language::syntax::source::Source;
use std::sync::Arc;

/// The keys of the objects whose own keys are the user's names, such as those of headers, and never settings.
const NOT_OF_SETTINGS: [&str; 9] =
    ["by", "eras", "headers", "ids", "offsets", "records", "remembers", "slow", "where"];

/// The steps whose names end like that of a secret.
const STEPS: [&str; 2] = ["invalidate_password", "restore_password"];

/// The admin call whose list has an object in which each setting has `"delete"`, or a change such as `{"set": VALUE}`.
const CHANGES: &str = "incremental_alter_configs";

/// The most bytes of a line outside JSON that decide whether it has a secret.
const LONGEST_VALUE: usize = 200;

const LINE_ENDS: [char; 2] = ['\n', '\r'];

/// Returns a file with [`HIDDEN`] in place of its secrets.
pub fn source_without_secrets(source: Arc<Source>) -> Arc<Source> {
    let text = without_secrets(&source.text);
    if text == source.text { source } else { Arc::new(Source { name: source.name.clone(), text }) }
}

/// Returns a text with [`HIDDEN`] in place of its secrets.
pub fn without_secrets(text: &str) -> String {
    Scan::new(text, false).run()
}

fn is_hidden(name: &str, value: &str) -> bool {
    given::of(name, value).1 != value
}

fn is_in_name(letter: char) -> bool {
    letter.is_alphanumeric() || matches!(letter, '.' | '-' | '_')
}

/// Returns whether a key can be meant as a setting. Keywords have no dot, and partitions end with their number.
fn may_be_setting(key: &str) -> bool {
    let is_partition = key.rsplit_once('-').is_some_and(|(_, number)| number.parse::<u32>().is_ok());
    let key = key.to_ascii_lowercase();
    key.contains('.') && !is_partition || key.ends_with("password") && !STEPS.contains(&key.as_str())
}

/// Returns the position of the first quote that is not escaped, or of one of `others` if that comes first.
fn end_of_string(text: &str, others: &[char]) -> Option<usize> {
    let mut is_escaped = false;
    text.find(|letter: char| {
        let is_end = letter == '"' && !is_escaped || others.contains(&letter);
        is_escaped = !is_escaped && letter == '\\';
        is_end
    })
}

fn line_length(text: &str) -> usize {
    text.find(LINE_ENDS).unwrap_or(text.len())
}

/// An object or a list that has not ended yet.
struct Open {
    /// The key whose value it is.
    key: String,
    is_list: bool,
}

struct Scan<'a> {
    /// The text that is still to be read.
    rest: &'a str,
    result: String,
    open: Vec<Open>,
    /// The key whose value comes next.
    key: Option<String>,
    is_in_comment: bool,
}

impl<'a> Scan<'a> {
    fn new(text: &'a str, is_in_comment: bool) -> Scan<'a> {
        Scan {
            rest: text,
            result: String::with_capacity(text.len()),
            open: Vec::new(),
            key: None,
            is_in_comment,
        }
    }

    fn run(mut self) -> String {
        while let Some(first) = self.rest.chars().next() {
            match first {
                '/' if !self.is_in_comment && self.rest[1..].starts_with(['/', '*']) => self.comment(),
                '"' => self.string(),
                _ if is_in_name(first) => self.word(),
                '{' | '[' => {
                    self.open.push(Open { key: self.key.take().unwrap_or_default(), is_list: first == '[' });
                    self.copy(1);
                }
                '}' | ']' => {
                    self.open.pop();
                    self.key = None;
                    self.copy(1);
                }
                _ => self.copy(first.len_utf8()),
            }
        }
        self.result
    }

    fn take(&mut self, length: usize) -> &'a str {
        let (taken, rest) = self.rest.split_at(length);
        self.rest = rest;
        taken
    }

    fn copy(&mut self, length: usize) {
        let taken = self.take(length);
        self.result += taken;
    }

    /// Replaces the next bytes, but keeps their line breaks.
    fn hide(&mut self, length: usize) {
        for line in self.take(length).split_inclusive(LINE_ENDS) {
            let text = line.trim_end_matches(LINE_ENDS);
            self.result.extend([if text.is_empty() { "" } else { HIDDEN }, &line[text.len()..]]);
        }
    }

    /// Replaces the rest of the line, and the lines that continue it as in a properties file.
    fn hide_line(&mut self) {
        let mut length = line_length(self.rest);
        while self.rest[..length].ends_with('\\') && length < self.rest.len() {
            let next = self.rest[length..].trim_start_matches(LINE_ENDS);
            length = self.rest.len() - next.len() + line_length(next);
        }
        self.hide(length);
    }

    fn comment(&mut self) {
        let is_block = self.rest.starts_with("/*");
        self.copy(2);
        let length =
            if is_block { self.rest.find("*/").unwrap_or(self.rest.len()) } else { line_length(self.rest) };
        let comment = self.take(length);
        self.result += &Scan::new(comment, true).run();
        if self.rest.starts_with("*/") {
            self.copy(2);
        }
    }

    /// Returns whether the next value is a secret, and forgets its key.
    fn has_secret(&mut self, value: &str) -> bool {
        let key = self.key.take();
        let is_in_changes =
            |depth: usize| self.open.iter().rev().nth(depth).is_some_and(|open| open.key == CHANGES);
        let (name, outer) = match (&key, self.open.split_last()) {
            (Some(_), _) if is_in_changes(1) && value == "delete" => return false,
            (Some(_), Some((change, _))) if is_in_changes(2) => (&change.key, None),
            (Some(key), _) => (key, self.open.last()),
            (None, Some((list, outer))) if list.is_list => (&list.key, outer.last()),
            (None, _) => return false,
        };
        let is_of_user = |open: &Open| NOT_OF_SETTINGS.iter().any(|key| open.key.eq_ignore_ascii_case(key));
        may_be_setting(name) && !outer.is_some_and(is_of_user) && is_hidden(name, value)
    }

    fn string(&mut self) {
        let inner = &self.rest[1..];
        let (content, after) = inner.split_at(end_of_string(inner, &LINE_ENDS).unwrap_or(inner.len()));
        let after = after.strip_prefix('"').unwrap_or(after);
        let quoted = &self.rest[..self.rest.len() - after.len()];
        let is_in_object = self.open.last().is_some_and(|open| !open.is_list);
        let is_key = after.trim_start().starts_with([':', '=']) || is_in_object && self.key.is_none();
        // Settings are sometimes written as in a properties file, in place of a key or in a list.
        let is_among_settings =
            is_key || self.open.last().is_some_and(|open| open.is_list && open.key.starts_with("set"));
        let is_assignment = |(name, value): &(&str, &str)| {
            is_among_settings
                && name.chars().all(is_in_name)
                && may_be_setting(name)
                && is_hidden(name, value)
        };
        // A value with unescaped quotes can seem to be a key.
        if (self.key.is_some() || !is_key) && self.has_secret(content) {
            self.copy(1);
            self.hide_string();
        } else if let Some((name, _)) = content.split_once('=').filter(is_assignment) {
            self.copy(name.len() + 2);
            self.hide_string();
        } else {
            let unescaped =
                || content.contains('\\').then(|| serde_json::from_str::<String>(quoted).ok()).flatten();
            self.key = is_key.then(|| unescaped().unwrap_or_else(|| content.to_owned()));
            self.copy(quoted.len());
        }
    }

    /// Replaces the rest of a string, and of its line if the string cannot end there.
    fn hide_string(&mut self) {
        let Some(length) = end_of_string(self.rest, &[]) else { return self.hide(self.rest.len()) };
        self.hide(length);
        self.copy(1);
        let after = self.rest.trim_start_matches([' ', '\t']);
        if !after.starts_with([',', '}', ']', '\n', '\r'])
            && !after.starts_with("//")
            && !after.starts_with("/*")
        {
            self.hide_line();
        }
    }

    /// Reads a number, a keyword of JSON, or text outside JSON.
    fn word(&mut self) {
        let (word, after) =
            self.rest.split_at(self.rest.find(|letter| !is_in_name(letter)).unwrap_or(self.rest.len()));
        if self.has_secret(word) && word != "null" {
            let ends_value = after.trim_start().starts_with([',', '}', ']', '/']);
            if ends_value && serde_json::from_str::<serde_json::Value>(word).is_ok() {
                self.take(word.len());
                self.result.extend(["\"", HIDDEN, "\""]);
            } else {
                self.hide_line();
            }
            return;
        }
        let value = after.trim_start_matches(['"', '\'', ' ', '\t']).strip_prefix([':', '=']);
        let has_secret = |value: &&str| {
            let start = &value[..value.floor_char_boundary(LONGEST_VALUE)];
            is_hidden(word, start[..line_length(start)].trim())
        };
        match value.filter(has_secret) {
            Some(value) => {
                self.copy(self.rest.len() - value.len());
                self.hide_line();
            }
            None => self.copy(word.len()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use simulator::language::builtin;

    #[test]
    fn only_the_values_of_secret_settings_change() {
        for (text, expected) in [
            (
                r#"{"sasl.jaas.config": "a \"b\";", "ssl.key.password":1234, "retention.ms": "5"}"#,
                r#"{"sasl.jaas.config": "[hidden]", "ssl.key.password":"[hidden]", "retention.ms": "5"}"#,
            ),
            (
                r#"{"incremental_alter_configs": [1, {"sasl.password": "delete", "ssl.key.pem": {"set": "b"}}]}"#,
                r#"{"incremental_alter_configs": [1, {"sasl.password": "delete", "ssl.key.pem": {"set": "[hidden]"}}]}"#,
            ),
            (r#"{"ssl.key.passw\u006frd": /* a */ "b"}"#, r#"{"ssl.key.passw\u006frd": /* a */ "[hidden]"}"#),
            ("{ // \"sasl.password\": \"b\n\"acks\": 1}", "{ // \"sasl.password\": \"[hidden]\n\"acks\": 1}"),
        ] {
            assert_eq!(without_secrets(text), expected);
            assert_eq!(without_secrets(expected), expected);
        }
        let others = r#"{"ssl.key.password": null, "invalidate_password": "shop", "key": "a-long-customer",
            "reassign": {"auth.token-0": [1, 2]}, "headers": {"auth.token": "{id}"}, "value": "a.token=12345678",
            "set": {"auth-service.threads": 4}, "about": ["not copied: sasl.password", "sasl.password: wrong"]}"#;
        for text in builtin::scenarios().map(|(_, text)| text).chain([others]) {
            assert_eq!(without_secrets(text), text);
        }
    }

    #[test]
    fn an_invalid_text_loses_its_secrets_and_keeps_its_lines() {
        for text in [
            r#"{"sasl.jaas.config": "Module required username="shop" password="hunter2";"}"#,
            "{\"ssl.keystore.key\": \"-----BEGIN\r\nhunter2\r\n-----END\"}",
            r#"{"acks": "all, "ssl.key.password": "hunter2"}"#,
            "{\"acks\": \"all,\n\"ssl.key.password\": \"hunter2\"}",
            r#"{"ssl.key.password": "hunter2"#,
            r#"{"ssl.key.password" "hunter2"}"#,
            r#"{"ssl.key.password", "hunter2"}"#,
            r#"{"ssl.key.password": 12 hunter2}"#,
            r#"{"ssl.key.password=hunter2"}"#,
            r#"{"settings": ["ssl.key.password=hunter2"], "password": ["hunter2"],,}"#,
            "{'ssl.key.password': 'hunter2'}",
            "sasl.jaas.config=Module \\\n  user_a=\"hunter2\";\nKAFKA_SSL_KEY_PASSWORD: hunter2",
        ] {
            let hidden = without_secrets(text);
            assert!(!hidden.contains("hunter2"), "{hidden}");
            assert_eq!(hidden.lines().count(), text.lines().count(), "{hidden}");
            assert!(serde_json::from_str::<serde_json::Value>(&hidden).is_err(), "{hidden}");
        }
    }
}
