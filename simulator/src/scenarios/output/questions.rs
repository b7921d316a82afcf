//! Common questions about Kafka, each with the stories or the command that answer it. `questions.tsv` lists them.

/// A row of `questions.tsv`.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Question {
    pub text: &'static str,
    /// Other words with which people ask the question, such as settings and exceptions.
    pub further_words: &'static str,
    answer: &'static str,
}

impl Question {
    pub fn all() -> impl Iterator<Item = Question> {
        include_str!("questions.tsv").lines().skip(1).map(|line| {
            let mut cells = line.split('\t');
            let mut next = || cells.next().expect("a row of questions.tsv has three cells");
            Question { text: next(), further_words: next(), answer: next() }
        })
    }

    /// Returns the command that answers the question, if no story does.
    pub fn command(self) -> Option<&'static str> {
        self.answer.starts_with("trial ").then_some(self.answer)
    }

    /// Returns the names of the stories that answer the question, the best first.
    pub fn stories(self) -> impl Iterator<Item = &'static str> {
        self.answer.split(' ').filter(move |_| self.command().is_none())
    }
}
