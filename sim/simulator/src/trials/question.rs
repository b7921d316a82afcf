//! The parameters of a search, and the profile and the episodes that they give each seed.

use super::base_cluster::BaseCluster;
use super::draft::Episodes;
use super::draw::Draws;
use super::profile::Profile;
use super::quorum;
use super::random_faults::table::FaultKind;
use crate::language::check::eras::Override;
use crate::language::grammar::file::Phases;
use crate::language::syntax::problem::Problem;
use kafka::era::{Era, Release};

/// How many plans in ten of the profile `everything` are its own, where it has plans of other profiles too.
const OWN_PLANS_IN_TEN: u64 = 3;

/// The parameters of a search: what its plans are generated from, and which properties are checked.
#[derive(Clone, Debug)]
pub struct Question {
    /// The release to simulate, with `rules` applied.
    pub era: Era,
    /// The rules that the user has overridden.
    pub rules: Vec<Override>,
    pub profile: Profile,
    /// The properties whose violation fails a trial. Empty means all properties.
    pub properties: Vec<String>,
    /// The cluster and settings that the user gave as the basis of every plan, if any.
    pub base: BaseCluster,
    /// Whether the periodic timers of nodes start at times that depend on the seed, or at fixed times.
    pub phases: Phases,
    /// Whether plans keep to their profile: they have no episodes, and only those of `log` have retention.
    pub is_simplified: bool,
}

impl Question {
    /// Returns the default parameters for a release and a profile.
    pub fn new(era: Era, profile: Profile) -> Question {
        Question {
            era,
            rules: Vec::new(),
            profile,
            properties: Vec::new(),
            base: BaseCluster::default(),
            phases: Phases::Drawn,
            is_simplified: false,
        }
    }

    /// Returns the parameters of simplified plans with fixed timers. The bug catalogue measures with these.
    pub fn simplified(self) -> Question {
        Question { phases: Phases::Fixed, is_simplified: true, ..self }
    }

    /// Returns warnings about the user's cluster and settings, if they make failures unlikely.
    pub fn notes(&self) -> Vec<String> {
        self.base.notes(&self.era, self.profile)
    }

    /// Makes `trial explore` generate every scenario from the cluster or settings that the user gave (`base`).
    /// Returns the updated parameters.
    ///
    /// # Errors
    /// If no valid scenario can be generated from that cluster and those settings.
    pub fn on(self, base: BaseCluster) -> Result<Question, Problem> {
        base.check(&self.era, self.profile)?;
        Ok(Question { base, ..self })
    }

    /// Returns the profiles of which a search with the profile `everything` also has plans. Without them, it would
    /// never reach the safety checks of groups and transactions. Each has its weight.
    fn borrowed_profiles(&self) -> Vec<(Profile, u32)> {
        if self.profile != Profile::Everything || !self.has_episodes() {
            return Vec::new();
        }
        let others = [
            (Profile::Groups, 3),
            (Profile::Transactions, 4),
            (Profile::Share, 3),
            (Profile::Log, 2),
            (Profile::Quorum, 3),
            (Profile::Clients, 1),
        ];
        others.into_iter().filter(|(profile, _)| profile.check(&self.era).is_ok()).collect()
    }

    /// Returns the profile of a seed's plan.
    pub fn profile_of(&self, seed: u64) -> Profile {
        let others = self.borrowed_profiles();
        let random = Draws::new(seed).stream("profile");
        if others.is_empty() || random.in_ten(OWN_PLANS_IN_TEN) {
            self.profile
        } else {
            random.weighed(&others)
        }
    }

    /// Returns the fault kinds that scenarios generated with these parameters may contain.
    pub fn kinds(&self) -> Vec<FaultKind> {
        let mut kinds = self.kinds_of(self.profile);
        for kind in self.borrowed_profiles().into_iter().flat_map(|(profile, _)| self.kinds_of(profile)) {
            if !kinds.contains(&kind) {
                kinds.push(kind);
            }
        }
        kinds
    }

    fn kinds_of(&self, profile: Profile) -> Vec<FaultKind> {
        let own = self.base.cluster.as_ref().map(|own| quorum::has_quorum(&own.cluster, &self.era));
        let has_quorum = own.unwrap_or(!self.era.has_zookeeper() || profile == Profile::Quorum);
        let of_controllers = profile.controller_kinds().into_iter().filter(|_| has_quorum);
        let of_network = profile.network_kinds(self.base.cluster.is_some());
        let weighted =
            profile.kinds().into_iter().chain(of_controllers).chain(of_network).map(|(kind, _)| kind);
        weighted.chain(profile.exclusive_kinds()).collect()
    }

    /// Returns whether some plans have episodes. Their steps rely on KRaft and on the new coordinators.
    pub(super) fn has_episodes(&self) -> bool {
        !self.is_simplified
            && self.base.is_generated()
            && self.profile != Profile::Load
            && self.era.rules.group_coordinator.is_new()
            && self.era.release.is_in(&[(Release::new(4, 0, 0), Release::NEXT)])
    }

    /// Chooses the episodes of a seed's plan. Two plans in ten have none.
    pub(super) fn episodes_of(&self, seed: u64) -> Option<Episodes> {
        let random = Draws::new(seed).stream("kind of episodes");
        let episodes = Episodes { has_other_faults: random.one_in(4), time_passes: random.one_in(5) };
        (self.has_episodes() && random.in_ten(8)).then_some(episodes)
    }
}
