//! Writes the report as Markdown, and renders that as an HTML page. The first screen has the conclusions.

use super::costs::{Compared, Cost, Figure, Row, measured, time};
use super::incidents::Incident;
use super::upgrade::Upgraded;
use super::{Findings, risks};
use crate::cli::cluster_size::{self, ClusterSize};
use crate::cli::tables::{markdown_code as code, markdown_text as plain};
use crate::observers::trace::layout::{counted, markdown_table};
use crate::scenarios::given::Given;
use crate::tools::upgrade::Features;
use pulldown_cmark::{Options, Parser};

/// The longest wait of a consumer that is normal without an incident, in microseconds.
const LONG_WAIT: u64 = 2_000_000;

/// The beginning of every report in Markdown.
pub(super) const TITLE: &str = "# What incidents cost";
/// The beginning of every report in HTML.
pub(super) const HTML_START: &str = "<!doctype html>\n<!-- Written by trial report. -->\n";

const HTML_HEAD: &str = r#"<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>What incidents cost</title>
<style>
body { font: 16px/1.5 system-ui, sans-serif; max-width: 75rem; margin: 2rem auto; padding: 0 1rem; }
table { border-collapse: collapse; display: block; overflow-x: auto; }
th, td { border-bottom: 1px solid #8886; padding: .3rem .7rem; text-align: left; vertical-align: top; }
code { font-size: .85em; }
</style>
"#;

pub(super) fn html(findings: &Findings<'_>) -> String {
    let mut page = format!("{HTML_START}{HTML_HEAD}");
    pulldown_cmark::html::push_html(&mut page, Parser::new_ext(&text(findings), Options::ENABLE_TABLES));
    page + "</html>\n"
}

pub(super) fn text(findings: &Findings<'_>) -> String {
    let Findings { arguments, rows, advice, upgraded, .. } = findings;
    let seeds = counted(arguments.seeds.end - arguments.seeds.start, "seed", "seeds");
    let mut parts = vec![
        format!("{TITLE} the clients of {}", plain(&arguments.file.display().to_string())),
        plain(&format!("{} Simulated by Trial; each figure is the worst of {seeds}.", cluster(findings))),
        list(&[conclusions(rows), warnings(findings), vec![best_setting(findings)], Vec::from_iter(upgraded.iter().map(upgrade_in_short))].concat()),
        "## Incidents".to_owned(),
        table(findings, rows, false, None),
        "A producer waits from `send()` to its result. A consumer waits from the acknowledgement until the record is \
         processed. Waits are given as median, 99th percentile and maximum."
            .to_owned(),
    ];
    parts.extend(upgraded.iter().flat_map(|upgraded| upgrade(findings, upgraded)));
    if let Some((candidate, after)) = &advice.best {
        parts.push(format!("## With {setting}", setting = setting(&candidate.setting())));
        parts.push(table(findings, after, false, Some(&candidate.setting())));
    }
    let all = Incident::STANDARD.into_iter().chain([Incident::RollingUpgrade]);
    let about = |it: Incident| {
        Some(format!("**{}:** {}.", it.title(), plain(&findings.subject.steps_of(it).ok()?.0)))
    };
    parts.extend(["## What was run".to_owned(), list(&all.filter_map(about).collect::<Vec<_>>())]);
    if !advice.tried.is_empty() {
        let tried: Vec<String> = advice.tried.iter().map(setting).collect();
        parts.push(format!(
            "These settings were tried on the two worst incidents, each on every node that has it: {}.",
            tried.join(", ")
        ));
    }
    parts.extend(["## Limits of the model".to_owned(), plain_list(&limits(findings))]);
    parts.iter().map(|part| part.trim_end()).collect::<Vec<_>>().join("\n\n") + "\n"
}

fn list(items: &[String]) -> String {
    items.iter().map(|item| format!("- {item}\n")).collect()
}

fn plain_list(items: &[String]) -> String {
    list(&items.iter().map(|item| plain(item)).collect::<Vec<_>>())
}

fn setting((name, value): &Given) -> String {
    code(&format!("{name}={value}"))
}

/// Describes the cluster and its traffic in one sentence.
pub(super) fn cluster(Findings { subject, .. }: &Findings<'_>) -> String {
    let ready = &subject.cluster;
    let names = &ready.names;
    let partitions =
        names.topics.iter().filter(|(name, _)| !name.starts_with("__")).map(|(_, count)| *count as u64);
    let consumers = names.clients.iter().filter(|client| !names.is_producer(&client.name)).count();
    let set: String = ready.set.iter().map(|setting| format!(", {setting}")).collect();
    let size = ClusterSize {
        brokers: names.brokers.len(),
        racks: names.racks.iter().map(|(_, rack)| rack).collect(),
        partitions: partitions.sum(),
        records_per_second: subject.rate(),
        consumers: consumers as u64,
    };
    format!("{}: {size}{set}.", cluster_size::release(&subject.era, Features::of(ready).kraft))
}

/// Lists the incidents in which a count is above zero, such as `7 in rack loss`.
fn counts(rows: &[Row], count: Figure) -> Option<String> {
    let each = measured(rows)
        .filter(|(_, cost)| count(cost) > 0)
        .map(|(it, cost)| format!("{count} in {incident}", count = count(cost), incident = it.title()));
    Some(each.collect::<Vec<_>>().join(", ")).filter(|text| !text.is_empty())
}

/// Returns the longest of a wait, and its incident.
fn longest(rows: &[Row], wait: Figure) -> Option<String> {
    let (incident, cost) =
        measured(rows).max_by_key(|(_, cost)| wait(cost)).filter(|(_, cost)| wait(cost) > 0)?;
    Some(format!("{} ({})", time(wait(cost)), incident.title()))
}

fn conclusions(rows: &[Row]) -> Vec<String> {
    let describe = |kinds: &[(&str, Figure)], none: &str| {
        let each: Vec<String> = kinds
            .iter()
            .filter_map(|(kind, count)| Some(format!("{kind}: {}", counts(rows, *count)?)))
            .collect();
        if each.is_empty() { none.to_owned() } else { each.join("; ") }
    };
    let lost = describe(
        &[
            ("acknowledged records", |it| it.records_lost),
            ("records that consumers skipped", |it| it.records_skipped),
        ],
        "no acknowledged record",
    );
    let failed = describe(
        &[
            ("sends", |it| it.records_failed),
            ("offset commits", |it| it.commits_failed),
            ("records processed twice", |it| it.records_processed_twice),
            ("records not processed by the end", |it| it.records_not_processed),
        ],
        "no send and no commit",
    );
    let waits = [
        ("producers", longest(rows, Cost::longest_send)),
        ("consumers", longest(rows, Cost::longest_processing)),
    ];
    let waits =
        waits.map(|(who, wait)| wait.map_or(format!("no {who} ran"), |wait| format!("{who} up to {wait}")));
    let mut all = vec![
        format!("**Lost:** {lost}."),
        format!("**Failed:** {failed}."),
        format!("**Waits:** {}.", waits.join("; ")),
    ];
    let problems = problems(rows);
    all.splice(1..1, problems);
    all
}

/// Returns a line for each violation, stuck reader, and incident without complete figures.
fn problems(rows: &[Row]) -> Vec<String> {
    let mut all = Vec::new();
    let violated = measured(rows).filter(|(_, cost)| !cost.violated.is_empty());
    let violated: Vec<String> = violated
        .map(|(it, cost)| {
            format!(
                "{properties} in {incident}",
                properties = cost.violated.join(", "),
                incident = it.title()
            )
        })
        .collect();
    all.extend((!violated.is_empty()).then(|| format!("**Violated:** {}.", violated.join("; "))));
    let mut stuck = measured(rows).filter_map(|(incident, cost)| Some((incident, cost.stalls.first()?)));
    if let Some((incident, stall)) = stuck.next() {
        let others = Some(stuck.count() as u64).filter(|count| *count > 0);
        let others = others
            .map_or(String::new(), |count| format!(" and {}", counted(count, "other run", "other runs")));
        all.push(format!(
            "**No progress** ({incident}{others}): {reason}.",
            incident = incident.title(),
            reason = plain(stall)
        ));
    }
    for Row { incident, runs } in rows {
        all.extend(match runs {
            Err(why) => Some(format!(
                "**Not run:** {incident}, because {reason}.",
                incident = incident.title(),
                reason = plain(&why.replace('`', ""))
            )),
            Ok(runs) => runs.worst.incomplete.as_ref().map(|why| {
                format!(
                    "**Incomplete:** {incident}: {reason}.",
                    incident = incident.title(),
                    reason = plain(why)
                )
            }),
        });
    }
    all
}

/// Returns what a reader must know before trusting the figures.
fn warnings(Findings { subject, rows, .. }: &Findings<'_>) -> Vec<String> {
    let calm = measured(rows).find(|(incident, _)| *incident == Incident::Nothing);
    let lagging = calm.filter(|(_, cost)| cost.longest_processing() > LONG_WAIT).map(|(_, cost)| {
        format!("**Even without an incident,** consumers wait up to {}.", time(cost.longest_processing()))
    });
    let risks = risks::of(subject);
    let risks = risks.iter().map(|risk| format!("**Risk:** {}.", plain(risk)));
    let left_out =
        subject.left_out().map(|warning| format!("**Left out:** {}.", plain(&warning.replace('`', ""))));
    lagging.into_iter().chain(risks).chain(left_out).collect()
}

fn best_setting(Findings { rows, advice, .. }: &Findings<'_>) -> String {
    let Some((candidate, after)) = &advice.best else {
        return match advice.tried.len() as u64 {
            0 => "**Setting that helps most:** none was tried, because no incident does harm that one could reduce.".to_owned(),
            count => format!("**Setting that helps most:** none of the {count} that were tried clearly helps."),
        };
    };
    let figures = [
        Compared::count("lost or skipped records", |it| it.records_lost + it.records_skipped),
        Compared::count("violations and stuck readers", |it| (it.violated.len() + it.stalls.len()) as u64),
        Compared::count("failed sends", |it| it.records_failed),
        Compared::count("unprocessed records", |it| it.records_not_processed),
    ];
    let changes = figures.into_iter().chain(Compared::LEAST_SEVERE).filter_map(|compared| {
        let worst = |rows: &[Row]| measured(rows).map(|(_, cost)| (compared.figure)(cost)).max().unwrap_or(0);
        let (before, after) = (worst(rows), worst(after));
        (before.abs_diff(after) * 10 > before).then(|| compared.change(before, after))
    });
    let changes: Vec<String> = changes.collect();
    let effect = match changes.is_empty() {
        true => "It reduces the harm of some incidents, but not the worst figures".to_owned(),
        false => format!("Run against all incidents, it changes {}", changes.join(", and ")),
    };
    format!("**Setting that helps most:** {}. {effect}. {}", setting(&candidate.setting()), candidate.price)
}

fn table(findings: &Findings<'_>, rows: &[Row], is_upgraded: bool, also: Option<&Given>) -> String {
    let head = [
        "incident",
        "lost",
        "failed",
        "producer waits",
        "consumer waits",
        "highest lag",
        "skipped",
        "twice",
        "rebalances",
        "replay",
    ];
    let mut lines = vec![head.map(str::to_owned).to_vec()];
    for (incident, runs) in rows.iter().filter_map(|row| Some((row.incident, row.runs.as_ref().ok()?))) {
        let (cost, three) = (&runs.worst, |latency: [u64; 3]| latency.map(time).join(", "));
        let mark = if cost.incomplete.is_some() { " (incomplete)" } else { "" };
        lines.push(vec![
            format!("{}{mark}", incident.title()),
            cost.records_lost.to_string(),
            format!(
                "{failed_records} of {sent_records}",
                failed_records = cost.records_failed,
                sent_records = cost.records_sent
            ),
            three(cost.send_latency_us),
            cost.processing_latency_us.map_or("nothing read".to_owned(), three),
            cost.highest_lag.to_string(),
            cost.records_skipped.to_string(),
            cost.records_processed_twice.to_string(),
            cost.rebalances.to_string(),
            code(&findings.arguments.replay_command(incident, is_upgraded, runs.seed, also)),
        ]);
    }
    markdown_table(&lines)
}

const MIGRATION: &str = "There is no direct upgrade: the cluster must first migrate to KRaft, in 3.9 at the latest. This \
    compares ZooKeeper with KRaft, so a difference may come from the migration and not from the release.";

fn upgrade_in_short(Upgraded { subject, changes, roll, migrates, .. }: &Upgraded) -> String {
    let mut worse: Vec<String> = changes.worse_incidents.iter().map(|text| format!("{text}.")).collect();
    worse.extend(changes.worse_stories.first().map(|story| {
        let failures = counted(changes.worse_stories.len() as u64, "rare failure", "rare failures");
        format!("The outcome of {failures}. The worst: {} ({})", story.lesson, story.after)
    }));
    let others = changes.downsides.len() + changes.new_bugs.len() + changes.removed_settings.len();
    let mut text = format!("**Upgrade to {}.** ", subject.era);
    text.extend(migrates.then(|| format!("{MIGRATION} ")));
    text += &match worse.is_empty() {
        true => "No incident gets clearly worse.".to_owned(),
        false => format!(
            "What gets worse:{}",
            worse
                .iter()
                .map(|it| format!("\n  - {worse_outcome}", worse_outcome = plain(it)))
                .collect::<String>()
        ),
    };
    if others > 0 {
        let others = counted(
            others as u64,
            "known downside, new bug or removed setting is",
            "known downsides, new bugs or removed settings are",
        );
        text += &format!("\n  - {others} listed below.");
    }
    if let Ok(runs) = &roll.runs {
        let cost = &runs.worst;
        text += &format!(
            "\n- **The rolling upgrade itself{}:** {} lost, {} failed; producers wait up to {}, and consumers up to {}.",
            if cost.incomplete.is_some() { " (incomplete)" } else { "" },
            counted(cost.records_lost, "record", "records"),
            cost.records_failed,
            time(cost.longest_send()),
            time(cost.longest_processing())
        );
    }
    text
}

fn upgrade(
    findings: &Findings<'_>,
    Upgraded { subject, changes, roll, rows, migrates }: &Upgraded,
) -> Vec<String> {
    let (from, to) = (&findings.subject.era, &subject.era);
    let mut parts = vec![
        format!("## Upgrade from {from} to {to}"),
        format!(
            "Only the brokers and controllers are upgraded. With KRaft, their features then have the levels of a new \
             {to} cluster. Changes in clients, and in features that the file does not use, are left out; \
             `trial eras {from}..{to}` lists all. {}",
            if *migrates { MIGRATION } else { "" }
        ),
    ];
    let stories = changes.worse_stories.iter().map(|story| {
        let text = format!(
            "{lesson} In {from}: {old_outcome}. In {to}: {new_outcome}.",
            lesson = story.lesson,
            old_outcome = story.before,
            new_outcome = story.after
        );
        format!("{} {}", plain(&text), code(&story.command))
    });
    let mut section = |title: &str, list: String| {
        parts.extend((!list.is_empty()).then(|| format!("### {title}\n\n{list}")))
    };
    section("Incidents that get worse", plain_list(&changes.worse_incidents));
    section("Rarer failures that end worse", list(&stories.collect::<Vec<_>>()));
    section("Changes with a downside", plain_list(&changes.downsides));
    section("New bugs", plain_list(&changes.new_bugs));
    section("Your settings that no longer exist", plain_list(&changes.removed_settings));
    section("Defaults that change", plain_list(&changes.changed_defaults));
    section("Incidents that get better", plain_list(&changes.better_incidents));
    let roll = std::slice::from_ref(roll);
    let of_roll = if roll[0].runs.is_ok() { table(findings, roll, false, None) } else { String::new() };
    section(
        "The upgrade under traffic",
        format!("{of_roll}\n{}", list(&problems(roll))).trim_start().to_owned(),
    );
    section(
        &format!("Incidents in {to}"),
        format!("{}\n{}", table(findings, rows, true, None), list(&problems(rows))),
    );
    section("Fixed bugs that can change the outcome of an incident", plain_list(&changes.fixed_bugs));
    parts
}

/// Returns the caveats that end the output of `trial report`: what Trial does not simulate, and what it assumes.
pub(super) fn limits(findings: &Findings<'_>) -> Vec<String> {
    let general = [
        "Seeds vary the network latency and the phases of timers. A few seeds do not show rare failures; trial explore \
         searches for those.",
        "Waits come from Kafka's timeouts and protocol. Machines have unlimited capacity and the logs are short, so \
         catching up, log recovery and a cold JVM take longer in a real cluster.",
        "Clients behave as Kafka's Java clients, with the classic group protocol. Trial simulates the classic \
         group coordinator also for 4.x, where Kafka has a new one.",
        "Each group's first rebalance, before the traffic starts, counts as one rebalance.",
        "Before an incident, each producer also writes one record to every partition of its topics.",
    ];
    findings.subject.notes.iter().cloned().chain(general.map(str::to_owned)).collect()
}
