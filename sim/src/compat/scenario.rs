//! The released module `trial::scenario`.

pub mod cluster {
    pub use crate::scenarios::cluster::{
        Brokers, ClientSpec, Cluster, ControllerKind, Controllers, Disks, JournalWord, LARGEST_BROKER_ID,
        MOST_BROKERS, MOST_PARTITIONS, Network, OF_APPLICATIONS, TopicSpec, broker_id,
    };
}

pub mod compare {
    pub use crate::scenarios::compare::{differences, fits};
}

pub mod condition {
    pub use crate::scenarios::condition::{
        AddedCondition, CallWord, Condition, ControllerIs, ElrIs, IsrIs, LagIs, LastStableOffsetIs, LatestIs,
        LeaderIs, MetricIs, OfflineDirIs, OpenTransactionsAre, Presence, QuorumIs, Reading, ReplicaDirIs,
        ReplicaIs, SegmentsAre, SessionIs, StateIs, ToldIs, TransactionIs, TransactionStateWord, WaitIs,
    };
}

pub mod course {
    pub use crate::scenarios::course::{
        Cell, FIRST, Row, about, chapter_of, demanded, matrix, matrix_json, matrix_page, page, place, rows,
    };
}

pub mod decisive {
    pub use crate::scenarios::deciding_rule::{
        Came, Deciding, Known, between, differences, needed, neighbours,
    };
}

pub mod edit {
    pub use crate::scenarios::edit::{mentions, renamed, without};
}

pub mod eras {
    pub use crate::scenarios::eras::{
        Override, apply, between, can_run, has_quorum, ladder, of, of_node, override_rules, own, read,
        read_override, why_not, with_zookeeper,
    };
}

pub mod file {
    pub use crate::scenarios::file::{
        Batches, DeclaredLoss, NOTHING_BROKEN, Phases, Scenario, Ties, Verdict, schema,
    };
}

pub mod find {
    pub use crate::scenarios::find::{Story, find, what_is_read};
}

pub mod given {
    pub use crate::scenarios::given::{Given, apply, belongs_to_somebody, read};
}

pub mod groups {
    pub use crate::scenarios::groups::{
        CommitsWord, CommittedIs, GroupIs, OwnsIs, PartitionsOf, Process, ResultsAre, Seek, StateWord,
        Subscribe, in_words, processing,
    };
}

pub mod matrix {
    pub use crate::scenarios::matrix::{Cell, Row, demanded, matrix, matrix_page, rows};
}

pub mod names {
    pub use crate::scenarios::names::{BrokerName, Client, ClientKind, Doers, Names};
}

pub mod order {
    pub use crate::scenarios::order::{settle, told_first};
}

pub mod own_assignor {
    pub use crate::scenarios::own_assignor::OwnAssignor;
}

pub mod parse {
    pub use crate::scenarios::parse::{Parsed, parse, read, read_text, read_with, to_run};
}

pub mod plan {
    pub use crate::scenarios::plan::{Plan, plan};
}

pub mod problem {
    pub use crate::scenarios::problem::{Place, Problem, either, list, near};
}

pub mod range {
    pub use crate::scenarios::range::Range;
}

pub mod reference {
    pub use crate::scenarios::reference::{conditions, settings, verbs};
}

pub mod report {
    pub use crate::scenarios::report::{
        ELSEWHERE, by_verdict, compared_by, era_table, in_full, is_broken, json, json_with_story, judged,
        judged_alike, left_the_file, left_the_file_in_words, story, story_so_far, story_until,
    };
}

pub mod run {
    pub use crate::scenarios::run::{
        Aborted, Budget, Fork, Going, Gone, Keep, Onlooker, RunResult, Unmet, first_era, go, realise, run,
        run_kept, run_measured, run_prepared, run_probed, run_regardless, run_regardless_within, run_watched,
        run_within, seed_of,
    };

    pub mod plan {
        pub use crate::scenarios::run::plan::{Plan, plan};
    }
}

pub mod settings {
    pub use crate::scenarios::settings::{all_of_broker, check, of_broker, of_others, pairs};
}

pub mod source {
    pub use crate::scenarios::source::{Found, LARGEST, Path, Positions, Segment, Source};
}

pub mod step {
    pub use crate::scenarios::step::{
        AcksWord, AddBroker, AddPartitions, AddedStep, AfterExceptionWord, Application, Between, ChangeVoter,
        Consume, CpuCosts, CreateTopic, Cut, Delay, DeleteRecords, DeleteTopic, DiskStep, DropIdle, Fault,
        KeyDistribution, Keys, Link, LogDirFault, LogDirStep, Machines, Messages, MoveReplica, PartitionsOf,
        Percent, PowerOff, Process, Produce, RecordTimestamp, Records, RequestCost, RestartWith,
        RollingRestart, Rot, RunUntil, Seek, SendOffsets, Sentence, SetBroker, SetFeature, SetQuota,
        SetTopic, SkewClock, Skip, SlowCpu, SlowLink, StartWord, Step, StepClock, Subscribe, SurvivesWord,
        Throttle, Transform, WayWord, When, Workload,
    };
}

pub mod sweep {
    pub use crate::scenarios::sweep::{Axis, Bars, Row, Sample, Spread, example, grid, text, text_of_seeds};
}

pub mod validate {
    pub use crate::scenarios::validate::{
        ValidScenario, ValidScenario as Ready, check_topic, note_names, replica_list, topic_name, validate,
        validate_with,
    };
}

pub mod what_if {
    pub use crate::scenarios::what_if::{WhatIf, changed, text};
}

pub mod words {
    pub use crate::scenarios::words::{
        Bandwidth, ByteSize, CpuTime, Destination, Jump, LONGEST_SPAN, Many, Partition, Role, Setting, Span,
        Table, WrittenBack,
    };
}

pub mod write {
    pub use crate::scenarios::write::write;
}
