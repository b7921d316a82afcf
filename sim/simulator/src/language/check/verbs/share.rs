//! Checks the steps `share_subscribe` and `set_group`.

use super::Verb;
use super::operators::some_settings;
use crate::language::check::members::in_group;
use crate::language::check::mentions::{any_group, topic, value};
use crate::language::check::names::Names;
use crate::language::check::worlds::Cluster;
use crate::language::grammar::step::share::{REFUSED_SETTINGS, SetGroup, ShareSubscribe};
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Many, Setting, Table};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::era::Release;
use kafka::messages::ApiKey;
use kafka::messages::share_acknowledge::HAS_RENEWALS;

pub(crate) fn values(list: &Option<Many<String>>) -> impl Iterator<Item = &String> {
    list.iter().flat_map(|many| &many.0)
}

pub(super) fn check_share_settings(name: &str, settings: &Table<Setting>) -> Result<(), Problem> {
    let Some(setting) = REFUSED_SETTINGS.iter().find(|setting| settings.get(setting).is_some()) else {
        return Ok(());
    };
    Err(Problem::new(format!("{name} has the setting `{setting}`, which a share consumer refuses")).help(
        "remove it; `set_group` sets `share.auto.offset.reset`, `share.isolation.level` and the timeouts",
    ))
}

pub(super) fn needs_share_groups(release: Release) -> Result<(), Problem> {
    match ApiKey::ShareFetch.newest_version(release) {
        Some(_) => Ok(()),
        None => {
            Err(Problem::new(format!("release {release} has no share groups"))
                .help("use release 4.1 or later"))
        }
    }
}

impl ShareSubscribe {
    fn check_consumer(&self, name: &str, names: &Names, path: &Path) -> Result<(), Found> {
        in_group(names, name, path)?;
        let spec = &names.client(name).expect("the consumer exists").spec;
        let is_explicit = spec
            .settings
            .get("share.acknowledgement.mode")
            .is_some_and(|mode| mode.0.trim().eq_ignore_ascii_case("explicit"));
        let acknowledges = self.releases.is_some() || self.rejects.is_some() || self.renews == Some(true);
        check_share_settings(name, &spec.settings).map_err(|problem| (path.clone(), problem))?;
        let problem = if spec.subscribe.is_some()
            || spec.assign.is_some()
            || spec.first_processing() != Default::default()
        {
            Problem::new(format!(
                "{name} is a share consumer, but its entry describes the application of another consumer"
            ))
            .help("keep only Kafka's settings in its entry, and put `processing` into this step")
        } else if let Some(both) =
            values(&self.rejects).find(|it| values(&self.releases).any(|other| other == *it))
        {
            Problem::new(format!("`{both}` is both in `rejects` and in `releases`"))
                .help("remove one of them")
        } else if acknowledges && !is_explicit {
            Problem::new(format!("{name} acknowledges implicitly, so it cannot release, reject or renew"))
                .help("set its `share.acknowledgement.mode` to `explicit`")
        } else {
            return Ok(());
        };
        Err((path.clone(), problem))
    }
}

impl Verb<ShareSubscribe> for verb::ShareSubscribe {
    fn names(step: &ShareSubscribe, names: &mut Names, _: &Path) -> Result<(), Found> {
        names.share_consumers.extend(step.by.0.iter().cloned());
        names.has_late_state_topic |= step.late_state_topic == Some(true);
        Ok(())
    }

    fn check(step: &ShareSubscribe, names: &Names, path: &Path) -> Result<(), Found> {
        step.by
            .0
            .iter()
            .enumerate()
            .try_for_each(|(index, name)| step.check_consumer(name, names, &path.key("by").index(index)))?;
        step.to
            .0
            .iter()
            .enumerate()
            .try_for_each(|(index, name)| topic(names, name, &path.key("to").index(index)))?;
        for (key, list) in
            [("releases", &step.releases), ("rejects", &step.rejects), ("dies_on", &step.dies_on)]
        {
            values(list)
                .enumerate()
                .try_for_each(|(index, name)| value(names, name, &path.key(key).index(index)))?;
        }
        step.slow
            .iter()
            .flat_map(|slow| &slow.0)
            .try_for_each(|(name, _)| value(names, name, &path.key("slow").name(name)))
    }

    fn exists(step: &ShareSubscribe, cluster: &Cluster<'_>) -> Result<(), Problem> {
        let release = cluster.era.release;
        match ApiKey::ShareFetch.newest_version(release) {
            Some(version) if version < HAS_RENEWALS && step.renews == Some(true) => {
                Err(Problem::new(format!("release {release} cannot renew a lock"))
                    .help("use release 4.2 or later, or remove `renews`"))
            }
            _ => needs_share_groups(release),
        }
    }
}

impl Verb<SetGroup> for verb::SetGroup {
    fn check(step: &SetGroup, names: &Names, path: &Path) -> Result<(), Found> {
        some_settings(&step.settings, path)?;
        any_group(names, &step.group, &path.key("group"))
    }

    fn exists(_: &SetGroup, cluster: &Cluster<'_>) -> Result<(), Problem> {
        match cluster.era.rules.group_coordinator.is_new() && cluster.has_quorum {
            true => Ok(()),
            false => {
                Err(Problem::new(format!("in release {}, a group has no settings", cluster.era.release))
                    .help("use release 4.0 or later"))
            }
        }
    }
}
