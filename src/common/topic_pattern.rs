//! A pattern subscription: the consumer reads every topic whose whole name matches, including topics created later.
//!
//! Kafka's two internal topics never match (`exclude.internal.topics`, `true` by default), unless the coordinator
//! matches the pattern (KIP-848).
//!
//! Left out: `exclude.internal.topics=false`; regular expression features of Java such as lookahead and lookbehind.

use super::is_internal;
use crate::ids::Topic;
use regex_lite::Regex;

/// A regular expression for topic names.
#[derive(Clone, Debug)]
pub struct TopicPattern {
    text: String,
    whole: Regex,
    has_internal_topics: bool,
}

impl PartialEq for TopicPattern {
    fn eq(&self, other: &TopicPattern) -> bool {
        self.text == other.text
    }
}

impl TopicPattern {
    /// Compiles a topic pattern.
    ///
    /// # Errors
    /// A description of the syntax error, if the text is not a valid regular expression.
    pub fn new(text: &str) -> Result<TopicPattern, String> {
        let whole = Regex::new(&format!("^(?:{text})$")).map_err(|error| error.to_string())?;
        Ok(TopicPattern { text: text.to_owned(), whole, has_internal_topics: false })
    }

    /// Returns the pattern as a coordinator applies it.
    pub(crate) fn with_internal_topics(self) -> TopicPattern {
        TopicPattern { has_internal_topics: true, ..self }
    }

    /// Returns the source text of the pattern.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns whether the pattern matches the whole topic name. An internal topic never matches.
    pub fn matches(&self, topic: Topic) -> bool {
        (self.has_internal_topics || !is_internal(topic.name())) && self.whole.is_match(topic.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_matches_whole_names_and_no_internal_topics() {
        let matches = |pattern: &str, topic: &str| {
            TopicPattern::new(pattern).expect("a pattern").matches(Topic::new(topic))
        };
        assert!(matches("invoices-.*", "invoices-fr") && matches("a|b", "b"));
        assert!(!matches("invoices", "invoices-fr") && !matches("a|b", "ab"));
        assert!(matches(".*", "orders") && matches(".*", "__audit"));
        assert!(!matches(".*", "__consumer_offsets"));
        assert!(TopicPattern::new("invoices-(").is_err());
    }
}
