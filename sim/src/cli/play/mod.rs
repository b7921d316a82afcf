//! `trial play`: serves the playground, the tour and the course, and opens them in the browser.

mod routes;
mod server;
mod work;

use super::out::Out;
use super::outcome::CommandOutcome;
use crate::commands::view::tour;
use crate::input::parse::read_text;
use clap::Args;
use routes::GivenFile;
use server::Server;
use simulator::language::builtin;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Each start takes the first of these that is free, so that a bookmark still works in the next lesson.
const USUAL_PORTS: Range<u16> = 8471..8491;

/// Break a running cluster by hand, in your browser.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial play                           three brokers, a producer and a consumer group
  trial play tour                      the course: 15 lessons, each with a challenge
  trial play tour/04-failover          one lesson
  trial play challenges/04-failover    its challenge
  trial play outage.json               your own scenario or challenge; reload the page after an edit
  trial play --no-open --port 8080

The server listens on 127.0.0.1 only, and runs until Ctrl-C.
Exit codes: 2 bad input, or the port is not available.")]
pub struct PlayArguments {
    /// A scenario file, or the name of a built-in scenario [default: tour/hands-on].
    #[arg(value_name = "FILE")]
    pub file: Option<PathBuf>,
    /// Print the address without opening a browser.
    #[arg(long)]
    pub no_open: bool,
    /// The port to listen on [default: 8471, or else the next free one].
    #[arg(long, value_name = "PORT")]
    pub port: Option<u16>,
}

/// Runs `trial play`.
pub fn play(arguments: &PlayArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    let (page, file) = match &arguments.file {
        Some(path) => first_page(path, out)?,
        None => (String::new(), None),
    };
    let port = arguments.port.unwrap_or(USUAL_PORTS.start);
    let cannot_listen = |error: std::io::Error| {
        Problem::new(format!("cannot listen on 127.0.0.1:{port}: {error}"))
            .help("choose another port with `--port`, or `--port 0` to get a free one")
    };
    let server = match arguments.port {
        Some(port) => Server::bind(port),
        None => USUAL_PORTS
            .into_iter()
            .find_map(|port| Server::bind(port).ok())
            .map_or_else(|| Server::bind(0), Ok),
    };
    let server = server.map_err(cannot_listen)?;
    let address = format!("http://{}/{page}", server.address().map_err(cannot_listen)?);
    out.line(&format!("Trial is playing at {address}"));
    out.line("Press Ctrl-C to stop it.");
    if !arguments.no_open
        && let Err(error) = open::that_detached(&address)
    {
        out.warnings(&[format!("warning: no browser was opened ({error}); open the address yourself")]);
    }
    match server.serve(file).map_err(cannot_listen)? {}
}

/// Returns the page that shows what the user has named, and the file if it is not built in.
fn first_page(given: &Path, out: &Out) -> Result<(String, Option<GivenFile>), Problem> {
    let path = builtin::locate(given);
    if path == Path::new(builtin::SCENARIOS).join(tour::NAME) {
        return Ok(("play/course.html".to_owned(), None));
    }
    let source = Source::read(given)?;
    let ready = read_text(Arc::clone(&source), None, &[], &[])?;
    out.warnings(&ready.warnings());
    let is_it = |(name, text): &(&str, &str)| builtin::path_of(name) == path && *text == source.text;
    Ok(match builtin::scenarios().find(is_it) {
        Some((name, _)) if tour::lessons().iter().any(|lesson| lesson.name == name) => {
            (format!("{name}.html"), None)
        }
        Some((name, _)) => (format!("play/#open={name}"), None),
        None => (String::new(), Some(GivenFile { path, source })),
    })
}
