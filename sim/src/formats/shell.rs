//! Writes words so that they can be pasted into a shell.

/// Quotes a name for a shell, if it needs quoting.
pub fn quoted(name: &str) -> String {
    let plain =
        |c: char| c.is_alphanumeric() || matches!(c, '/' | '.' | '-' | '_' | '+' | ',' | '=' | ':' | '@');
    match !name.is_empty() && name.chars().all(plain) {
        true => name.to_owned(),
        false => format!("'{}'", name.replace('\'', r"'\''")),
    }
}

#[cfg(test)]
mod tests {
    use super::quoted;

    #[test]
    fn a_name_can_be_pasted_into_a_shell() {
        for (name, wanted) in
            [("a/b-1.json", "a/b-1.json"), ("a b.json", "'a b.json'"), ("it's", r"'it'\''s'")]
        {
            assert_eq!(quoted(name), wanted);
        }
    }
}
