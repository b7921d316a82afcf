//! Writes words so that they can be pasted into a shell, and splits a command into its words.

/// Quotes a name for a shell, if it needs quoting.
pub fn quoted(name: &str) -> String {
    let plain =
        |c: char| c.is_alphanumeric() || matches!(c, '/' | '.' | '-' | '_' | '+' | ',' | '=' | ':' | '@');
    match !name.is_empty() && name.chars().all(plain) {
        true => name.to_owned(),
        false => format!("'{}'", name.replace('\'', r"'\''")),
    }
}

/// Returns a command for a shell that has these words.
pub fn command_of(words: &[String]) -> String {
    Vec::from_iter(words.iter().map(|word| quoted(word))).join(" ")
}

/// Splits a command at the spaces that have neither quotes nor a backslash, as Compose does. No shell reads it.
pub fn words_of(command: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quote = None;
    let mut letters = command.chars();
    while let Some(letter) = letters.next() {
        match (quote, letter) {
            (None, _) if letter.is_whitespace() => words.extend(word.take()),
            (None, '"' | '\'') => {
                quote = Some(letter);
                word.get_or_insert_default();
            }
            (Some(open), _) if letter == open => quote = None,
            (None | Some('"'), '\\') => word.get_or_insert_default().extend(letters.next()),
            _ => word.get_or_insert_default().push(letter),
        }
    }
    words.extend(word);
    words
}

/// Returns each value of an option, which follows it after a space or `=`.
pub fn values_of_option<'a>(words: &'a [String], names: &'a [&str]) -> impl Iterator<Item = &'a str> {
    words.iter().enumerate().filter_map(|(index, word)| match word.split_once('=') {
        Some((name, value)) => names.contains(&name).then_some(value),
        None => words.get(index + 1).filter(|_| names.contains(&word.as_str())).map(String::as_str),
    })
}

/// Returns whether a command ends within quotes, so that a further word would be a part of its last one.
pub fn has_open_quote(command: &str) -> bool {
    words_of(&format!("{command}  next")).last().is_none_or(|last| last != "next")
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
