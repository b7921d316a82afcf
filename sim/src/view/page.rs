//! A run as one page: the files of `sim/page/` put together, with the trace inside. It loads nothing.
//!
//! Browsers load no modules from disk, so the modules become one script: imports between them are left out, and what they
//! export is simply there. A test sees to it that no two of them use the same name.

use crate::trace::layout::harmless;
use serde_json::Value;

const PAGE: &str = include_str!("../../page/page.html");
const STYLE: &str = include_str!("../../page/style.css");

/// The modules, each behind those that it imports.
const MODULES: [&str; 9] = [
    include_str!("../../page/run.js"),
    include_str!("../../page/dom.js"),
    include_str!("../../page/logs.js"),
    include_str!("../../page/overview.js"),
    include_str!("../../page/rows.js"),
    include_str!("../../page/timeline.js"),
    include_str!("../../page/aside.js"),
    include_str!("../../page/beside.js"),
    include_str!("../../page/main.js"),
];

/// What the first line of every such page says.
pub const MARK: &str = "<!doctype html><!-- written by trial view -->";

/// The page of a trace.
pub fn page(trace: &Value) -> String {
    let title = trace["head"]["title"].as_str().unwrap_or_default();
    let parts = &[
        ("{{title}}", escaped(title)),
        ("{{style}}", STYLE.to_owned()),
        ("{{script}}", script()),
        // Nothing in it ends the element that it stands in.
        ("{{trace}}", harmless(&trace.to_string()).replace('<', "\\u003c")),
    ];
    filled(MARK, PAGE, parts)
}

/// A page with a text at each of its places, in their order.
pub(super) fn filled(mark: &str, page: &str, parts: &[(&str, String)]) -> String {
    let mut whole = String::from(mark);
    let mut rest = page;
    for (place, text) in parts {
        let (before, after) = rest.split_once(place).expect("the page has its places, in this order");
        whole.push_str(before);
        whole.push_str(text);
        rest = after;
    }
    whole + rest
}

/// All modules as one.
fn script() -> String {
    let lines = MODULES.iter().flat_map(|module| module.lines());
    let own = lines.filter(|line| !line.starts_with("import "));
    own.map(|line| format!("{}\n", line.strip_prefix("export ").unwrap_or(line))).collect()
}

/// Text as text of a page, never markup. Control characters and bidirectional overrides are shown as escapes.
pub(super) fn escaped(text: &str) -> String {
    harmless(text).replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}
