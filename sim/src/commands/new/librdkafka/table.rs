//! The table of librdkafka's settings, `settings.tsv`.
//!
//! | column  | content                                                                                               |
//! |---------|-------------------------------------------------------------------------------------------------------|
//! | names   | a setting and its aliases                                                                             |
//! | clients | `P` for producers, `C` for consumers, `*` for both                                                    |
//! | use     | `translated`, `harmless`, or `refused` for a setting that only has the listed values without an error |
//! | values  | ranges such as `1..9`, words, and `word>translation`; `text` is any value, and `boolean` both switches |
//! | default | librdkafka's; empty if it has none, or if another row gives Java's setting its value                  |
//! | last    | Java's settings, with a factor as in `buffer.memory*1024`; or what to do instead of a refused value   |
//!
//! Before further values, `boolean` only allows their other spellings, and `list` allows several of them with commas.

use kafka::config::ConfigKind;
use std::sync::LazyLock;

/// What becomes of a setting.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Use {
    /// It gives its value to these settings of Java's client, which are separated by spaces.
    Translated { counterparts: &'static str, factor: i64 },
    /// It does not change the outcome of a scenario.
    Harmless,
    /// Java's client has no counterpart, and acts as with the values of the row.
    Refused { instead: &'static str },
}

/// One setting of librdkafka.
#[derive(Debug)]
pub(super) struct Row {
    names: &'static str,
    /// `None` if both clients read the setting.
    client: Option<ConfigKind>,
    pub used: Use,
    form: Form,
    values: Vec<&'static str>,
    pub default: Option<&'static str>,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Form {
    One,
    List,
    Boolean,
    Text,
}

static ROWS: LazyLock<Vec<Row>> = LazyLock::new(|| {
    include_str!("settings.tsv").lines().filter(|line| !line.starts_with('#')).map(Row::parse).collect()
});

/// Returns the rows of the settings that this client reads.
pub(super) fn of_client(kind: ConfigKind) -> impl Iterator<Item = &'static Row> {
    ROWS.iter().filter(move |row| row.client.is_none_or(|client| client == kind))
}

/// Returns whether one of librdkafka's clients has a setting.
pub(super) fn has(name: &str) -> bool {
    find(ConfigKind::Producer, name).or(find(ConfigKind::Consumer, name)).is_some()
}

/// Returns the row of a setting. As in librdkafka, the settings of topics may also have the prefix `topic.`.
pub(super) fn find(kind: ConfigKind, name: &str) -> Option<&'static Row> {
    let named = |name: &str| of_client(kind).find(|row| row.names.split(' ').any(|own| own == name));
    named(name).or_else(|| named(name.strip_prefix("topic.")?))
}

/// Reads a whole number as C's `strtol` does, or one that has only zeros after its point.
fn number(text: &str) -> Option<i64> {
    match text.split_once('.') {
        Some((whole, fraction)) => whole.parse().ok().filter(|_| fraction.bytes().all(|digit| digit == b'0')),
        None if text.starts_with("0x") => i64::from_str_radix(&text[2..], 16).ok(),
        None => i64::from_str_radix(text, if text.starts_with('0') { 8 } else { 10 }).ok(),
    }
}

impl Row {
    fn parse(line: &'static str) -> Row {
        let mut columns = line.split('\t');
        let [names, clients, used, values, default, last] =
            std::array::from_fn(|_| columns.next().unwrap_or_default());
        let client = match clients {
            "P" => Some(ConfigKind::Producer),
            "C" => Some(ConfigKind::Consumer),
            "*" => None,
            _ => panic!("{names} has unknown clients"),
        };
        let (counterparts, factor) = last.split_once('*').unwrap_or((last, "1"));
        let used = match used {
            "translated" => {
                Use::Translated { counterparts, factor: factor.parse().expect("a factor is a number") }
            }
            "harmless" => Use::Harmless,
            "refused" => Use::Refused { instead: last },
            _ => panic!("{names} has an unknown use"),
        };
        let values = Vec::from_iter(values.split_whitespace());
        let (form, values) = match values[..] {
            ["text"] => (Form::Text, Vec::new()),
            ["boolean"] => (Form::Boolean, vec!["true", "false"]),
            ["boolean", only] => (Form::Boolean, vec![only]),
            ["list", ..] => (Form::List, values[1..].to_vec()),
            _ => (Form::One, values),
        };
        Row { names, client, used, form, values, default: Some(default).filter(|text| !text.is_empty()) }
    }

    /// Returns the setting's main name.
    pub fn name(&self) -> &'static str {
        self.names.split(' ').next().expect("a row has a name")
    }

    /// Returns a value as Java's client takes it, or `None` if the row does not have it.
    pub fn translate(&self, value: &str) -> Option<String> {
        let lower = value.to_ascii_lowercase();
        match self.form {
            Form::Text => Some(value.to_owned()),
            Form::One => self.translate_one(&lower),
            Form::Boolean => self.translate_one(match lower.as_str() {
                "t" | "1" => "true",
                "f" | "0" => "false",
                other => other,
            }),
            Form::List => {
                let items = lower.split(',').map(str::trim).filter(|item| !item.is_empty());
                let all = items.map(|item| self.translate_one(item)).collect::<Option<Vec<_>>>()?;
                (!all.is_empty()).then(|| all.join(","))
            }
        }
    }

    fn translate_one(&self, value: &str) -> Option<String> {
        let given = number(value);
        let factor = if let Use::Translated { factor, .. } = self.used { factor } else { 1 };
        self.values.iter().find_map(|&allowed| {
            if let Some((least, most)) = allowed.split_once("..") {
                let range = number(least)?..=number(most)?;
                return given.filter(|given| range.contains(given)).map(|given| (given * factor).to_string());
            }
            let (word, translation) = allowed.split_once('>').unwrap_or((allowed, allowed));
            (word == value || given.is_some() && number(word) == given).then(|| translation.to_owned())
        })
    }

    /// Returns whether a value has a word that Java's client does not know.
    pub fn has_own_word(&self, value: &str) -> bool {
        let words = self.values.iter().filter_map(|allowed| Some(allowed.split_once('>')?.0));
        let mut own = words.filter(|word| number(word).is_none());
        own.any(|word| value.split(',').any(|item| item.trim().eq_ignore_ascii_case(word)))
    }

    /// Describes the values of the row.
    pub fn expected(&self) -> String {
        let describe = |allowed: &&str| match allowed.split_once("..") {
            Some((least, most)) => format!("a whole number from {least} to {most}"),
            None => format!("`{}`", allowed.split('>').next().unwrap_or_default()),
        };
        Vec::from_iter(self.values.iter().map(describe)).join(" or ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka::config::has_an_effect;

    #[test]
    fn each_name_has_one_row_whose_default_and_counterparts_exist() {
        for kind in [ConfigKind::Producer, ConfigKind::Consumer] {
            for row in of_client(kind) {
                for name in row.names.split(' ') {
                    assert!(std::ptr::eq(find(kind, name).unwrap(), row), "{name}");
                }
                assert!(row.default.is_none_or(|value| row.translate(value).is_some()), "{row:?}");
                if let Use::Translated { counterparts, .. } = row.used {
                    assert!(counterparts.split(' ').all(|name| has_an_effect(kind, name)), "{row:?}");
                }
            }
        }
    }

    #[test]
    fn values_have_the_forms_of_librdkafka() {
        for (name, value, expected) in [
            ("topic.request.required.acks", "-1", Some("all")),
            ("acks", "ALL", Some("all")),
            ("acks", "2", None),
            ("enable.idempotence", "T", Some("true")),
            ("enable.idempotence", "0", Some("false")),
            ("linger.ms", "20.0", Some("20")),
            ("linger.ms", "0.5", None),
            ("retries", "0x10", Some("16")),
            ("retries", "010", Some("8")),
            ("delivery.timeout.ms", "0", Some("2147483647")),
            ("queue.buffering.max.kbytes", "2097152", Some("2147483648")),
            ("queue.buffering.max.kbytes", "0", None),
        ] {
            let row = find(ConfigKind::Producer, name).unwrap();
            assert_eq!(row.translate(value).as_deref(), expected, "{name}={value}");
        }
    }
}
