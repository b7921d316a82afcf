//! The files of the playground's pages. `trial play` serves them, and the site has copies of them.

use super::about::about;
use crate::commands::view::{page, tour};
use serde_json::Value;
use simulator::language::syntax::problem::Problem;

/// Lists files of `sim/page/`, each with its text.
macro_rules! page_files {
    ($($path:literal,)*) => {
        &[$(($path, include_str!(concat!("../../../page/", $path))),)*]
    };
}

const WRITTEN: &[(&str, &str)] = page_files![
    "alerts.js",
    "cluster.js",
    "countdowns.js",
    "dom.js",
    "links.js",
    "logs.js",
    "network.js",
    "nodes.js",
    "packets.js",
    "progress.js",
    "readers.js",
    "records.js",
    "routes.js",
    "run.js",
    "diagram.css",
    "frame.css",
    "theme.css",
    "play/actions.js",
    "play/address.js",
    "play/axis.js",
    "play/board.js",
    "play/cards.js",
    "play/challenge.js",
    "play/clerk.js",
    "play/comparison.js",
    "play/course.css",
    "play/course.html",
    "play/course.js",
    "play/details.js",
    "play/edit.css",
    "play/edit.html",
    "play/edit.js",
    "play/editor.js",
    "play/embed.js",
    "play/files.js",
    "play/history.js",
    "play/index.html",
    "play/judge.js",
    "play/learn.css",
    "play/learn.js",
    "play/needs.js",
    "play/network.js",
    "play/news.js",
    "play/notice.js",
    "play/pace.js",
    "play/partition.js",
    "play/start.js",
    "play/results.js",
    "play/sentence.js",
    "play/session.js",
    "play/switches.js",
];

/// The page of a run without a trace, to which the playground sends one.
const RUN_PAGE: &str = "play/run.html";

const ABOUT: &str = "play/about.json";

fn path_of(lesson: &tour::Lesson) -> String {
    format!("{}.html", lesson.name)
}

/// Returns the paths of all files.
pub(super) fn paths() -> Vec<String> {
    let mut paths = Vec::from_iter(WRITTEN.iter().map(|(path, _)| (*path).to_owned()));
    paths.extend([RUN_PAGE.to_owned(), ABOUT.to_owned()]);
    paths.extend(tour::lessons().iter().map(path_of));
    paths
}

/// Returns the text of a file that needs no work, or `None` if there is no such file with this path.
pub fn written(path: &str) -> Option<&'static str> {
    WRITTEN.iter().find(|(known, _)| *known == path).map(|(_, text)| *text)
}

/// Returns the text of a file, or `None` if no file has this path. The page of a lesson is made by running it.
pub fn file(path: &str) -> Result<Option<String>, Problem> {
    if let Some(text) = written(path) {
        return Ok(Some(text.to_owned()));
    }
    if path == RUN_PAGE {
        return Ok(Some(page::page(&Value::Null)));
    }
    if path == ABOUT {
        return Ok(Some(about().to_string()));
    }
    let index = tour::lessons().iter().position(|lesson| path_of(lesson) == path);
    index.map(tour::lesson_page).transpose()
}
