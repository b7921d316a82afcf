//! Reads a file of call scripts.

use super::words::{key, value};

pub struct Script {
    pub name: String,
    /// The values of `group.protocol`. A script without any has one empty string.
    pub protocols: Vec<String>,
    /// The `defaults` lines of the file.
    pub defaults: Vec<Line>,
    pub lines: Vec<Line>,
}

#[derive(Clone)]
pub struct Line {
    pub text: String,
    recorded: Option<String>,
}

impl Line {
    pub fn words(&self) -> Vec<&str> {
        self.text.split_whitespace().map(|word| if word == "''" { "" } else { word }).collect()
    }

    /// Returns the recorded result under a group protocol.
    pub fn result(&self, protocol: &str) -> &str {
        let recorded = self.recorded.as_deref().unwrap_or("(not recorded)");
        let mut of_protocols = recorded.split(" || ");
        of_protocols.find_map(|part| part.strip_prefix(protocol)?.strip_prefix(": ")).unwrap_or(recorded)
    }
}

impl Script {
    /// Returns the settings of the `set` lines.
    pub fn settings(&self) -> impl Iterator<Item = (&str, &str)> {
        let lines = self.lines.iter().map(Line::words).filter(|words| words[0] == "set");
        lines.flat_map(|words| words.into_iter().skip(1)).map(|pair| (key(pair), value(pair)))
    }
}

pub fn parse(file: &str) -> Vec<Script> {
    let (mut defaults, mut scripts) = (Vec::new(), Vec::<Script>::new());
    for line in file.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let (text, recorded) = match line.split_once(" => ") {
            Some((text, recorded)) => (text.trim_end(), Some(recorded.to_owned())),
            None => (line, None),
        };
        let line = Line { text: text.to_owned(), recorded };
        match line.words().as_slice() {
            ["defaults", ..] => defaults.push(line.clone()),
            ["script", name, protocols @ ..] => {
                let protocols = if protocols.is_empty() { &[""][..] } else { protocols };
                scripts.push(Script {
                    name: (*name).to_owned(),
                    protocols: protocols.iter().map(|protocol| (*protocol).to_owned()).collect(),
                    defaults: defaults.clone(),
                    lines: Vec::new(),
                });
            }
            _ => scripts.last_mut().expect("a line belongs to a script").lines.push(line.clone()),
        }
    }
    scripts
}
