//! Scenarios, and the results of their runs.

#[doc(hidden)]
pub mod cluster {
    pub use crate::compat::grammar::Cluster;
    pub use crate::scenarios::cluster::{
        Brokers, ClientSpec, ControllerKind, Controllers, Disks, JournalWord, Network, OF_APPLICATIONS,
        TopicSpec, broker_id,
    };
    pub use crate::scenarios::limits::{
        BROKER_ID as LARGEST_BROKER_ID, BROKERS as MOST_BROKERS, PARTITIONS as MOST_PARTITIONS,
    };
}

#[doc(hidden)]
pub mod compare {
    pub use crate::scenarios::compare::{differences, fits};
}

#[doc(hidden)]
pub mod condition {
    pub use crate::compat::grammar::{
        AddedCondition, Condition, ControllerIs, ElrIs, IsrIs, LatestIs, LeaderIs, MetricIs, OfflineDirIs,
        QuorumIs, ReplicaDirIs, ReplicaIs, SegmentsAre, SessionIs,
    };
    pub use crate::scenarios::condition::{
        CallWord, LagIs, LastStableOffsetIs, OpenTransactionsAre, Presence, Reading, StateIs, ToldIs,
        TransactionIs, TransactionStateWord, WaitIs,
    };
}

#[doc(hidden)]
pub mod course {
    use crate::compat::convert::all_to_working;
    use crate::compat::grammar::ValidScenario;
    use crate::scenarios::course as working;

    pub use super::matrix::{Cell, Row, demanded, matrix, matrix_page, rows};
    pub use crate::scenarios::course::{FIRST, about, chapter_of, place};
    pub use crate::scenarios::matrix_data::matrix_json;

    pub fn page(all: &[ValidScenario], directory: &str) -> String {
        working::page(&all_to_working(all), directory)
    }
}

#[doc(hidden)]
pub mod decisive {
    use crate::compat::convert::Convert;
    use crate::compat::grammar::ValidScenario;
    use crate::scenarios::deciding_rule as working;
    use crate::scenarios::run::RunResult;
    use kafka::era::Era;

    pub use crate::scenarios::deciding_rule::{Came, Deciding, Known};

    #[deprecated(since = "0.1.1", note = "use `differences`")]
    pub fn needed<T: Clone>(all: Vec<T>, do_it: impl Fn(&[T]) -> bool) -> Vec<T> {
        let Ok(needed) = working::smallest_subset(all, |some| Ok::<_, std::convert::Infallible>(do_it(some)));
        needed
    }

    impl Deciding {
        pub fn between_eras(&self, ready: &ValidScenario, earlier: &Era, later: &Era) -> String {
            self.explain_between(&ready.to_working(), earlier, later)
        }

        pub fn of_neighbour(&self, ready: &ValidScenario, era: &Era) -> String {
            self.explain_neighbour(&ready.to_working(), era)
        }
    }

    pub fn differences(ready: &ValidScenario, results: &[RunResult]) -> Vec<(usize, usize, Deciding)> {
        working::differences(&ready.to_working(), results)
    }

    #[deprecated(since = "0.1.1", note = "use `differences`")]
    pub fn between(ready: &ValidScenario, seed: u64, earlier: Came<'_>, later: Came<'_>) -> Deciding {
        working::between(&ready.to_working(), seed, earlier, later)
    }

    pub fn neighbours(ready: &ValidScenario, result: &RunResult) -> Vec<(Era, Deciding)> {
        working::neighbours(&ready.to_working(), result)
    }
}

#[doc(hidden)]
pub mod edit {
    use crate::compat::convert::{Convert, all_to_working};
    use crate::compat::grammar::{Scenario, Step};
    use crate::scenarios::edit as working;

    pub fn mentions(step: &Step, is: &dyn Fn(&str) -> bool) -> bool {
        working::mentions(&step.to_working(), is)
    }

    pub fn without(steps: &[Step], is: &dyn Fn(&str) -> bool) -> Vec<Step> {
        Convert::from_working(working::without(&all_to_working(steps), is))
    }

    pub fn renamed(
        scenario: &Scenario,
        name: &dyn Fn(&str) -> Option<String>,
        id: &dyn Fn(i64) -> i64,
    ) -> Option<Scenario> {
        Convert::from_working(working::renamed(&scenario.to_working(), name, id))
    }
}

#[doc(hidden)]
pub mod eras {
    use crate::compat::convert::Convert;
    use crate::compat::grammar::Scenario;
    use crate::scenarios::eras as working;
    use crate::scenarios::source::Found;
    use kafka::era::Era;

    pub use crate::scenarios::eras::{
        Override, apply, between, can_run, override_rules, own, read, read_override, release_list as ladder,
        with_zookeeper,
    };

    pub fn has_quorum(scenario: &Scenario, era: &Era) -> bool {
        working::has_quorum(&scenario.to_working(), era)
    }

    pub fn of(scenario: &Scenario) -> Result<Vec<Era>, Found> {
        working::of(&scenario.to_working())
    }

    pub fn why_not<'a>(scenario: &'a Scenario, era: &Era) -> Option<&'a str> {
        working::why_impossible(&scenario.not_since, era)
    }

    pub fn of_node(scenario: &Scenario, base: &Era, node: &str) -> Era {
        working::of_node(&scenario.to_working(), base, node)
    }
}

/// A scenario, and the verdict of a run.
pub mod file {
    pub use crate::compat::grammar::Scenario;
    #[doc(hidden)]
    pub use crate::scenarios::file::{Batches, NOTHING_BROKEN, Phases, Ties, schema};
    pub use crate::scenarios::file::{DeclaredLoss, Verdict};
}

#[doc(hidden)]
pub mod find {
    pub use crate::scenarios::find::{Story, find, what_is_read};
}

#[doc(hidden)]
pub mod given {
    use crate::compat::convert::edit;
    use crate::compat::grammar::Scenario;
    use crate::scenarios::given as working;
    use crate::scenarios::names::Names;
    use crate::scenarios::problem::Problem;
    use kafka::era::Era;

    pub use crate::scenarios::given::{Given, belongs_to_somebody, read};

    pub fn apply(
        scenario: &mut Scenario,
        names: &mut Names,
        given: &[Given],
        eras: &[&Era],
    ) -> Result<(), Problem> {
        edit(scenario, |scenario| working::apply(scenario, names, given, eras))
    }
}

#[doc(hidden)]
pub mod groups {
    pub use crate::scenarios::groups::{
        CommitsWord, CommittedIs, GroupIs, OwnsIs, PartitionsOf, Process, ResultsAre, Seek, StateWord,
        Subscribe, in_words, processing,
    };
}

#[doc(hidden)]
pub mod matrix {
    use crate::compat::convert::all_to_working;
    use crate::compat::grammar::ValidScenario;
    use crate::scenarios::matrix as working;
    use kafka::era::Release;

    pub use crate::scenarios::matrix::{Cell, Row, matrix};

    pub fn demanded(all: &[ValidScenario], directory: &str) -> Vec<Row> {
        working::demanded(&all_to_working(all), directory)
    }

    pub fn rows(
        all: &[ValidScenario],
        directory: &str,
        cells: impl IntoIterator<Item = Vec<(Release, Cell)>>,
    ) -> Vec<Row> {
        working::rows(&all_to_working(all), directory, cells)
    }

    pub fn matrix_page(all: &[ValidScenario], directory: &str) -> String {
        working::matrix_page(&all_to_working(all), directory)
    }
}

#[doc(hidden)]
pub mod names {
    use crate::compat::convert::Convert;
    use crate::compat::grammar::Scenario;
    use crate::scenarios::source::Found;

    pub use crate::scenarios::names::{BrokerName, Client, ClientKind, Doers, Names};

    impl Names {
        pub fn of(scenario: &Scenario) -> Result<Names, Found> {
            Names::declared_in(&scenario.to_working())
        }
    }
}

#[doc(hidden)]
pub mod order {
    use crate::compat::convert::{Convert, edit};
    use crate::compat::grammar::Scenario;
    use crate::scenarios::order as working;

    pub fn settle(scenario: &mut Scenario) {
        edit(scenario, working::normalize);
    }

    pub fn told_first(scenario: &Scenario) -> Option<&str> {
        let first = working::default_release(&scenario.to_working())?.to_owned();
        scenario.verdicts.names().find(|name| *name == first)
    }
}

#[doc(hidden)]
pub mod own_assignor {
    pub use crate::scenarios::own_assignor::OwnAssignor;
}

#[doc(hidden)]
pub mod parse {
    use crate::compat::convert::Convert;
    use crate::compat::grammar::ValidScenario;
    use crate::scenarios::eras::Override;
    use crate::scenarios::given::Given;
    use crate::scenarios::parse as working;
    use crate::scenarios::problem::Problem;
    use crate::scenarios::source::Source;
    use kafka::era::Era;
    use std::sync::Arc;

    pub use crate::compat::grammar::Parsed;

    pub fn parse(source: Arc<Source>) -> Result<Parsed, Problem> {
        Convert::from_working(working::parse(source))
    }

    pub fn read(
        path: &std::path::Path,
        asked: Option<&Era>,
        overrides: &[Override],
    ) -> Result<ValidScenario, Problem> {
        Convert::from_working(working::read(path, asked, overrides))
    }

    pub fn read_with(
        path: &std::path::Path,
        asked: Option<&Era>,
        overrides: &[Override],
        given: &[Given],
    ) -> Result<ValidScenario, Problem> {
        Convert::from_working(working::read_with(path, asked, overrides, given))
    }

    pub fn read_text(
        source: Arc<Source>,
        asked: Option<&Era>,
        overrides: &[Override],
        given: &[Given],
    ) -> Result<ValidScenario, Problem> {
        Convert::from_working(working::read_text(source, asked, overrides, given))
    }

    pub fn to_run(source: Arc<Source>) -> Result<Parsed, Problem> {
        Convert::from_working(working::to_run(source))
    }
}

#[doc(hidden)]
pub use run::plan;

/// The error for an invalid file or argument.
pub mod problem {
    pub use crate::scenarios::problem::Problem;
    #[doc(hidden)]
    pub use crate::scenarios::problem::{Place, either, list, near};
}

#[doc(hidden)]
pub mod range {
    pub use crate::scenarios::range::Range;
}

#[doc(hidden)]
pub mod reference {
    pub use crate::scenarios::reference::{conditions, settings, verbs};
}

#[doc(hidden)]
pub mod report {
    use crate::compat::convert::Convert;
    use crate::compat::grammar::ValidScenario;
    use crate::observers::trace::Zoom;
    use crate::scenarios::file::Verdict;
    use crate::scenarios::report as working;
    use crate::scenarios::run::{Aborted, RunResult};
    use serde_json::Value;

    pub use crate::scenarios::report::{
        ELSEWHERE, by_verdict, compared_by, in_full, is_broken, judged, judged_alike, left_the_file,
        left_the_file_in_words,
    };

    pub fn story(ready: &ValidScenario, result: &RunResult, zoom: Zoom, color: bool) -> String {
        working::story(&ready.to_working(), result, zoom, color)
    }

    pub fn story_so_far(ready: &ValidScenario, aborted: &Aborted, zoom: Zoom, color: bool) -> String {
        working::story_so_far(&ready.to_working(), aborted, zoom, color)
    }

    pub fn story_until(ready: &ValidScenario, result: &RunResult, zoom: Zoom, color: bool) -> String {
        working::story_until(&ready.to_working(), result, zoom, color)
    }

    pub fn era_table(ready: &ValidScenario, results: &[RunResult]) -> String {
        working::era_table(&ready.to_working(), results)
    }

    pub fn json_with_story(
        ready: &ValidScenario,
        result: &RunResult,
        expected: Option<&Verdict>,
        zoom: Zoom,
    ) -> Value {
        working::json_with_story(&ready.to_working(), result, expected, zoom)
    }

    pub fn json(ready: &ValidScenario, result: &RunResult, expected: Option<&Verdict>) -> Value {
        working::json(&ready.to_working(), result, expected)
    }
}

pub mod run;

#[doc(hidden)]
pub mod settings {
    use crate::compat::convert::Convert;
    use crate::compat::grammar::Scenario;
    use crate::scenarios::names::Names;
    use crate::scenarios::settings as working;
    use crate::scenarios::source::Found;
    use kafka::era::Era;
    use std::collections::BTreeSet;

    pub use crate::scenarios::settings::pairs;

    pub fn of_broker(scenario: &Scenario, era: &Era, broker: &str) -> Vec<(String, String)> {
        working::of_broker(&scenario.to_working(), era, broker)
    }

    pub fn all_of_broker(scenario: &Scenario, broker: &str) -> Vec<(String, String)> {
        working::all_of_broker(&scenario.to_working(), broker)
    }

    pub fn check(
        scenario: &Scenario,
        names: &Names,
        base: &Era,
        unused: &mut BTreeSet<String>,
    ) -> Result<(), Found> {
        working::check(&scenario.to_working(), names, base, unused)
    }

    pub fn of_others(scenario: &Scenario, names: &Names, era: &Era) -> Vec<String> {
        working::of_others(&scenario.to_working(), names, era)
    }
}

#[doc(hidden)]
pub mod source {
    pub use crate::scenarios::limits::FILE_BYTES as LARGEST;
    pub use crate::scenarios::source::{Found, Path, Positions, Segment, Source};
}

#[doc(hidden)]
pub mod step {
    pub use crate::compat::grammar::{
        AddedStep, Between, ChangeVoter, Cut, Delay, DiskStep, DropIdle, Link, LogDirStep, Machines,
        Messages, MoveReplica, PowerOff, Produce, RestartWith, RollingRestart, RunUntil, SetBroker,
        SkewClock, Skip, SlowCpu, SlowLink, Step, StepClock, When,
    };
    pub use crate::scenarios::step::{
        AcksWord, AddBroker, AddPartitions, AfterExceptionWord, Application, Consume, CpuCosts, CreateTopic,
        DeleteRecords, DeleteTopic, Fault, KeyDistribution, Keys, LogDirFault, PartitionsOf, Percent,
        Process, RecordTimestamp, Records, RequestCost, Rot, Seek, SendOffsets, Sentence, SetFeature,
        SetQuota, SetTopic, StartWord, Subscribe, SurvivesWord, Throttle, Transform, WayWord, Workload,
    };
}

#[doc(hidden)]
pub mod sweep {
    pub use crate::scenarios::sweep::{Axis, Bars, Row, Sample, Spread, example, grid, text, text_of_seeds};
}

#[doc(hidden)]
pub mod validate {
    use crate::compat::convert::Convert;
    use crate::compat::grammar::Parsed;
    use crate::scenarios::eras::Override;
    use crate::scenarios::given::Given;
    use crate::scenarios::problem::Problem;
    use crate::scenarios::validate as working;
    use kafka::era::Era;

    pub use crate::compat::grammar::{ValidScenario, ValidScenario as Ready};
    pub use crate::scenarios::validate::{check_topic, note_names, replica_list, topic_name};

    pub fn validate(
        parsed: Parsed,
        asked: Option<&Era>,
        overrides: &[Override],
    ) -> Result<ValidScenario, Problem> {
        Convert::from_working(working::validate(parsed.into_working(), asked, overrides))
    }

    pub fn validate_with(
        parsed: Parsed,
        asked: Option<&Era>,
        overrides: &[Override],
        given: &[Given],
    ) -> Result<ValidScenario, Problem> {
        Convert::from_working(working::validate_with(parsed.into_working(), asked, overrides, given))
    }
}

#[doc(hidden)]
pub mod what_if {
    use crate::compat::convert::Convert;
    use crate::compat::grammar::{Parsed, ValidScenario};
    use crate::scenarios::problem::Problem;
    use crate::scenarios::run::RunResult;
    use crate::scenarios::what_if as working;

    pub use crate::scenarios::what_if::WhatIf;

    pub fn changed(parsed: &Parsed, change: &WhatIf) -> Result<ValidScenario, Problem> {
        Convert::from_working(working::changed(&parsed.to_working(), change))
    }

    pub fn text(ready: &ValidScenario, seed: u64, as_it_is: &RunResult) -> String {
        working::text(&ready.to_working(), seed, as_it_is)
    }
}

#[doc(hidden)]
pub mod words {
    pub use crate::compat::grammar::Role;
    pub use crate::scenarios::words::{
        Bandwidth, ByteSize, CpuTime, Destination, Jump, LONGEST_SPAN, Many, Partition, Setting, Span, Table,
        WrittenBack,
    };
}

#[doc(hidden)]
pub mod write {
    use crate::compat::convert::Convert;
    use crate::compat::grammar::Scenario;
    use crate::scenarios::write as working;

    pub fn write(scenario: &Scenario) -> String {
        working::write(&scenario.to_working())
    }
}
