//! `trial follow`: prints everything that happens to one record during a run.

use super::identity::identity;
use super::one_run::{OneRun, json_of_run, last_line};
use super::options::Format;
use super::out::Out;
use super::outcome::CommandOutcome;
use super::session::Session;
use crate::commands::follow::record::Event;
use crate::commands::follow::trace;
use crate::harness::explain::Life;
use crate::harness::run_history::ClusterHistory;
use crate::harness::simulated::file::Recorded;
use clap::Args;
use serde_json::json;
use simulator::base::layout::{harmless, page, table, wrapped};
use simulator::language::syntax::problem::Problem;

/// Trace one record.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial follow truncation/high-watermark m2
  trial follow truncation/high-watermark m2 --era 0.11.0
  trial follow truncation/high-watermark orders-0@1 --format json

To follow a record through a session of `trial test`, by its id:
    $ trial follow found/billing-3.session order-12

`follow` prints a line for each event: the send, each Produce request, the append, commit and flush on each replica, \
the acknowledgement, each read, and the record's deletion. It ends with where the record is at the end of the run.
Exit codes: 0 the record is traced (even if it is lost), 2 bad input, such as a record that the run does not have.")]
pub struct FollowArguments {
    /// The run in which the record is traced.
    #[command(flatten)]
    pub run: OneRun,
    /// The record to trace: its value in the scenario (such as `m2`), or `tombstone(KEY)`. If Trial generated the
    /// value, give PARTITION@OFFSET, as in `orders-0@17`. In a session file, give its id.
    #[arg(value_name = "RECORD")]
    pub record: String,
    /// For a session file with resets: the number of the cluster, from 1 [default: the first that fails, or the last].
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = super::options::cluster)]
    pub cluster: Option<u64>,
    /// The output format: text, or one JSON object.
    #[arg(long, default_value = "text")]
    pub format: Format,
}

/// Runs `trial follow`.
pub fn follow(arguments: &FollowArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    let OneRun { file, which, overrides, settings } = &arguments.run;
    let others = [
        ("--era", which.era.is_some()),
        ("--seed", which.seed.is_some()),
        ("--rule", !overrides.rule.is_empty()),
        ("--set", !settings.set.is_empty()),
    ];
    if let Some(session) = Session::open(&[file.to_string_lossy().into_owned()], arguments.cluster, &others)?
    {
        return follow_id(&session, &arguments.record, arguments.format, out);
    }
    let (ready, era, seed) = arguments.run.read(out)?;
    let (result, trace) = trace(&ready, &era, seed, &arguments.record)?;
    if arguments.format == Format::Json {
        let event = |event: &Event| {
            json!({
                "at_ms": event.at.millis(),
                "at_us": event.at.0,
                "node": result.world.nodes.name(event.node),
                "kind": event.kind,
                "offset": event.offset.map(|offset| offset.0),
                "text": event.text,
            })
        };
        let events: Vec<_> = trace.events.iter().map(event).collect();
        let fields = json!({
            "record": arguments.record, "events": events, "summary": trace.summary, "end": trace.places,
            "follows_from": trace.steps,
        });
        out.line(&json_of_run(&ready, &result, fields));
        return Ok(CommandOutcome::AsExpected);
    }
    out.line(&identity(&ready, &era, seed));
    out.line(&format!("\nrecord {}", harmless(&arguments.record)));
    let width = result.ended.millis().to_string().len().max(6);
    let mut rows = vec![vec![format!("{:>width$}", "ms")]];
    for Event { at, node, text, .. } in &trace.events {
        let node = result.world.nodes.name(*node).to_owned();
        rows.push(vec![format!("{:>width$}", at.millis()), node, text.clone()]);
    }
    out.text(&table(&rows, &[2]));
    out.line("");
    if let Some(steps) = &trace.steps {
        let cause = format!("What has gone wrong for the record follows from {steps}.");
        wrapped(&harmless(&cause), page()).iter().for_each(|line| out.line(line));
    }
    let (end_millis, record_status) = (result.ended.millis(), &trace.summary);
    let summary = format!("At the end ({end_millis} ms), {record_status}");
    wrapped(&summary, page()).iter().for_each(|line| out.line(line));
    let places = trace.places.iter().map(|place| vec![format!("  {}", place.node), place.text()]);
    out.text(&table(&places.collect::<Vec<_>>(), &[1]));
    out.line(&last_line(&ready, &result));
    Ok(CommandOutcome::AsExpected)
}

/// Follows an id through a session, with the account that also explains its failures.
fn follow_id(session: &Session, id: &str, format: Format, out: &mut Out) -> Result<CommandOutcome, Problem> {
    let name = session.path.display();
    let (Recorded { journal, .. }, snapshot) = session.replay_one(None, &|_| (), &mut |_, _| (), out)?;
    let Some(record_id) = &journal.setup.record_id else {
        let problem = Problem::new(format!("{name} does not say where records have their id"));
        return Err(problem.help("record the session with `--record-id`"));
    };
    let history = ClusterHistory { recording: Some(Box::new(journal.clone())), ..snapshot.history() };
    let Some(Life { explanation, places }) = Life::of(id, &history, &snapshot.result.audit) else {
        let problem = Problem::new(format!("no record of {name} has the id `{id}`"));
        return Err(problem.help(format!("give the id that a record has in its {record_id}")));
    };
    if format == Format::Json {
        let fields = json!({ "record": id, "events": explanation.events, "places": places });
        out.line(&harmless(&json_of_run(&snapshot.ready, &snapshot.result, fields)));
        return Ok(CommandOutcome::AsExpected);
    }
    out.line(&harmless(&format!("record {id}")));
    for line in explanation.lines() {
        out.line(&format!("  {}", harmless(&line)));
    }
    let places = if places.is_empty() { "never acknowledged".to_owned() } else { places.join("; ") };
    out.line(&harmless(&format!("at the end: {places}")));
    Ok(CommandOutcome::AsExpected)
}
