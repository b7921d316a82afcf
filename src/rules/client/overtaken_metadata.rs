//! What a client does if it needs a new topic while it waits for metadata of its old ones.
//!
//! The response says nothing about the new topic.

use crate::era::Release;

rule! {
    /// What a client does if it needs a new topic while it waits for metadata of its old ones.
    OvertakenMetadata("overtaken-metadata", Clients) {
        /// It takes the response for the update that it needs. A group may not read the topic until `metadata.max.age.ms` is
        /// over.
        Counts("counts", "before KAFKA-7831", [(Release::FIRST, Release::new(2, 2, 1))]),
        /// It asks again at once.
        AsksAgain("asks-again", "KAFKA-7831", [(Release::new(2, 2, 1), Release::NEXT)]),
    }
}

impl OvertakenMetadata {
    /// Whether it asks again after a response.
    pub fn asks_again(self, has_new_topics: bool) -> bool {
        self == OvertakenMetadata::AsksAgain && has_new_topics
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let rules = [OvertakenMetadata::Counts, OvertakenMetadata::AsksAgain];
        assert_eq!(rules.map(|rule| rule.asks_again(false)), [false, false]);
        assert_eq!(rules.map(|rule| rule.asks_again(true)), [false, true]);
    }
}
