//! Recognizes passwords, keys and tokens in variables and commands.

use regex_lite::Regex;
use std::sync::LazyLock;

/// A variable has a secret if its name contains one of these, as `PGPASSWORD` and `DB_PASSWORD_PROD` do.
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
const DESCRIPTIONS: [&str; 21] = [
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

pub fn is_secret(name: &str, value: &str) -> bool {
    // A name such as REQUIRE_AUTH or USE_TOKEN is that of a switch.
    let is_switch = ["", "0", "1", "true", "false", "yes", "no", "none"]
        .iter()
        .any(|word| value.eq_ignore_ascii_case(word));
    let words = words_of(name);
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

/// Returns the secrets in a variable.
pub fn secrets_in<'a>(name: &str, value: &'a str) -> Vec<&'a str> {
    let mut secrets = Vec::from_iter(passwords_in(value));
    if is_secret(name, value) {
        secrets.push(value);
        // A program may print the key of `https://KEY@host`, or the token of `Bearer TOKEN`, alone.
        let user = value.split_once("://").and_then(|(_, rest)| rest.split_once('@')).map(|(user, _)| user);
        secrets.extend(user.filter(|user| !user.contains(':') && user.len() >= LONG_VALUE));
        secrets.extend(value.strip_prefix("Bearer ").or(value.strip_prefix("Basic ")));
    }
    secrets
}

/// Returns the secrets that a command has as `NAME=value`, `--name=value` or `--name value`.
pub fn secrets_in_command(text: &str) -> Vec<&str> {
    static ASSIGNMENT: LazyLock<Regex> = LazyLock::new(|| {
        let name = r"(?:([\w.-]+)=|--([\w.-]+) +)";
        let value = r#"(?:"([^"$]*)"|'([^']*)'|([^\s"';&|$-][^\s"';&|]*))"#;
        Regex::new(&format!("{name}{value}")).expect("the pattern is valid")
    });
    static PLACEHOLDER: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"\{\w+\}").expect("the pattern is valid"));
    let mut secrets = Vec::from_iter(passwords_in(text));
    for found in ASSIGNMENT.captures_iter(text) {
        let mut parts = found.iter().skip(1).flatten().map(|part| part.as_str());
        let (name, value) = parts.next().zip(parts.next()).expect("an assignment has a name and a value");
        // Trial replaces a placeholder such as `{id}`.
        if !PLACEHOLDER.is_match(value) {
            secrets.extend(secrets_in(name, value));
            // An option such as `--env` has an assignment as its value.
            if let Some((name, value)) = value.split_once('=') {
                secrets.extend(secrets_in(name, value));
            }
        }
    }
    secrets
}

/// Returns the passwords in a command or a connection string, such as `host=db password=x` or `app:x@tcp(db)/shop`.
fn passwords_in(text: &str) -> impl Iterator<Item = &str> {
    static PASSWORD: LazyLock<Regex> = LazyLock::new(|| {
        let assigned = r#"(?i:password|passwd|[;_]pwd)=["']?([^\s&;"']+)"#;
        let of_user = r#"\w:([^\s"']+)@(?:tcp|unix)\("#;
        Regex::new(&format!("{assigned}|{of_user}")).expect("the pattern is valid")
    });
    let found = PASSWORD.captures_iter(text).filter_map(|one| Some(one.get(1).or(one.get(2))?.as_str()));
    // A command may take its password from a variable.
    found.filter(|password| !password.starts_with('$')).chain(passwords_in_urls(text))
}

/// Returns the start and the text of each password in a URL, as in `postgres://app:password@host`.
pub fn url_passwords(text: &str) -> Vec<(usize, &str)> {
    static URL: LazyLock<Regex> = LazyLock::new(|| {
        let of_user = r#"://[^\s:/@"']*:([^\s/"']+)@"#;
        let in_query = r#"[?&;](?i:password|pwd|secret|token|api_?key)=([^\s&;"']+)"#;
        Regex::new(&format!("{of_user}|{in_query}")).expect("the pattern is valid")
    });
    // Most texts have no URL, and this search is much faster than the pattern.
    if !text.contains("://") {
        return Vec::new();
    }
    let passwords = URL.captures_iter(text).filter_map(|url| url.get(1).or(url.get(2)));
    // A command may take its password from a variable.
    passwords
        .map(|found| (found.start(), found.as_str()))
        .filter(|(_, text)| !text.starts_with('$'))
        .collect()
}

/// Returns the passwords in the URLs of a text.
fn passwords_in_urls(text: &str) -> impl Iterator<Item = &str> {
    url_passwords(text).into_iter().map(|(_, password)| password)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_password_of_a_connection_string_is_found() {
        for text in
            ["Server=db;Password=x1;", "host=db password='x1'", "app:x1@tcp(db)/shop", "PGPASSWORD=x1 psql"]
        {
            assert_eq!(Vec::from_iter(passwords_in(text)), ["x1"], "{text}");
        }
        assert_eq!(passwords_in("PWD=/a mysql --password=$DB_PASS").count(), 0);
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

    #[test]
    fn a_command_can_have_a_secret() {
        let command =
            "STRIPE_KEY='first one' app --api-token second --key {id} --token=$TOKEN --topic orders";
        assert_eq!(secrets_in_command(command), ["first one", "second"]);
        let nested = r#"CREDENTIALS='{"a": "b"}' app --env API_TOKEN=third"#;
        assert_eq!(secrets_in_command(nested), [r#"{"a": "b"}"#, "third"]);
    }
}
