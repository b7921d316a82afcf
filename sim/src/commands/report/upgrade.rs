//! The part of the report on an upgrade of the brokers and controllers. It begins with what gets worse.

use super::incidents::StandardIncident;
use super::runs::{Row, RunOptions, measured, worst_of};
use super::subject::Subject;
use crate::commands::upgrade::changes::{Setting, Upgrade};
use crate::commands::upgrade::{Features, Unchanged, conditions_in_words, default_in_words, worse_stories};
use kafka::config::{self, ConfigKind};
use kafka::era::Release;
use kafka::fixes::{Fix, Here, Side, Weight};
use serde::Serialize;
use simulator::language::check::validate::ValidScenario;

/// The oldest clients that Kafka 4.0 supports.
const OLDEST_CLIENTS: Release = Release::new(2, 1, 0);

/// What an upgrade changes for the user's cluster.
pub struct Upgraded {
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
pub struct WorseStory {
    pub title: String,
    pub lesson: String,
    /// What happens after the upgrade but not before it, without the names of records and checks.
    pub harm: String,
    pub before: String,
    pub after: String,
    pub command: String,
    /// The KRaft features without which the scenario is not worse. An upgrade does not raise them.
    pub needs: Vec<String>,
}

impl WorseStory {
    /// Returns the lesson, and the features that the failure needs.
    pub fn advice(&self) -> String {
        match &self.needs[..] {
            [] => self.lesson.clone(),
            needs => format!("{} This happens only after you raise {}.", self.lesson, needs.join(" and ")),
        }
    }
}

/// The differences between the releases that apply to the user's file, each as a sentence.
#[derive(Serialize)]
pub struct Changes {
    /// What the new release needs in order to run at all.
    pub requirements: Vec<String>,
    /// The notes about the file that apply only after the upgrade, such as a setting that loses its effect.
    pub new_notes: Vec<String>,
    pub worse_incidents: Vec<String>,
    pub better_incidents: Vec<String>,
    pub worse_stories: Vec<WorseStory>,
    pub downsides: Vec<String>,
    pub new_bugs: Vec<String>,
    pub removed_settings: Vec<String>,
    pub changed_defaults: Vec<String>,
    /// The fixed bugs that can change the outcome of an incident, each with its conditions.
    pub fixed_bugs: Vec<String>,
}

impl Upgraded {
    pub fn of(
        program: &str,
        before: &Subject,
        subject: Subject,
        rows_before: &[Row],
        plan: &RunOptions,
    ) -> Upgraded {
        let roll = plan.rows(before, &[StandardIncident::RollingUpgrade], "the upgrade").remove(0);
        let rows = plan.rows(&subject, &StandardIncident::STANDARD, "incidents after the upgrade");
        let (cluster, (from, to)) = (&before.cluster, (before.era.release, subject.era.release));
        let (features, kraft_after, clients) =
            (Features::of(cluster), subject.uses_kraft(), before.client_release());
        let upgrade = Upgrade::between(from, to);
        let applies = |fix: &&&Fix| fix.side == Side::Broker && features.is_affected_by(fix, kraft_after);
        let (gone, new) = (upgrade.gone.iter().filter(applies), upgrade.new.iter().filter(applies));
        let unchanged = Unchanged { clients, features: subject.own.cluster.features.clone() };
        let stories = worse_stories(from, to, Some(&unchanged), plan.threads).into_iter().filter(|story| {
            let has_same_control_plane =
                story.features.kraft == features.kraft || story.features.kraft && kraft_after;
            has_same_control_plane && features.includes(story.features)
        });
        let in_words = |fix: &Fix, behaviour: &str| {
            let mark = if matches!(fix.here, Here::Left(_)) { " (not simulated)" } else { "" };
            let conditions = conditions_in_words(fix, kraft_after, Some(clients));
            format!(
                "{}{mark}: {behaviour}{}",
                fix.number,
                conditions.map_or(String::new(), |it| format!(" {it}"))
            )
        };
        // A cluster that migrates to KRaft never had the bugs of KRaft in the old release.
        let fixed = gone.clone().filter(|fix| !fix.has_price() && fix.weight == Weight::Outcome);
        let fixed = fixed.filter(|fix| features.kraft || !fix.is_of_quorum());
        let (old_notes, mut new_notes) = (cluster.notes(), subject.cluster.notes());
        new_notes.retain(|note| !old_notes.contains(&note.replace(&to.to_string(), &from.to_string())));
        let changes = Changes {
            new_notes,
            requirements: requirements(before, &subject),
            worse_incidents: changed_incidents(rows_before, &rows, true),
            better_incidents: changed_incidents(rows_before, &rows, false),
            worse_stories: Vec::from_iter(stories.map(|story| {
                let [before, after] = story.results;
                let command = format!("{program} run {} --era {to}", story.story);
                WorseStory {
                    title: story.title,
                    lesson: story.lesson,
                    harm: story.harm,
                    before,
                    after,
                    command,
                    needs: story.needs,
                }
            })),
            downsides: gone.filter(|fix| fix.has_price()).map(|fix| in_words(fix, fix.after)).collect(),
            new_bugs: new
                .filter(|fix| fix.weight != Weight::Rare)
                .map(|fix| in_words(fix, fix.before))
                .collect(),
            removed_settings: subject.removed.clone(),
            changed_defaults: changed_defaults(&upgrade, cluster),
            fixed_bugs: fixed
                .map(|fix| in_words(fix, &format!("{} Fix: {}", fix.before, fix.after)))
                .collect(),
        };
        Upgraded { subject, migrates: kraft_after && !features.kraft, roll, rows, changes }
    }
}

/// Lists the hard requirements of Kafka 4.0, from its upgrade notes, if the upgrade crosses that release.
fn requirements(before: &Subject, after: &Subject) -> Vec<String> {
    if !before.era.has_zookeeper() || after.era.has_zookeeper() {
        return Vec::new();
    }
    let own = Some(before.client_release()).filter(|own| own.is_older_than(OLDEST_CLIENTS));
    let own = own.map_or(String::new(), |own| format!(", and YOURS RUN {own}"));
    vec![
        "Java 17 for brokers, controllers and Connect".to_owned(),
        "KRaft with metadata.version 3.3 or later".to_owned(),
        format!("clients of {} or later (KIP-896){own}", OLDEST_CLIENTS.line()),
    ]
}

/// Describes each incident that has figures which clearly rise, or with `rising` false which clearly fall.
pub(super) fn changed_incidents(before: &[Row], after: &[Row], rising: bool) -> Vec<String> {
    let changed = measured(before).filter_map(|(incident, cost)| {
        Some(format!("{}: {}", incident.title(), cost.changes(worst_of(after, incident)?, rising)?))
    });
    changed.collect()
}

/// Lists the simulated broker and topic settings whose default changes, unless the file sets them for all brokers.
fn changed_defaults(upgrade: &Upgrade, ready: &ValidScenario) -> Vec<String> {
    let changed = upgrade.settings.iter().filter(|it| {
        it.is_in_both()
            && matches!(it.kind, ConfigKind::Broker | ConfigKind::Topic)
            && config::has_an_effect(it.kind, it.name)
            && ready.scenario().cluster.settings.get(it.name).is_none()
    });
    let in_words = |it: &Setting| {
        format!("{} from {} to {}", it.name, default_in_words(it.before), default_in_words(it.after))
    };
    changed.map(in_words).collect()
}
