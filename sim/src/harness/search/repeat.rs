//! Compares two runs of one seed in virtual time, and names their first difference.

use crate::harness::checks::excerpts;
use crate::harness::checks::{Judged, Outcome};
use crate::harness::cluster::{Input, ServiceEvent};
use crate::harness::run::Run;
use crate::harness::simulated::file::SessionFile;
use crate::host::Caveat;
use kafka::collections::Collect;
use kafka::messages::ApiKey;
use kafka::time::Time;
use simulator::observers::trace::layout::abbreviated;
use simulator::simulation::instances::InstanceId;
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader};

/// The most characters that are quoted of a line or a list of steps.
const LONGEST_QUOTE: usize = 100;

/// What the second run of a seed has shown.
pub enum Repeat {
    /// The runs have the same hash and result. What the programs have printed may still differ, as this says.
    Same(Option<String>),
    /// The first difference, and what may have caused it.
    Differs { difference: String, caveats: Vec<Caveat> },
}

impl Repeat {
    /// `outcome` is that of the first run.
    pub fn of(first: &Run, outcome: Outcome, second: &Run) -> Repeat {
        if first.history.hash() == second.history.hash() && Judged::of(&second.history).outcome == outcome {
            return Repeat::Same(
                first.program.instances().find_map(|instance| in_output([first, second], instance)),
            );
        }
        let difference = in_inputs([first, second]).unwrap_or("no recorded request shows where".to_owned());
        Repeat::Differs { difference, caveats: first.history.caveats.clone() }
    }

    pub fn is_same(&self) -> bool {
        matches!(self, Repeat::Same(_))
    }

    /// Returns the first difference, which may be only in the output.
    pub fn difference(&self) -> Option<&str> {
        match self {
            Repeat::Same(output) => output.as_deref(),
            Repeat::Differs { difference, .. } => Some(difference),
        }
    }

    /// Returns the result in words, with what may have prevented a repeat.
    pub fn lines(&self, seed: u64) -> Vec<String> {
        match self {
            Repeat::Same(None) => vec![format!("repeats exactly with --seed {seed}")],
            Repeat::Same(Some(output)) => {
                vec![format!("repeats with --seed {seed}, but {output}")]
            }
            Repeat::Differs { difference, caveats } => {
                let mut causes: Vec<&str> = caveats.iter().map(|caveat| &*caveat.text).collect();
                if causes.is_empty() {
                    causes.push(
                        "the program may depend on files that have changed, or on the processor's randomness",
                    );
                }
                let causes = causes.into_iter().map(|cause| format!("a possible cause: {cause}"));
                [format!("does NOT repeat: {difference}")].into_iter().chain(causes).collect()
            }
        }
    }
}

/// Returns the first position at which two sequences differ, with their items there.
fn first_difference<T>(
    [mut one, mut other]: [impl Iterator<Item = T>; 2],
    is_same: impl Fn(&T, &T) -> bool,
) -> Option<(usize, [Option<T>; 2])> {
    let pairs = std::iter::from_fn(|| {
        Some([one.next(), other.next()]).filter(|pair| pair.iter().any(Option::is_some))
    });
    pairs.enumerate().find(|(_, pair)| !matches!(pair, [Some(one), Some(other)] if is_same(one, other)))
}

/// Returns how the output of an instance differs.
fn in_output(runs: [&Run; 2], instance: InstanceId) -> Option<String> {
    let lines = runs.map(|run| {
        let file = std::fs::File::open(run.program.output_of(instance)).into_iter();
        let lines = file.flat_map(|file| BufReader::new(file).split(b'\n').map_while(Result::ok));
        lines.map(|line| String::from_utf8_lossy(&line).into_owned())
    });
    let (index, lines) = first_difference(lines, String::eq)?;
    let trimmed = lines.map(|line| line.map(|line| line.trim().to_owned()));
    let [one, other] = excerpts(trimmed, LONGEST_QUOTE)
        .map(|line| line.map_or("missing".to_owned(), |line| format!("`{line}`")));
    Some(format!("line {} of the output of {instance} is {one}, and then {other}", index + 1))
}

/// Returns the first input of the cluster that differs.
fn in_inputs(runs: [&Run; 2]) -> Option<String> {
    let [one, other] = runs.map(|run| SessionFile::read(&run.program.session_file()).ok());
    let files = [one?, other?];
    let all = files.each_ref().map(|file| {
        let inputs = file.clusters.iter().flat_map(|cluster| &cluster.journal.inputs);
        inputs.filter(|(_, input)| !matches!(input, Input::Service(ServiceEvent::Remark { .. })))
    });
    let (index, inputs) = first_difference(all.clone(), |one, other| one == other)?;
    let [earlier, _] = all;
    let connected = earlier.take(index).filter_map(|(_, input)| match input {
        Input::Service(ServiceEvent::Connects { instance, connection }) => Some((*connection, *instance)),
        _ => None,
    });
    let owners: BTreeMap<u64, InstanceId> = connected.collect_map();
    let [one, other] =
        inputs.map(|input| input.map_or("nothing more happens".to_owned(), |it| in_words(it, &owners)));
    Some(match inputs {
        [Some((_, Input::Frame { frame, .. })), Some((_, Input::Frame { frame: second, .. }))]
            if one == other =>
        {
            let (byte, _) =
                first_difference([frame.iter(), second.iter()], |a, b| a == b).unwrap_or_default();
            format!("in both runs {one}, but they differ from its byte {byte} on")
        }
        _ => format!("in the first run {one}, and in the second {other}"),
    })
}

fn in_words((at, input): &(Time, Input), owners: &BTreeMap<u64, InstanceId>) -> String {
    let who = |connection| owners.get(connection).map_or("a client".to_owned(), InstanceId::to_string);
    let what = match input {
        Input::Frame { connection, broker, frame } => {
            let key = frame.first_chunk().map(|key| i16::from_be_bytes(*key));
            let api =
                ApiKey::ALL.iter().find(|api| Some(api.key()) == key).map_or("unknown", |api| api.name());
            format!("{} sends its {api} request to broker {broker}", who(connection))
        }
        Input::Login { connection, broker, .. } => {
            format!("{} sends a SASL token to broker {broker}", who(connection))
        }
        Input::Certified { connection, user } => {
            format!("{} shows a certificate for {user}", who(connection))
        }
        Input::Closed { connection } => format!("{} closes a connection", who(connection)),
        Input::Steps { steps, .. } => {
            format!("the steps {} begin", abbreviated(&steps.text(), LONGEST_QUOTE))
        }
        Input::Report { json } => format!("the program reports {}", abbreviated(json, LONGEST_QUOTE)),
        Input::MemoryFull(_) => "the limit of `--memory` takes effect or ends".to_owned(),
        Input::Service(ServiceEvent::Connects { instance, .. }) => {
            format!("{instance} uses a new connection")
        }
        Input::Service(ServiceEvent::Listens { instance, .. }) => {
            format!("{instance} gets the addresses of a cluster")
        }
        Input::Service(ServiceEvent::Exits { instance, exit }) => format!("{instance} exits with {exit}"),
        Input::Service(ServiceEvent::Stalls { instance, .. }) => format!("{instance} stalls"),
        Input::Service(ServiceEvent::Baseline { .. }) => "the outputs without faults are loaded".to_owned(),
        Input::Service(ServiceEvent::Ends(_)) => "the run ends".to_owned(),
        Input::Service(ServiceEvent::Remark { .. }) | Input::Slipped(_) => {
            unreachable!("remarks are not compared, and virtual time does not fall behind")
        }
    };
    format!("{what} at {}.{:06} s", at.0 / 1_000_000, at.0 % 1_000_000)
}
