//! Finds out how a shell reads the text at some place of a script.

use std::collections::VecDeque;
use std::iter::Peekable;
use std::str::Chars;

/// The quotes within which a place in a shell's text is.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum Quotes {
    None,
    Single,
    /// Double quotes, or a here-document in which variables are replaced.
    Double,
    /// A here-document whose delimiter has quotes, so that nothing in it has a meaning.
    Literal,
}

/// A here-document whose operator has been read.
struct Document {
    delimiter: String,
    quotes: Quotes,
}

impl Document {
    /// Reads the word after `<<`.
    fn begin(letters: &mut Peekable<Chars<'_>>) -> Document {
        letters.next_if_eq(&'-');
        while letters.next_if(|letter| " \t".contains(*letter)).is_some() {}
        let is_in_word = |letter: &char| !letter.is_whitespace() && !";&|<>()".contains(*letter);
        let word: String = std::iter::from_fn(|| letters.next_if(is_in_word)).collect();
        let delimiter = word.replace(['\'', '"', '\\'], "");
        Document { quotes: if delimiter == word { Quotes::Double } else { Quotes::Literal }, delimiter }
    }

    /// Reads the lines of the document. Returns whether its last line was among them.
    fn skip(&self, letters: &mut Peekable<Chars<'_>>) -> bool {
        loop {
            let line: String = std::iter::from_fn(|| letters.next_if(|letter| *letter != '\n')).collect();
            if letters.next().is_none() {
                return false;
            }
            if line.trim_start_matches('\t') == self.delimiter {
                return true;
            }
        }
    }
}

/// Returns the quotes that are open at the end of a shell's text.
pub(super) fn open_quotes(text: &str) -> Quotes {
    // Each `$(` begins anew, also within double quotes.
    let mut outer = Vec::new();
    // The depth of parentheses at which an arithmetic expression has begun. In it, `<<` is a shift.
    let mut arithmetic = None;
    let mut documents: VecDeque<Document> = VecDeque::new();
    let mut quotes = Quotes::None;
    let mut previous = '\n';
    let mut letters = text.chars().peekable();
    while let Some(letter) = letters.next() {
        match (quotes, letter) {
            (Quotes::Single, '\'') | (Quotes::Double, '"') => quotes = Quotes::None,
            (Quotes::Single, _) => {}
            (Quotes::None, '\'') => quotes = Quotes::Single,
            (Quotes::None, '"') => quotes = Quotes::Double,
            (_, '\\') => _ = letters.next(),
            (Quotes::None, '#') if previous.is_whitespace() || ";&|(".contains(previous) => {
                while letters.next_if(|letter| *letter != '\n').is_some() {}
            }
            (Quotes::None, '<') if arithmetic.is_none() && letters.next_if_eq(&'<').is_some() => {
                documents.push_back(Document::begin(&mut letters));
            }
            (Quotes::None, '\n') => {
                if let Some(open) = documents.drain(..).find(|document| !document.skip(&mut letters)) {
                    return open.quotes;
                }
            }
            (Quotes::None, '(') | (Quotes::Double, '(') if quotes == Quotes::None || previous == '$' => {
                if letters.peek() == Some(&'(') {
                    arithmetic.get_or_insert(outer.len());
                }
                outer.push(quotes);
                quotes = Quotes::None;
            }
            (Quotes::None, ')') => {
                quotes = outer.pop().unwrap_or(Quotes::None);
                arithmetic.take_if(|depth| *depth == outer.len());
            }
            _ => {}
        }
        previous = letter;
    }
    quotes
}
