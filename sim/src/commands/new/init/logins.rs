//! Keeps the passwords and tokens of Kafka's clients out of a draft.
//!
//! They are those of the project's own cluster, which Trial's replaces. The passwords of its databases stay, because
//! the draft starts these databases with them.

use super::words::gap;
use crate::commands::new::compose::has_reference;
use crate::formats::secrets::assignments_in;
use kafka::config::is_secret;

/// Parts of the names under which clients take their settings for Kafka and for the Schema Registry.
const OF_KAFKA: [&str; 8] =
    ["KAFKA", "SASL", "JAAS", "SSL", "KEYSTORE", "TRUSTSTORE", "REGISTRY", "USER_INFO"];

fn is_login(name: &str, value: &str) -> bool {
    let upper = name.to_ascii_uppercase().replace(['.', '-'], "_");
    // A line of JAAS is a secret under any name.
    let is_of_kafka = OF_KAFKA.iter().any(|part| upper.contains(part)) || is_secret("", value);
    is_of_kafka && !upper.contains("TOPIC") && is_secret(name, value) && !has_reference(value)
}

/// Returns the value of a variable or an option, with a gap in place of each login.
pub(super) fn without_logins(name: &str, value: &str) -> String {
    if is_login(name, value) && !name.is_empty() {
        return gap(&format!("the value of {}", name.trim_start_matches('-')));
    }
    let mut result = String::new();
    let mut copied = 0;
    for (name, place) in assignments_in(value) {
        let own = &value[place.clone()];
        // The options of a login module have plain names, such as `password`.
        let is_of_jaas =
            value[..place.start].contains("LoginModule") && is_secret(name, own) && !has_reference(own);
        if place.start >= copied && (is_of_jaas || is_login(name, own)) {
            result += &value[copied..place.start];
            result += &gap(&format!("the value of {name}"));
            copied = place.end;
        }
    }
    result + &value[copied..]
}

/// Does the same for the words of a command.
pub(super) fn words_without_logins(words: &[String]) -> Vec<String> {
    let without = |(index, word): (usize, &String)| {
        let option = words[..index].last().filter(|option| option.starts_with("--") && !option.contains('='));
        match word.split_once('=') {
            Some((name, value)) if !name.contains(' ') && is_login(name, value) => {
                format!("{name}={}", without_logins(name, value))
            }
            _ => without_logins(option.filter(|_| !word.starts_with('-')).map_or("", String::as_str), word),
        }
    };
    words.iter().enumerate().map(without).collect()
}
