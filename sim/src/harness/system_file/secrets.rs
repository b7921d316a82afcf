//! Finds the passwords and tokens in a system file, so that they can be hidden in what its programs print.

use crate::gateway::security::passwords_in_urls;
use crate::harness::plan::system::{Script, System, extended};
use regex_lite::Regex;
use std::collections::BTreeSet;
use std::sync::LazyLock;

/// The endings of the names of variables that have a secret.
const SECRET_NAMES: [&str; 11] = [
    "PASSWORD",
    "PASSWD",
    "PASSPHRASE",
    "_PASS",
    "_PWD",
    "_AUTH",
    "SECRET",
    "TOKEN",
    "API_KEY",
    "ACCESS_KEY",
    "SECRET_KEY",
];

fn is_secret(name: &str, value: &str) -> bool {
    let name = name.to_ascii_uppercase().replace(['.', '-'], "_");
    // A name such as REQUIRE_AUTH or USE_TOKEN is that of a switch.
    let is_switch =
        ["", "0", "1", "true", "false", "yes", "no"].iter().any(|word| value.eq_ignore_ascii_case(word));
    !is_switch && SECRET_NAMES.iter().any(|ending| name.ends_with(ending))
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

/// Returns the secrets in the variables and the commands of a system.
pub fn secrets_of(system: &System) -> BTreeSet<String> {
    let mut secrets = BTreeSet::new();
    for script in system.scripts() {
        let Script::Shell { text, environment } = script else { continue };
        secrets.extend(passwords_in(text).map(str::to_owned));
        for (name, value) in environment {
            let value = extended(name, value, || std::env::var(name).unwrap_or_default());
            secrets.extend(passwords_in(&value).map(str::to_owned));
            if is_secret(name, &value) {
                secrets.insert(value);
            }
        }
    }
    // In a Compose file, the password is often the name of the user too. Hiding each such word would garble the logs.
    secrets.retain(|secret| {
        let as_user = format!("://{secret}:");
        !system.scripts().any(|script| {
            let Script::Shell { environment, .. } = script else { return false };
            environment.iter().any(|(name, value)| {
                value.contains(&as_user)
                    || name.contains("USER") && value == secret && !is_secret(name, value)
            })
        })
    });
    secrets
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
    fn the_name_of_a_variable_shows_a_secret() {
        for name in
            ["PGPASSWORD", "DB_PASS", "MYSQL_PWD", "spring.datasource.password", "AWS_SECRET_ACCESS_KEY"]
        {
            assert!(is_secret(name, "hunter2"), "{name}");
        }
        for (name, value) in
            [("PWD", "/a"), ("PASSWORD_FILE", "/a"), ("SHARD_KEY", "id"), ("USE_TOKEN", "true")]
        {
            assert!(!is_secret(name, value), "{name}");
        }
    }
}
