//! Decides which values are passwords, keys or tokens.
//!
//! No simulated node needs such a value, so it is replaced by [`HIDDEN`] where it enters Trial: in a file, an option, a
//! call of the library or a request. Code that prints or saves a setting therefore needs no test of its own.

use super::{ConfigKind, Definition, USER_SETTING};

/// The value that replaces a secret, as in Kafka's logs.
pub const HIDDEN: &str = "[hidden]";

/// The secret settings of librdkafka and of the Schema Registry's clients that Kafka does not have.
const OF_OTHER_CLIENTS: [&str; 8] = [
    "basic.auth.user.info",
    "bearer.auth.client.secret",
    "bearer.auth.token",
    "sasl.oauthbearer.assertion.private.key.pem",
    "sasl.oauthbearer.client.secret",
    "sasl.oauthbearer.config",
    "sasl.password",
    "ssl.key.pem",
];

const REGISTRY_URL: &str = "schema.registry.url";

/// The most parts that the name of a setting has between its dots.
const MOST_PARTS: usize = 12;

/// Any other name is that of a secret if it contains one of these, as `PGPASSWORD` and `DB_PASSWORD_PROD` do.
const SECRET_PARTS: [&str; 13] = [
    "PASSWORD",
    "PASSCODE",
    "PASSWD",
    "PASSPHRASE",
    "SECRET",
    "TOKEN",
    "CREDENTIAL",
    "APIKEY",
    "API_KEY",
    "ACCESSKEY",
    "ACCESS_KEY",
    "PRIVATEKEY",
    "PRIVATE_KEY",
];

/// The same for whole words of a name. `BYPASS` and `AUTHOR` only contain them.
const SECRET_WORDS: [&str; 4] = ["PASS", "PWD", "PW", "AUTH"];

/// The words that names without a secret have too, such as `SHARD_KEY`. They count only if the value is long.
const DOUBTFUL_WORDS: [&str; 11] =
    ["KEY", "KEYS", "DSN", "SALT", "PEPPER", "JWT", "BEARER", "AUTHORIZATION", "HMAC", "WEBHOOK", "JAAS"];
const LONG_VALUE: usize = 8;

/// The words before `KEY` in names that mean the key of a record or a row.
const KINDS_OF_KEY: [&str; 8] =
    ["PARTITION", "SHARD", "ROUTING", "MESSAGE", "RECORD", "PRIMARY", "SORT", "CACHE"];

/// The last words of names whose value only describes a secret, such as `PASSWORD_FILE` and `TOKEN_TTL`.
const DESCRIPTIONS: [&str; 22] = [
    "TOPIC",
    "GROUP",
    "FIELD",
    "COLUMN",
    "MODE",
    "FORMAT",
    "PREFIX",
    "FILE",
    "PATH",
    "DIR",
    "LOCATION",
    "TTL",
    "TIMEOUT",
    "SECONDS",
    "MS",
    "LENGTH",
    "TYPE",
    "MECHANISM",
    "SERIALIZER",
    "DESERIALIZER",
    "CONVERTER",
    "ENCODING",
];

/// Returns the words of a name in capitals, however they are joined, as in `api.key`, `api-key` and `apiKey`.
fn words_of(name: &str) -> Vec<String> {
    let mut separated = String::new();
    for character in name.chars() {
        if character.is_uppercase() && separated.ends_with(char::is_lowercase) {
            separated.push('_');
        }
        separated.push(character);
    }
    let words = separated.split(|character: char| !character.is_alphabetic());
    words.filter(|word| !word.is_empty()).map(str::to_uppercase).collect()
}

/// Returns a name without each number of leading parts, because a listener, a node or a plugin can precede a setting.
fn endings(name: &str) -> impl Iterator<Item = &str> {
    name.rmatch_indices('.').take(MOST_PARTS).map(|(dot, _)| &name[dot + 1..]).chain([name])
}

fn definitions(name: &str) -> impl Iterator<Item = &'static Definition> {
    ConfigKind::ALL.into_iter().filter_map(move |kind| Definition::find(kind, name))
}

/// Returns whether a value is, or contains, a password, a key or a token. `name` is that of a setting with any prefix,
/// of an environment variable or of an option.
pub fn is_secret(name: &str, value: &str) -> bool {
    if value.is_empty() {
        return false;
    }
    // A line of JAAS has its password among the options of its login module.
    if value.split_once("LoginModule ").is_some_and(|(_, options)| options.contains('=')) {
        return true;
    }
    let words = words_of(name);
    let dotted = words.join(".").to_lowercase();
    let is_password =
        |name: &str| OF_OTHER_CLIENTS.contains(&name) || definitions(name).any(Definition::is_password);
    if endings(&dotted).any(is_password) {
        return true;
    }
    let is_setting =
        |name: &str| [USER_SETTING, REGISTRY_URL].contains(&name) || definitions(name).next().is_some();
    match endings(name).any(is_setting) {
        // The login and the query of a URL can have a password.
        true => name.ends_with(".url") && value.contains(['@', '?']),
        false => suggests_secret(name, &words, value),
    }
}

/// Returns whether the words of a name that no client defines suggest a secret.
fn suggests_secret(name: &str, words: &[String], value: &str) -> bool {
    // A name such as REQUIRE_AUTH or USE_TOKEN is that of a switch.
    let is_switch = ["", "0", "1", "true", "false", "yes", "no", "none"]
        .iter()
        .any(|word| value.eq_ignore_ascii_case(word));
    let is_description = words.last().is_some_and(|last| DESCRIPTIONS.contains(&last.as_str()));
    // The shell keeps its working directory in PWD.
    if is_switch || is_description || name == "PWD" {
        return false;
    }
    // `--max-tokens 100` is a limit.
    if value.len() < LONG_VALUE && words.iter().any(|word| word == "TOKENS") {
        return false;
    }
    let is_of_record = words.windows(2).any(|pair| KINDS_OF_KEY.contains(&&*pair[0]) && pair[1] == "KEY");
    // `DBPASS` and `SIGNINGKEY` have no separator.
    let has_suffix =
        words.iter().any(|word| word.ends_with("KEY") || word.ends_with("PASS") && word != "BYPASS");
    let has_word = |known: &[&str]| words.iter().any(|word| known.contains(&word.as_str()));
    let joined = words.join("_");
    SECRET_PARTS.iter().any(|part| joined.contains(part))
        || has_word(&SECRET_WORDS)
        || (has_word(&DOUBTFUL_WORDS) || has_suffix) && !is_of_record && value.len() >= LONG_VALUE
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::has_an_effect;

    #[test]
    fn exactly_the_settings_of_the_type_password_are_secret_with_any_prefix() {
        let mut secrets = 0;
        for kind in ConfigKind::ALL {
            for definition in Definition::all(kind) {
                for prefix in ["", "listener.name.secret.plain.", "auth-service.", "user.tokens."] {
                    let name = format!("{prefix}{}", definition.name);
                    assert_eq!(is_secret(&name, "long-enough"), definition.is_password(), "{name}");
                }
                // A run must not depend on a value that is hidden.
                assert!(!(definition.is_password() && has_an_effect(kind, definition.name)));
                secrets += usize::from(definition.is_password());
            }
        }
        assert_eq!(secrets, 33);
    }

    #[test]
    fn the_secrets_of_other_clients_and_of_plugins_are_known() {
        for (name, value) in [
            ("sasl.password", "1"),
            ("KAFKA_SASL_OAUTHBEARER_CONFIG", "a=b"),
            ("schema.registry.basic.auth.user.info", "a:b"),
            ("schema.registry.url", "https://a:b@registry"),
            ("sasl.oauthbearer.token.endpoint.url", "https://login?key=b"),
            ("rsm.config.aws.secret.access.key", "b"),
            ("login", "a.PlainLoginModule required password=b;"),
        ] {
            assert!(is_secret(name, value), "{name}");
        }
        for (name, value) in [
            ("auth.sasl.username", "long-enough"),
            ("schema.registry.url", "http://a"),
            ("ssl.key.password", ""),
        ] {
            assert!(!is_secret(name, value), "{name}");
        }
    }

    #[test]
    fn a_word_anywhere_in_a_name_shows_a_secret() {
        let names = "PGPASSWORD DB_PASS MYSQL_PWD spring.datasource.password AWS_SECRET_ACCESS_KEY STRIPE_KEY \
            JWT_PRIVATE_KEY DB_PASSWORD_PROD SENTRY_DSN stripeKeyLive PASS2 TOKEN_FOR_BILLING JWTKey DBPASS";
        for name in names.split(' ') {
            assert!(is_secret(name, "long-enough"), "{name}");
        }
        let others = [
            ("PWD", "/a"),
            ("PASSWORD_FILE", "/a"),
            ("SHARD_KEY", "id"),
            ("USE_TOKEN", "true"),
            ("TOKEN_TTL", "3600"),
            ("KEY_SERIALIZER", "StringSerializer"),
            ("partition-key", "customer_id"),
            ("max-tokens", "100"),
            ("auth", "none"),
            ("AUTH_TOPIC", "orders"),
            ("AUTHOR", "the-billing-team"),
        ];
        for (name, value) in others {
            assert!(!is_secret(name, value), "{name}");
        }
    }
}
