//! Finds the passwords, keys and tokens that the programs of a run are given, so that they can be hidden in what those
//! programs print.

use crate::formats::secrets::{secrets_in, secrets_in_command};
use crate::harness::plan::system::{Form, System, extended};
use kafka::collections::SortedSet;
use kafka::config::is_secret;

/// Returns the secrets in the commands of a system, in its variables, and in those that it `inherits` from Trial.
pub fn secrets_of(system: &System, inherits: &[(String, String)]) -> SortedSet<String> {
    let mut secrets = SortedSet::new();
    let mut variables = inherits.to_vec();
    for script in system.scripts() {
        if let Form::Words(words) = &script.form {
            // A single word can have spaces and quotes.
            let words = Vec::from_iter(words.iter().map(|word| word.to_string_lossy().into_owned()));
            for (index, word) in words.iter().enumerate() {
                let next =
                    words.get(index + 1).filter(|next| word.starts_with("--") && !next.starts_with('-'));
                let assignment = word.split_once('=').or(next.map(|next| (word.as_str(), next.as_str())));
                let named = assignment.filter(|(name, _)| !name.contains(' '));
                variables.extend(named.map(|(name, value)| (name.to_owned(), value.to_owned())));
            }
        }
        let of_image = script.container.iter().flat_map(|contained| contained.image.config.variables());
        variables.extend(of_image.map(|(name, value)| (name.to_owned(), value.to_owned())));
        for (name, value) in &script.environment {
            let inherited = || inherits.iter().find(|(own, _)| own == name).map(|(_, value)| value.clone());
            variables.push((name.clone(), extended(name, value, || inherited().unwrap_or_default())));
        }
        secrets.extend(secrets_in_command(&script.text()).into_iter().map(str::to_owned));
    }
    for (name, value) in &variables {
        secrets.extend(secrets_in(name, value).into_iter().map(str::to_owned));
        // A variable such as JAVA_OPTS has options.
        secrets.extend(secrets_in_command(value).into_iter().map(str::to_owned));
    }
    // In a Compose file, the password is often the name of the user too. Hiding each such word would garble the logs.
    secrets.retain(|secret| {
        let as_user = format!("://{secret}:");
        !variables.iter().any(|(name, value)| {
            value.contains(&as_user) || name.contains("USER") && value == secret && !is_secret(name, value)
        })
    });
    secrets
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_and_an_inherited_variable_can_have_a_secret() {
        let system = System::of_command(&["app", "--password", "two words"].map(Into::into));
        let found = secrets_of(&system, &[("JAVA_OPTS".to_owned(), "-Xmx1g -Dapi.token=fourth".to_owned())]);
        assert!(found.contains("two words") && found.contains("fourth"), "{found:?}");
    }
}
