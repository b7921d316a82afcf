//! `trial disk`: lists the files of brokers at some time of a run, or shows a lookup through a partition's indexes.

use super::identity::identity;
use super::one_run::{OneRun, json_of_run, last_line};
use super::options::Format;
use super::out::Out;
use super::outcome::CommandOutcome;
use crate::commands::inspect::listing::{Directory, Sizes, directories, wall_clock};
use crate::commands::inspect::log_dirs::{LogDirectory, log_directories};
use crate::commands::inspect::lookup;
use crate::commands::inspect::snapshot::Snapshot;
use clap::Args;
use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::{BrokerId, NodeId, TopicPartition};
use kafka::time::Time;
use serde_json::json;
use simulator::base::layout::{counted, few, table};
use simulator::base::nodes::Status;
use simulator::language::grammar::words::Span;
use simulator::language::syntax::problem::{Problem, list};
use simulator::simulation::World;

/// List the files on the brokers' disks.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial disk truncation/high-watermark
  trial disk truncation/high-watermark --at 5514ms --broker 1
  trial disk truncation/high-watermark --partition orders-0 --offset 0
  trial disk truncation/high-watermark --partition orders-0 --timestamp 0 --format json

Sizes are in bytes. `flushed` bytes are on the disk, and `cached` bytes are only in the page cache. `deleted` bytes \
still take up space: .deleted files, -delete directories, and batches below the log start offset.
Exit codes: 0 the disks are listed (even if the run violates a property), 2 bad input.")]
pub struct DiskArguments {
    /// The run to inspect.
    #[command(flatten)]
    pub run: OneRun,
    /// The virtual time, as `trial run` prints it: `5514ms`, `5514`, `2m30s`. The default is the end of the run.
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, value_parser = time)]
    pub at: Option<Time>,
    /// Show only this broker: `1` or `broker-1`.
    #[arg(long, value_name = "N", allow_hyphen_values = true, value_parser = broker)]
    pub broker: Option<i32>,
    /// Show only the directories of this partition, such as `orders-0`.
    #[arg(long, value_name = "PARTITION")]
    pub partition: Option<String>,
    /// Show how a broker finds this offset through the offset index, instead of listing files.
    #[arg(long, value_name = "N", requires = "partition", allow_negative_numbers = true, value_parser = number)]
    pub offset: Option<i64>,
    /// Show how a broker finds the first record at or after this timestamp (milliseconds since the Unix epoch).
    #[arg(
        long,
        value_name = "T",
        requires = "partition",
        conflicts_with = "offset",
        allow_negative_numbers = true,
        value_parser = number
    )]
    pub timestamp: Option<i64>,
    /// The output format: text, or one JSON object per broker.
    #[arg(long, default_value = "text")]
    pub format: Format,
}

fn time(text: &str) -> Result<Time, String> {
    let is_number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    Span::parse(&format!("{text}{}", if is_number { "ms" } else { "" })).map(|span| Time(span.0.0))
}

fn broker(text: &str) -> Result<i32, String> {
    let id = text.strip_prefix("broker-").unwrap_or(text).parse().ok().filter(|id| *id >= 0);
    id.ok_or_else(|| "expected a broker id, as in 1 or broker-1".to_owned())
}

fn number(text: &str) -> Result<i64, String> {
    let number = text.parse().ok().filter(|number| *number >= 0);
    number.ok_or_else(|| "expected a whole number that is not negative".to_owned())
}

/// The disk of one broker.
struct Listed<'a> {
    id: BrokerId,
    node: NodeId,
    world: &'a World,
    directories: Vec<Directory>,
}

/// Runs `trial disk`.
pub fn disk(arguments: &DiskArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    let (ready, era, seed) = arguments.run.read(out)?;
    // Event times are printed in whole milliseconds, but the simulation's clock counts microseconds. If `--at` is a
    // whole millisecond, run to the end of that millisecond. The run then includes every event that is printed with
    // that time.
    let until = arguments.at.map(|at| if at.0.is_multiple_of(1000) { Time(at.0 + 999) } else { at });
    let (result, snapshot) = Snapshot::take(&ready, &era, seed, until)?;
    if let Some(at) = arguments.at.filter(|at| *at > result.ended) {
        return Err(Problem::new(format!("`--at`: {} ms is after the end of the run", at.millis()))
            .help(format!("expected a time from 0 to {} ms", result.ended.millis())));
    }
    let now = until.map_or(result.ended, |until| until.min(result.ended));
    let listed = |(id, node)| {
        let world = snapshot.as_ref().map_or(&result.world, |snapshot| snapshot.world_of(node));
        Listed { id, node, world, directories: directories(world, node, now) }
    };
    let mut all: Vec<Listed<'_>> =
        brokers(&result.world, arguments.broker)?.into_iter().map(listed).collect();
    if let Some(partition) = &arguments.partition {
        keep_partition(&mut all, partition, arguments, now)?;
    }
    if arguments.format == Format::Text {
        out.line(&identity(&ready, &era, seed));
    }
    for listed in &all {
        let Listed { id, node, world, directories } = listed;
        let status = match world.nodes.slot(*node).status {
            Status::Up => "running",
            Status::Paused => "paused",
            Status::Down => "down",
        };
        let live = directories.iter().find(|directory| directory.suffix.is_none());
        let lookup = live.and_then(|live| match (arguments.offset, arguments.timestamp) {
            (Some(offset), _) => Some(lookup::of_offset(world.disk(*node), live, offset)),
            (_, Some(timestamp)) => Some(lookup::of_timestamp(world.disk(*node), live, timestamp)),
            _ => None,
        });
        let wall_clock = wall_clock(world, *node, now).0;
        let log_directories = log_directories(world, *node);
        if arguments.format == Format::Json {
            let fields = json!({
                "broker": id.0,
                "status": status,
                "at_ms": now.millis(),
                "wall_clock": wall_clock,
                "log_directories": log_directories,
                "directories": directories,
                "total": Sizes::total(directories),
                "lookup": lookup,
            });
            out.line(&json_of_run(&ready, &result, fields));
            continue;
        }
        let (broker_name, millis) = (world.nodes.name(*node), now.millis());
        out.line(&format!("\n{broker_name} at {millis} ms ({status}); its wall clock shows {wall_clock}"));
        if log_directories.len() > 1 || log_directories.iter().any(LogDirectory::is_restricted) {
            log_directories.iter().for_each(|directory| out.line(&directory.line()));
        }
        match lookup.zip(live) {
            Some((lookup, live)) => {
                out.line(&format!("{}/  {}", live.path, live.remark()));
                let row = |step: lookup::Step| vec![format!("  {}", step.step), step.text];
                out.text(&table(&lookup.steps.into_iter().map(row).collect::<Vec<_>>(), &[1]));
            }
            None => out.text(&listing(directories, arguments.partition.is_none())),
        }
    }
    if arguments.format == Format::Text {
        out.line(&last_line(&ready, &result));
    }
    Ok(CommandOutcome::AsExpected)
}

/// Returns all brokers, or only the one with the id `wanted`.
fn brokers(world: &World, wanted: Option<i32>) -> Result<Vec<(BrokerId, NodeId)>, Problem> {
    let all: Vec<(BrokerId, NodeId)> = world.nodes.broker_nodes().collect();
    let Some(wanted) = wanted else { return Ok(all) };
    let found = all.iter().find(|(id, _)| id.0 == wanted).ok_or_else(|| {
        let known: Vec<String> = all.iter().map(|(id, _)| id.to_string()).collect();
        Problem::new(format!("`--broker`: the cluster has no broker {wanted}"))
            .help(format!("expected one of {broker_ids}", broker_ids = list(&known)))
    })?;
    Ok(vec![*found])
}

/// Filters the listing of disks for `--partition`: keeps only that partition's directories, and only the brokers that
/// have one.
fn keep_partition(
    all: &mut Vec<Listed<'_>>,
    name: &str,
    arguments: &DiskArguments,
    now: Time,
) -> Result<(), Problem> {
    let directories = all.iter().flat_map(|listed| &listed.directories);
    let known: SortedSet<TopicPartition> = directories.filter_map(|directory| directory.partition).collect();
    let is_lookup = arguments.offset.or(arguments.timestamp).is_some();
    let wanted = TopicPartition::parse(name);
    for listed in all.iter_mut() {
        listed.directories.retain(|directory| {
            wanted.is_some() && directory.partition == wanted && !(is_lookup && directory.suffix.is_some())
        });
    }
    all.retain(|listed| !listed.directories.is_empty());
    if !all.is_empty() {
        return Ok(());
    }
    let millis = now.millis();
    let problem = Problem::new(match arguments.broker {
        Some(id) => format!("`--partition`: broker {id} has no log of `{name}` at {millis} ms"),
        None => format!("`--partition`: no broker has a log of `{name}` at {millis} ms"),
    });
    if wanted.is_some_and(|wanted| known.contains(&wanted)) {
        return Err(
            problem.help("to list the partition's remaining files, omit `--offset` and `--timestamp`")
        );
    }
    let is_offered =
        |partition: &&TopicPartition| !partition.topic.name().starts_with("__") || name.starts_with('_');
    let known: Vec<String> = known.iter().filter(is_offered).map(ToString::to_string).collect();
    Err(problem.near_or_list(name, known.iter().map(String::as_str)))
}

/// Formats the files on a broker's disk as a table. If `folds` is true, the empty partitions of each topic are combined
/// into one row.
fn listing(directories: &[Directory], folds: bool) -> String {
    if directories.is_empty() {
        return "  the disk is empty\n".to_owned();
    }
    let row = |name: String, sizes: Sizes, remark: String| {
        let numbers =
            [sizes.size, sizes.flushed, sizes.page_cache, sizes.deleted].map(|bytes| format!("{bytes:>7}"));
        [name].into_iter().chain(numbers).chain([remark]).collect::<Vec<String>>()
    };
    let mut rows = vec![["", "   size", "flushed", " cached", "deleted", ""].map(str::to_owned).to_vec()];
    // The heading of each directory in the table of files, keyed by the number of the row above which it is printed.
    let mut headings = SortedMap::new();
    let mut folded: SortedMap<&str, Vec<&Directory>> = SortedMap::new();
    for directory in directories {
        match directory.partition {
            Some(partition)
                if folds && directory.is_empty_partition() && directory.log_start_offset == Some(0) =>
            {
                folded.entry(partition.topic.name()).or_default().push(directory);
            }
            _ => {
                let heading = format!("{}/  {}", directory.path, directory.remark());
                let above = headings.entry(rows.len()).or_insert_with(String::new);
                *above += &format!("{}\n", heading.trim_end());
                above.extend(
                    directory.compaction.iter().map(|compaction| format!("  {}\n", compaction.line())),
                );
                let files = directory.files.iter();
                rows.extend(files.map(|file| row(format!("  {}", file.name), file.sizes, file.remark())));
            }
        }
    }
    for (topic, empty) in folded {
        let mut numbers: Vec<i32> = empty.iter().filter_map(|one| Some(one.partition?.partition)).collect();
        numbers.sort_unstable();
        let numbers: Vec<String> = numbers.iter().map(ToString::to_string).collect();
        let count = counted(empty.len() as u64, "empty partition", "empty partitions");
        rows.push(row(topic.to_owned(), Sizes::total(empty), format!("{count}: {}", few(&numbers, ", "))));
    }
    rows.push(row("total".to_owned(), Sizes::total(directories), String::new()));
    // Print the table of files, and insert each directory's heading above the directory's first row. To find that row,
    // count the rows but not the continuation lines of wrapped rows. Apart from the header, only continuation lines
    // start with three spaces.
    let (mut text, mut number) = (String::new(), 0);
    for line in table(&rows, &[5]).lines() {
        if number == 0 || !line.starts_with("   ") {
            text += headings.get(&number).map_or("", String::as_str);
            number += 1;
        }
        text += &format!("{line}\n");
    }
    text
}
