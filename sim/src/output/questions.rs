//! Common questions about Kafka, each with the stories that answer it, and common tasks, each with its command and its
//! page of the manual. `questions.tsv` lists them.

/// A row of `questions.tsv`.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Question {
    pub text: &'static str,
    /// Other words with which people ask the question, such as settings and exceptions.
    pub further_words: &'static str,
    /// The stories, or the command of a task.
    answer: &'static str,
    /// The path of the manual's page about a task. `None` if stories answer the question.
    pub guide: Option<&'static str>,
}

impl Question {
    pub fn all() -> impl Iterator<Item = Question> {
        include_str!("questions.tsv").lines().skip(1).map(|line| {
            let mut cells = line.split('\t');
            let mut next = || cells.next().expect("a row of questions.tsv has at least three cells");
            let [text, further_words, answer] = [next(), next(), next()];
            Question { text, further_words, answer, guide: cells.next() }
        })
    }

    /// Returns the command that answers the question, if no story does.
    pub fn command(self) -> Option<&'static str> {
        self.guide.map(|_| self.answer)
    }

    /// Returns the names of the stories that answer the question, the best first.
    pub fn stories(self) -> impl Iterator<Item = &'static str> {
        self.answer.split(' ').filter(move |_| self.command().is_none())
    }
}
