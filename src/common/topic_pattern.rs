//! A subscription by pattern: every topic whose whole name matches is read, those among them that come later.
//!
//! Kafka's own two topics never match (`exclude.internal.topics`, `true` by default).
//!
//! Left out: `exclude.internal.topics=false`; patterns that brokers match (KIP-848); what only Java's expressions know, as
//! looking ahead and behind.

use super::is_internal;
use crate::ids::Topic;
use regex_lite::Regex;

/// A regular expression for names of topics.
#[derive(Clone, Debug)]
pub struct TopicPattern {
    text: String,
    whole: Regex,
}

impl PartialEq for TopicPattern {
    fn eq(&self, other: &TopicPattern) -> bool {
        self.text == other.text
    }
}

impl TopicPattern {
    /// Reads one.
    ///
    /// # Errors
    /// What is wrong with it, in words.
    pub fn new(text: &str) -> Result<TopicPattern, String> {
        let whole = Regex::new(&format!("^(?:{text})$")).map_err(|error| error.to_string())?;
        Ok(TopicPattern { text: text.to_owned(), whole })
    }

    /// As it was written.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Whether this topic is read.
    pub fn matches(&self, topic: Topic) -> bool {
        !is_internal(topic.name()) && self.whole.is_match(topic.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_whole_name_has_to_match_and_none_of_kafkas_own() {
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
