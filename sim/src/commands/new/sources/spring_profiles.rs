//! Evaluates Spring's expressions of profiles, such as `(prod | staging) & !local`.

/// The deepest nesting of parentheses and negations.
const DEEPEST: usize = 50;

struct Reader<'a> {
    rest: &'a str,
    active: &'a [String],
}

impl Reader<'_> {
    /// Skips a sign if it is next, and returns whether it is.
    fn takes(&mut self, sign: char) -> bool {
        let after = self.rest.trim_start().strip_prefix(sign);
        self.rest = after.unwrap_or(self.rest);
        after.is_some()
    }

    fn term(&mut self, depth: usize) -> Option<bool> {
        if depth > DEEPEST {
            return None;
        }
        if self.takes('!') {
            return Some(!self.term(depth + 1)?);
        }
        if self.takes('(') {
            return self.expression(depth + 1).filter(|_| self.takes(')'));
        }
        let (name, rest) =
            self.rest.split_at(self.rest.find(['!', '(', ')', '&', '|']).unwrap_or(self.rest.len()));
        self.rest = rest;
        let name = name.trim();
        (!name.is_empty()).then(|| self.active.iter().any(|own| own == name))
    }

    /// Spring gives neither operator precedence, and so refuses an expression that has both.
    fn expression(&mut self, depth: usize) -> Option<bool> {
        let mut holds = self.term(depth)?;
        if self.rest.trim_start().starts_with('&') {
            while self.takes('&') {
                holds &= self.term(depth)?;
            }
        } else {
            while self.takes('|') {
                holds |= self.term(depth)?;
            }
        }
        Some(holds)
    }
}

/// Returns whether one of some expressions holds, which commas separate. Returns `None` if one is not valid.
pub(super) fn holds(expressions: &str, active: &[String]) -> Option<bool> {
    let mut any = false;
    for rest in expressions.split(',') {
        let mut reader = Reader { rest, active };
        any |= reader.expression(0).filter(|_| reader.rest.trim().is_empty())?;
    }
    Some(any)
}

#[cfg(test)]
mod tests {
    #[test]
    fn an_expression_is_evaluated_or_refused() {
        let cases = [
            ("(prod | staging) & !local", Some(true)),
            ("!(prod & eu), test", Some(false)),
            ("test, !!eu", Some(true)),
            ("prod | test & eu", None),
            ("(prod", None),
            ("prod &", None),
        ];
        for (text, wanted) in cases {
            assert_eq!(super::holds(text, &["prod".to_owned(), "eu".to_owned()]), wanted, "{text}");
        }
    }
}
