//! The part of the report on an upgrade of the brokers and controllers. It begins with what gets worse.

use super::Report;
use super::costs::{self, Compared, Cost, Row, measured};
use super::incidents::{Incident, Subject};
use crate::scenarios::validate::ValidScenario;
use crate::search::jobs;
use crate::tools::upgrade::{Features, Upgrade, default_in_words, worse_stories};
use kafka::config::{self, ConfigKind};
use kafka::fixes::{Fix, Here, Side, Weight};
use serde::Serialize;

/// A wait must change by this many percent, and by [`LEAST_CHANGE`], to count as different.
const LEAST_PERCENT: u64 = 25;
const LEAST_CHANGE: u64 = 1_000_000;

/// What an upgrade changes for the user's cluster.
pub(super) struct Upgraded {
    pub subject: Subject,
    /// Whether the cluster uses ZooKeeper before the upgrade and KRaft after it.
    pub migrates: bool,
    /// The upgrade itself, under traffic.
    pub roll: Row,
    /// The standard incidents after the upgrade.
    pub rows: Vec<Row>,
    pub changes: Changes,
}

/// A built-in scenario that ends worse in the new release.
#[derive(Serialize)]
pub(super) struct WorseStory {
    pub lesson: String,
    pub before: String,
    pub after: String,
    pub command: String,
}

/// The differences between the releases that apply to the user's file, each as a sentence.
#[derive(Serialize)]
pub(super) struct Changes {
    pub worse_incidents: Vec<String>,
    pub better_incidents: Vec<String>,
    pub worse_stories: Vec<WorseStory>,
    pub downsides: Vec<String>,
    pub new_bugs: Vec<String>,
    pub removed_settings: Vec<String>,
    pub changed_defaults: Vec<String>,
    /// The fixed bugs that can change the outcome of an incident.
    pub fixed_bugs: Vec<String>,
}

impl Upgraded {
    pub fn of(before: &Subject, subject: Subject, rows_before: &[Row], arguments: &Report) -> Upgraded {
        let (set, seeds) = (&arguments.settings.set, &arguments.seeds);
        let roll = costs::rows(before, &[Incident::RollingUpgrade], set, seeds, "the upgrade").remove(0);
        let rows = costs::rows(&subject, &Incident::STANDARD, set, seeds, "incidents after the upgrade");
        let (cluster, (from, to)) = (&before.cluster, (before.era.release, subject.era.release));
        let (features, kraft_after) = (Features::of(cluster), Features::of(&subject.cluster).kraft);
        let upgrade = Upgrade::between(from, to);
        let applies = |fix: &&&Fix| fix.side == Side::Broker && features.is_affected_by(fix, kraft_after);
        let (gone, new) = (upgrade.gone.iter().filter(applies), upgrade.new.iter().filter(applies));
        let stories = jobs::with_spinner("finding scenarios that end worse", || worse_stories(from, to));
        let stories = stories.into_iter().filter(|story| {
            let has_same_control_plane =
                story.features.kraft == features.kraft || story.features.kraft && kraft_after;
            has_same_control_plane && features.includes(story.features)
        });
        let pairs = || {
            measured(rows_before).zip(measured(&rows)).map(|((it, before), (_, after))| (it, before, after))
        };
        let changes = Changes {
            worse_incidents: pairs()
                .filter_map(|(it, before, after)| differences(it, before, after, true))
                .collect(),
            better_incidents: pairs()
                .filter_map(|(it, before, after)| differences(it, before, after, false))
                .collect(),
            worse_stories: Vec::from_iter(stories.map(|story| {
                let [before, after] = story.results;
                WorseStory {
                    lesson: story.lesson,
                    before,
                    after,
                    command: format!("trial run {} --era {to}", story.story),
                }
            })),
            downsides: gone
                .clone()
                .filter(|fix| fix.has_price())
                .map(|fix| in_words(fix, fix.after))
                .collect(),
            new_bugs: new
                .filter(|fix| fix.weight != Weight::Rare)
                .map(|fix| in_words(fix, fix.before))
                .collect(),
            removed_settings: subject.removed.clone(),
            changed_defaults: changed_defaults(&upgrade, cluster),
            fixed_bugs: Vec::from_iter(
                gone.filter(|fix| !fix.has_price() && fix.weight == Weight::Outcome)
                    .map(|fix| in_words(fix, fix.before)),
            ),
        };
        Upgraded { subject, migrates: kraft_after && !features.kraft, roll, rows, changes }
    }
}

fn in_words(fix: &Fix, behaviour: &str) -> String {
    let mark = if matches!(fix.here, Here::Left(_)) { " (not simulated)" } else { "" };
    format!("{}{mark}: {behaviour}", fix.number)
}

/// Describes the figures of an incident that rise, or those that fall.
fn differences(incident: Incident, before: &Cost, after: &Cost, rising: bool) -> Option<String> {
    let figures = [
        Compared::count("lost records", |cost| cost.records_lost),
        Compared::count("skipped records", |cost| cost.records_skipped),
        Compared::count("violated properties", |cost| cost.violated.len() as u64),
        Compared::count("stuck readers", |cost| cost.stalls.len() as u64),
        Compared::count("failed records", |cost| cost.records_failed),
    ];
    let changed = figures.into_iter().chain(Compared::LEAST_SEVERE).filter_map(|compared| {
        let [before, after] = [before, after].map(compared.figure);
        let (low, high) = if rising { (before, after) } else { (after, before) };
        let is_clear =
            high * 100 > low * (100 + LEAST_PERCENT) && (!compared.is_time || high - low >= LEAST_CHANGE);
        is_clear.then(|| compared.change(before, after))
    });
    let changed: Vec<String> = changed.collect();
    (!changed.is_empty()).then(|| format!("{}: {}", incident.title(), changed.join("; ")))
}

/// Lists the simulated broker and topic settings whose default changes, unless the file sets them for all brokers.
fn changed_defaults(upgrade: &Upgrade, ready: &ValidScenario) -> Vec<String> {
    let changed = upgrade.settings.iter().filter(|it| {
        it.before.and(it.after).is_some()
            && matches!(it.kind, ConfigKind::Broker | ConfigKind::Topic)
            && config::has_an_effect(it.kind, it.name)
            && ready.scenario().cluster.settings.get(it.name).is_none()
    });
    changed
        .map(|it| {
            format!(
                "{setting} from {old_default} to {new_default}",
                setting = it.name,
                old_default = default_in_words(it.before),
                new_default = default_in_words(it.after)
            )
        })
        .collect()
}
