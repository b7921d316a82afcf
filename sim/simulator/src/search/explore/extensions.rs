//! The parts that only some plans have, such as transactions, controller faults or retention.
//!
//! Each part is one row of a table: a condition, and a function that changes the [`Draft`] of the plan. A part takes
//! its random values from streams of its own, so a new row leaves the plans that it does not apply to unchanged.

use super::base_cluster::BaseCluster;
use super::budget::Budget;
use super::draw::Draws;
use super::episodes::{self, Episodes};
use super::profile::{FaultKind, Profile};
use super::quorum::has_quorum;
use super::settings::Shape;
use super::workload::Planned;
use super::{controllers, extras, final_checks, load, log, metadata, transactions, transforms};
use crate::scenarios::cluster::{ClientSpec, Cluster};
use crate::scenarios::step::Step;
use kafka::era::{Era, Release};
use kafka::time::Micros;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The set of parts from which plans are generated. A saved corpus and the bug catalogue identify a plan by its seed,
/// so they keep the edition that they were made with.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Edition {
    /// The default of a file that names no edition.
    #[default]
    First,
    /// Adds further extras, and the checks and writes of [`super::final_checks`].
    Second,
    /// Adds [`super::episodes`], and lets `everything` have plans of the other profiles.
    Third,
}

/// A plan while it is being generated.
pub(super) struct Draft<'a> {
    pub era: &'a Era,
    pub profile: Profile,
    /// The cluster and the settings that the user gave.
    pub base: &'a BaseCluster,
    /// See [`super::trial::Question::mixes_in_retention`].
    pub mixes_in_retention: bool,
    pub edition: Edition,
    pub episodes: Option<Episodes>,
    pub cluster: Cluster,
    pub shape: Shape,
    /// The length of the period in which faults may start.
    pub window: Micros,
    /// The times around which most faults are scheduled.
    pub moments: Vec<Micros>,
    /// The limit on the machines that may lose data.
    pub budget: Budget,
    /// The steps before the final phase, each with the time at which it runs.
    pub planned: Vec<Planned>,
    /// The kinds of the faults in `planned`.
    pub kinds: BTreeSet<FaultKind>,
    /// The earliest time at which the final phase, which heals the faults, may start.
    pub ends_at: Micros,
    /// The steps that start the final phase, before the faults of brokers and clients are healed.
    pub repairs: Vec<Step>,
    /// The steps of the final phase that run after the clients are restarted, and before the wait for recovery.
    pub cleanup: Vec<Step>,
    /// The liveness properties to check in addition to those of brokers and clients.
    pub liveness: Vec<String>,
    /// The liveness properties that are not checked, because a fault of the plan never ends.
    pub unchecked: Vec<&'static str>,
}

/// A part that only some plans have.
pub(super) struct Extension {
    /// Returns whether the plan may have the part.
    applies: fn(&Draft<'_>) -> bool,
    /// Adds the part. Many parts are added only with some probability.
    add: fn(&Draws, &mut Draft<'_>),
}

/// The extensions that add clients, which the general workload and faults then use.
pub(super) const BEFORE_WORKLOAD: &[Extension] = &[Extension {
    applies: |plan| {
        matches!(plan.profile, Profile::Clients | Profile::Everything | Profile::Share)
            && plan.base.is_generated()
    },
    add: transactions::mix_in,
}];

/// The extensions that add traffic. Their steps run before a fault that has the same time.
pub(super) const BEFORE_FAULTS: &[Extension] = &[Extension {
    applies: |plan| plan.profile == Profile::Transactions && plan.base.is_generated(),
    add: transforms::mix_in,
}];

/// The extensions of a plan that has its general workload and faults. Each sees the changes of the rows above it.
pub(super) const AFTER_FAULTS: &[Extension] = &[
    Extension { applies: |plan| plan.episodes.is_some(), add: episodes::choose_controllers },
    Extension { applies: |plan| plan.has_quorum() && plan.has_general_faults(), add: controllers::add },
    Extension { applies: |plan| plan.has_quorum() && plan.base.cluster.is_none(), add: metadata::mix_in },
    Extension { applies: |plan| plan.profile == Profile::Log, add: log::add },
    Extension { applies: |plan| plan.profile == Profile::Load, add: load::add },
    Extension { applies: |plan| plan.profile == Profile::Share, add: super::share::add },
    Extension {
        applies: |plan| plan.profile == Profile::Load || !plan.cluster.machines.0.is_empty(),
        add: load::add_recovery,
    },
    Extension {
        applies: |plan| !plan.profile.needs_own_workload() && plan.base.is_generated(),
        add: extras::mix_in,
    },
    Extension {
        applies: |plan| {
            plan.profile == Profile::Everything && plan.base.is_generated() && plan.mixes_in_retention
        },
        add: log::mix_in,
    },
    Extension {
        applies: |plan| {
            matches!(plan.profile, Profile::Groups | Profile::Transactions | Profile::Share)
                && plan.edition >= Edition::Second
                && plan.base.is_generated()
                && plan.mixes_in_retention
        },
        add: log::mix_into_applications,
    },
    Extension {
        applies: |plan| {
            plan.edition >= Edition::Second && plan.profile != Profile::Load && plan.base.is_generated()
        },
        add: extras::mix_in_further,
    },
    Extension {
        applies: |plan| {
            plan.edition >= Edition::Second
                && plan.profile != Profile::Load
                && plan.base.is_generated()
                && plan.era.release.is_in(&[(Release::new(4, 0, 0), Release::NEXT)])
        },
        add: extras::mix_in_rare_paths,
    },
    Extension { applies: |plan| plan.episodes.is_some(), add: episodes::add },
    Extension { applies: |plan| plan.edition >= Edition::Second, add: final_checks::add },
    // This row comes last, because an extra may change the set of controllers.
    Extension { applies: |plan| plan.has_quorum(), add: controllers::add_recovery },
];

impl Draft<'_> {
    /// Adds those of the extensions that apply to the plan, in order.
    pub fn extend(&mut self, draws: &Draws, extensions: &[Extension]) {
        for Extension { applies, add } in extensions {
            if applies(self) {
                add(draws, self);
            }
        }
    }

    pub fn client(&mut self, name: &str) -> &mut ClientSpec {
        let mut clients = self.cluster.clients.0.iter_mut();
        &mut clients
            .find(|(known, _)| known == name)
            .expect("the generated scenario has a client with this name")
            .1
    }

    pub fn add_client(&mut self, name: &str, spec: ClientSpec) {
        self.cluster
            .clients
            .add(name.to_owned(), spec)
            .expect("no other part of a plan has a client with this name");
    }

    /// Lowers the producers' `max.block.ms`, because each `send()` to a deleted topic blocks for that long. The default
    /// of one minute is longer than the trial.
    pub fn shorten_waits_for_metadata(&mut self) {
        for (name, _) in self.shape.producers.clone() {
            let longest = if self.shape.transactional.contains(&name) { 1_000 } else { 150 };
            self.client(&name).settings.replace("max.block.ms", longest);
        }
    }

    /// Returns whether the plan has independent faults of brokers, controllers and clients.
    pub fn has_general_faults(&self) -> bool {
        self.episodes.is_none_or(|episodes| episodes.has_other_faults)
    }

    /// Returns whether the cluster has KRaft controllers.
    pub fn has_quorum(&self) -> bool {
        has_quorum(&self.cluster, self.era)
    }
}
