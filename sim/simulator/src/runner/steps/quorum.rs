//! Executes the steps that change the feature levels or the voters of a KRaft quorum.

use super::Act;
use super::admin::committed;
use crate::language::grammar::step::quorum::{ChangeVoter, SetFeature, WayWord};
use crate::language::grammar::step::verb;
use crate::runner::{At, Runner, Stop};
use kafka::command::NodeCommand;
use kafka::ids::BrokerId;
use kafka::messages::update_features::UpgradeType;
use kafka::metadata::features;

impl Act<SetFeature> for verb::SetFeature {
    fn no_effect(set: &SetFeature, run: &Runner<'_>) -> Option<String> {
        let is = committed(run)?.features.get(set.feature.as_str()).copied();
        let is_so =
            set.refused.is_none() && is.is_some() && is == features::parse(&set.feature, &set.level.0);
        let (feature, level) = (&set.feature, &set.level.0);
        is_so.then(|| format!("the feature {feature} is already at level {level}"))
    }

    fn act(set: &SetFeature, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let level = features::parse(&set.feature, &set.level.0).expect("the feature level was validated");
        let (upgrade_type, upgrade_or_downgrade) = match set.way {
            WayWord::Upgrade => (UpgradeType::Upgrade, "upgrade"),
            WayWord::Downgrade => (UpgradeType::SafeDowngrade, "downgrade"),
            WayWord::UnsafeDowngrade => (UpgradeType::UnsafeDowngrade, "unsafely downgrade"),
        };
        let refused = set.refused.as_ref().and_then(|refused| refused.text(run.era));
        let (feature, new_level) = (&set.feature, &set.level.0);
        let text = format!("{upgrade_or_downgrade} {feature} to {new_level}");
        let command =
            NodeCommand::UpdateFeature { feature: set.feature.as_str().into(), level, upgrade_type };
        run.order(&text, command, refused, at)
    }
}

impl ChangeVoter {
    fn refused<'a>(&'a self, run: &Runner<'_>) -> Option<&'a str> {
        self.refused.as_ref().and_then(|refused| refused.text(run.era))
    }
}

impl Act<ChangeVoter> for verb::AddVoter {
    fn act(change: &ChangeVoter, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, controller) = run.find(&change.controller, &at.argument.key("controller"))?;
        let voter = run.observed().as_voter(node);
        run.order(
            &format!("add {controller} as a voter"),
            NodeCommand::AddVoter(voter),
            change.refused(run),
            at,
        )
    }
}

impl Act<ChangeVoter> for verb::RemoveVoter {
    fn act(change: &ChangeVoter, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, controller) = run.find(&change.controller, &at.argument.key("controller"))?;
        let id = run.observed().broker_id(node).unwrap_or(BrokerId::NONE);
        let command = NodeCommand::RemoveVoter(id, run.observed().listed_directory(id));
        run.order(&format!("remove {controller} from the voters"), command, change.refused(run), at)
    }
}
