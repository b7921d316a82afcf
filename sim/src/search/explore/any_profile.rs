//! Defines [`AnyProfile`], which covers every value of `trial explore --profile`. A profile is a preset of faults and
//! workload for random test runs.
//!
//! The older enum [`Profile`] lacks the profiles `log` and `load`. That enum is part of the released API, so it cannot
//! get new variants. The public structs `Question` and `Line` hold the options of a run, and cannot get new fields.
//!
//! As a workaround, both structs store such a profile in two existing fields. For `log`:
//!
//! - `profile` is `Profile::Everything`, on which `log` is based.
//! - `rules` has the extra entry `profile=log`.
//!
//! `rules` normally lists overrides of Kafka behaviours. No behaviour is named `profile`, so a user cannot supply the
//! extra entry. Only this file reads or writes it.

use super::profile::{FaultKind, Profile};
use super::{load, log};
use crate::scenarios::eras::Override;
use crate::scenarios::problem::{Problem, list, near};
use std::fmt;

/// The key of the entry `profile=log` in `rules`, the list of overridden Kafka behaviours. That entry overrides
/// nothing. It only stores the name of a fault profile that the enum `Profile` lacks.
const ENTRY: &str = "profile";

/// A profile of `trial explore`: a preset of faults and workload for random test runs. Later versions of Trial may add
/// more profiles.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum AnyProfile {
    /// One of the fault profiles that the enum [`Profile`] lists.
    Basic(Profile),
    /// The profile `log`: topics have compaction and short retention, while followers are unavailable and brokers
    /// crash.
    Log,
    /// The fault profile `load`: brokers have slow hardware and few threads, and are sometimes overloaded during
    /// faults.
    Load,
}

impl AnyProfile {
    /// Returns every profile (preset for random test runs) of `trial explore`.
    pub fn all() -> impl Iterator<Item = AnyProfile> + Clone {
        Profile::ALL.into_iter().map(AnyProfile::Basic).chain([AnyProfile::Log, AnyProfile::Load])
    }

    /// Returns the profile (preset for random test runs) with this name.
    ///
    /// # Errors
    /// If there is no such profile.
    pub fn read(text: &str) -> Result<AnyProfile, Problem> {
        AnyProfile::all().find(|profile| profile.name() == text).ok_or_else(|| {
            let names: Vec<&str> = AnyProfile::all().map(AnyProfile::name).collect();
            let problem = Problem::new(format!("there is no profile `{text}`"));
            let problem = match near(text, names.iter().copied()) {
                Some(near) => problem.help(format!("did you mean `{near}`?")),
                None => problem,
            };
            problem.help(format!("expected one of {profile_names}", profile_names = list(&names)))
        })
    }

    /// Returns the name by which the command line selects this preset for random test runs.
    pub fn name(self) -> &'static str {
        match self {
            AnyProfile::Basic(profile) => profile.name(),
            AnyProfile::Log => "log",
            AnyProfile::Load => "load",
        }
    }

    /// Returns a one-line description of the faults and workload of this preset for random test runs.
    pub fn about(self) -> &'static str {
        match self {
            AnyProfile::Basic(profile) => profile.about(),
            AnyProfile::Log => {
                "records expire or are compacted; replicas have long outages, brokers crash during compaction"
            }
            AnyProfile::Load => {
                "small machines are overloaded; quotas and throttles apply; brokers crash or are cut off"
            }
        }
    }

    /// Returns the kinds of broker and client faults that this preset for random test runs injects, with their weights.
    pub fn kinds(self) -> Vec<(FaultKind, u32)> {
        match self {
            AnyProfile::Basic(profile) => profile.kinds(),
            AnyProfile::Log => log::kinds(),
            AnyProfile::Load => load::KINDS.to_vec(),
        }
    }

    /// Returns the [`Profile`] (preset for random test runs) that this profile is based on. The base determines the
    /// generated clusters and the KRaft controller faults. The profiles `log` and `load` are based on the profile
    /// `everything`. Every other profile is its own base.
    pub fn base(self) -> Profile {
        match self {
            AnyProfile::Basic(profile) => profile,
            AnyProfile::Log | AnyProfile::Load => Profile::Everything,
        }
    }

    /// Returns the test profile that [`AnyProfile::store_with`] encoded as `base` and `rules` (the list of overridden
    /// Kafka behaviours). If `rules` has an entry `profile=NAME` and profile NAME is based on `base`, the result is
    /// profile NAME. Otherwise it is `base`.
    pub(super) fn stored_in(base: Profile, rules: &[Override]) -> AnyProfile {
        let named = rules.iter().find(|(name, _)| name == ENTRY);
        let added = named.and_then(|(_, name)| AnyProfile::read(name).ok());
        added.filter(|added| added.base() == base).unwrap_or(AnyProfile::Basic(base))
    }

    /// Encodes this test profile as two fields of `Question`, the parameters of `trial explore`. Returns:
    /// - the [`Profile`] variant that this profile is based on;
    /// - a copy of `rules`, the overridden Kafka behaviours, plus an entry `profile=NAME` if this profile has no
    ///   variant of its own.
    pub(super) fn store_with(self, rules: &[Override]) -> (Profile, Vec<Override>) {
        let mut rules = overrides_in(rules);
        if !matches!(self, AnyProfile::Basic(_)) {
            rules.push((ENTRY.to_owned(), self.name().to_owned()));
        }
        (self.base(), rules)
    }
}

/// Returns a copy of `rules`, the list of overridden Kafka behaviours, without any `profile=NAME` entry. That entry
/// only stores the name of the test profile and overrides nothing.
pub(super) fn overrides_in(rules: &[Override]) -> Vec<Override> {
    rules.iter().filter(|(name, _)| name != ENTRY).cloned().collect()
}

impl From<Profile> for AnyProfile {
    fn from(profile: Profile) -> AnyProfile {
        AnyProfile::Basic(profile)
    }
}

impl fmt::Display for AnyProfile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_profile_is_stored_without_changing_the_overrides() {
        assert!(kafka::rules::Rules::list().iter().all(|rule| rule.name != ENTRY));
        let overrides = vec![("truncation".to_owned(), "to-epoch-end".to_owned())];
        let (_, of_log) = AnyProfile::Log.store_with(&overrides);
        for profile in AnyProfile::all() {
            assert_eq!(AnyProfile::read(profile.name()).ok(), Some(profile));
            let (base, rules) = profile.store_with(&of_log);
            assert_eq!(
                (AnyProfile::stored_in(base, &rules), overrides_in(&rules)),
                (profile, overrides.clone())
            );
        }
    }
}
