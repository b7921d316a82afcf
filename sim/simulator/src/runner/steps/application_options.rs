//! Executes the step `application`, which makes a consumer's application behave as real ones do.

use super::Act;
use crate::base::nodes::Process;
use crate::language::grammar::application_options::Application;
use crate::language::grammar::step::verb;
use crate::language::syntax::problem::Problem;
use crate::runner::{At, Needs, Runner, Stop};
use kafka::node::Purpose;

impl Act<Application> for verb::Application {
    fn act(application: &Application, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let nodes = run.running(&application.by.0, &at.argument)?;
        let each = if nodes.len() == 1 { "" } else { "each of " };
        run.heading(&format!(
            "{each}{consumers} now {new_behaviour}",
            consumers = application.by.0.join(", "),
            new_behaviour = application.changes().join(", ")
        ));
        for node in nodes {
            let is_classic = matches!(&*run.world.nodes.slot(node).process, Process::Consumer(it) if !it.config().group.has_consumer_protocol);
            if is_classic
                && (application.revocation_takes.is_some() || application.matches_at_broker.is_some())
            {
                let problem =
                    Problem::new(format!("{} uses the classic group protocol", run.world.nodes.name(node)));
                let help = "`revocation_takes` and `matches_at_broker` require `group.protocol=consumer`";
                return Err(Stop::Bad((at.argument.clone(), problem.help(help))));
            }
            // No process has the life 0, so this value is used for nothing else.
            let seed = run.world.kernel.scheduler.entropy.of_node(node, 0, Purpose::Identifier, 0);
            let mut behaviour = run.applications.behaviour(node);
            application
                .change(&mut behaviour, run.has_transactional_transform(node))
                .map_err(|problem| Stop::Bad((at.argument.clone(), problem)))?;
            behaviour.seed = seed;
            run.set_application(node, behaviour);
            if let Some(has_epoch) = application.commits_leader_epoch {
                for transform in run.applications.transforms.iter_mut().filter(|it| it.consumer == node) {
                    transform.commits_leader_epoch = has_epoch;
                }
            }
        }
        Ok(())
    }

    fn needs(application: &Application, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        let nodes = application.by.0.iter().filter_map(|name| run.world.nodes.find(name));
        // These keys also act in a rebalance, which needs no record.
        let Application { after_exception, revocation_takes, matches_at_broker, .. } = application;
        Some(if after_exception.is_some() || revocation_takes.is_some() || matches_at_broker.is_some() {
            Needs::Time
        } else {
            Needs::Input(nodes.collect())
        })
    }
}
