//! ANSI colours for the story.

/// Applies ANSI colours to text, if colours are enabled.
pub struct Paint {
    /// Whether colours are enabled.
    pub color: bool,
}

impl Paint {
    /// Returns the text with the colour that an ANSI code selects.
    pub fn wrap(&self, code: &str, text: &str) -> String {
        if self.color && !text.is_empty() { format!("\x1b[{code}m{text}\x1b[0m") } else { text.to_owned() }
    }

    /// Returns the text as it is.
    pub fn plain(&self, text: &str) -> String {
        text.to_owned()
    }

    /// Returns the text in bold.
    pub fn bold(&self, text: &str) -> String {
        self.wrap("1", text)
    }

    /// Returns the text dimmed.
    pub fn dim(&self, text: &str) -> String {
        self.wrap("2", text)
    }

    /// Returns the text in bold red.
    pub fn red(&self, text: &str) -> String {
        self.wrap("1;31", text)
    }

    /// Returns the text in blue.
    pub fn blue(&self, text: &str) -> String {
        self.wrap("34", text)
    }

    /// Highlights the words in capitals, which are the most important words of a printed line.
    pub fn highlight_capitals(&self, text: &str) -> String {
        if !self.color {
            return text.to_owned();
        }
        let loud = |word: &str| {
            let letters = word.trim_matches(|c: char| !c.is_alphanumeric());
            letters.len() > 2
                && letters.chars().all(|c| c.is_ascii_uppercase())
                && !["ISR", "GC"].contains(&letters)
        };
        text.split(' ')
            .map(|word| if loud(word) { self.wrap("1;33", word) } else { word.to_owned() })
            .collect::<Vec<_>>()
            .join(" ")
    }
}
