//! Words a risk, and what has it.

/// Returns the sentence for a risk, followed by what has it. Returns `None` if nothing has it.
pub fn sentence(risk: &str, affected: &[String]) -> Option<String> {
    (!affected.is_empty()).then(|| format!("{risk} ({})", affected.join("; ")))
}

/// Returns the first few of these names, and the number of the others.
pub fn first_few(names: &[&str]) -> Vec<String> {
    const MOST: usize = 3;
    let more = (names.len() > MOST).then(|| format!("{} more", names.len() - MOST));
    names.iter().take(MOST).map(|name| (*name).to_owned()).chain(more).collect()
}
