//! Renders a run as one self-contained HTML page: the files of `sim/page/` with the trace embedded.
//!
//! Browsers do not load JavaScript modules from disk, so the modules are concatenated into one script. Their `import`
//! lines and `export` keywords are removed. A test checks that no two modules define the same name.

use serde_json::Value;
use simulator::base::layout::harmless;

const PAGE: &str = include_str!("../../../page/page.html");
const STYLE: &str = concat!(
    include_str!("../../../page/theme.css"),
    include_str!("../../../page/style.css"),
    include_str!("../../../page/diagram.css"),
    include_str!("../../../page/views.css")
);

/// The JavaScript modules, each after the modules that it imports.
const MODULES: &[&str] = &[
    include_str!("../../../page/run.js"),
    include_str!("../../../page/dom.js"),
    include_str!("../../../page/records.js"),
    include_str!("../../../page/readers.js"),
    include_str!("../../../page/lesson.js"),
    include_str!("../../../page/tracks.js"),
    include_str!("../../../page/logs.js"),
    include_str!("../../../page/overview.js"),
    include_str!("../../../page/rows.js"),
    include_str!("../../../page/timeline.js"),
    include_str!("../../../page/wait.js"),
    include_str!("../../../page/aside.js"),
    include_str!("../../../page/charts.js"),
    include_str!("../../../page/metrics.js"),
    include_str!("../../../page/countdowns.js"),
    include_str!("../../../page/alerts.js"),
    include_str!("../../../page/beside.js"),
    include_str!("../../../page/network.js"),
    include_str!("../../../page/nodes.js"),
    include_str!("../../../page/routes.js"),
    include_str!("../../../page/links.js"),
    include_str!("../../../page/packets.js"),
    include_str!("../../../page/cluster.js"),
    include_str!("../../../page/groups.js"),
    include_str!("../../../page/shares.js"),
    include_str!("../../../page/transactions.js"),
    include_str!("../../../page/quorum.js"),
    include_str!("../../../page/storage.js"),
    include_str!("../../../page/internals.js"),
    include_str!("../../../page/load.js"),
    include_str!("../../../page/journey.js"),
    include_str!("../../../page/failure.js"),
    include_str!("../../../page/subjects.js"),
    include_str!("../../../page/player.js"),
    include_str!("../../../page/filter.js"),
    include_str!("../../../page/progress.js"),
    include_str!("../../../page/slides.js"),
    include_str!("../../../page/main.js"),
];

/// The first line of every generated HTML page. It marks the file as written by Trial.
pub const MARK: &str = "<!doctype html><!-- written by trial view -->";

/// Renders the self-contained HTML page that shows a run. `trace` is the run's data in the JSON trace format.
pub fn page(trace: &Value) -> String {
    let title = trace["head"]["title"].as_str().unwrap_or_default();
    let parts = &[
        ("{{title}}", escaped(title)),
        ("{{style}}", STYLE.to_owned()),
        ("{{script}}", script()),
        // The JSON trace is embedded in a `<script>` element of the HTML page. Escape `<`, so that text in the JSON
        // cannot close that element.
        ("{{trace}}", harmless(&trace.to_string()).replace('<', "\\u003c")),
    ];
    filled(MARK, PAGE, parts)
}

/// Builds an HTML page by replacing the placeholders in the template `page`. `parts` holds (placeholder, replacement)
/// pairs in the order of the template. `mark` is put at the start of the page, to identify the file as written by
/// Trial.
pub(super) fn filled(mark: &str, page: &str, parts: &[(&str, String)]) -> String {
    let mut whole = String::from(mark);
    let mut rest = page;
    for (place, text) in parts {
        let (before, after) =
            rest.split_once(place).expect("the template has these placeholders in this order");
        whole.push_str(before);
        whole.push_str(text);
        rest = after;
    }
    whole + rest
}

/// Concatenates all JavaScript modules of the HTML page into one script.
fn script() -> String {
    let lines = MODULES.iter().flat_map(|module| module.lines());
    let own = lines.filter(|line| !line.starts_with("import "));
    own.map(|line| format!("{}\n", line.strip_prefix("export ").unwrap_or(line))).collect()
}

/// Escapes text for HTML. Control characters and bidirectional overrides are shown as escapes.
pub(crate) fn escaped(text: &str) -> String {
    harmless(text).replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}
