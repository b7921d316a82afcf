//! Checks the steps that kill, stop, pause and add instances of the user's service.

use super::Verb;
use super::program_faults::check_span;
use super::requests::{Filter, of_clients};
use crate::base::real_programs::instance::MOST_INSTANCES;
use crate::language::check::names::Names;
use crate::language::check::worlds::Cluster;
use crate::language::grammar::step::instances::InstanceStep;
use crate::language::grammar::step::verb;
use crate::language::syntax::problem::{Found, Problem, list};
use crate::language::syntax::source::Path;

#[derive(Copy, Clone, PartialEq, Eq)]
pub(crate) enum Kind {
    Kill,
    PowerOff,
    Stop,
    Pause,
    Add,
}

impl InstanceStep {
    pub(crate) fn filter(&self) -> Filter<'_> {
        Filter {
            before: self.before.as_deref(),
            after: self.after.as_deref(),
            from: None,
            instance: None,
            topic: self.topic.as_ref(),
            name: self.name.as_ref(),
        }
    }

    fn check(&self, kind: Kind, names: &Names, path: &Path) -> Result<(), Found> {
        let fail = |key: &str, what: &str| Err((path.key(key), Problem::new(what)));
        if !names.has_instances {
            let help = match names.has_real_clients {
                true => "use `trial test --feed TOPIC`, or `trial serve --instances N`, with a command",
                false => "use `trial test`; for a built-in client, use `kill`, `close` or `pause`",
            };
            return Err((
                path.clone(),
                Problem::new("this step needs instances of a service, and there is none").help(help),
            ));
        }
        self.filter().check(&of_clients(), names, path)?;
        self.check_service(kind, names, path)?;
        check_span(self.span, path)?;
        match (kind, self.instance, self.span) {
            (_, Some(number), _) if !(1..=MOST_INSTANCES).contains(&number) => {
                fail("instance", &format!("instances have the numbers 1 to {MOST_INSTANCES}"))
            }
            (Kind::Add, Some(_), _) if self.filter().moment().is_none() => {
                fail("instance", "an added instance gets the lowest free number, so remove `instance`")
            }
            (Kind::Pause, _, None) => {
                Err((path.clone(), Problem::new("a pause needs its duration in `for`")))
            }
            _ if self.expire && kind != Kind::Pause => fail("expire", "only `pause_instance` has `expire`"),
            _ => Ok(()),
        }
    }

    fn check_service(&self, kind: Kind, names: &Names, path: &Path) -> Result<(), Found> {
        let known: Vec<&str> =
            names.system.iter().flat_map(|system| &system.services).map(|one| one.name.text()).collect();
        let waits = self.filter().moment().is_some();
        let problem = match self.service {
            Some(_) if known.is_empty() => Problem::new("only a system has services with names"),
            Some(service) if !known.contains(&service.text()) => {
                Problem::new(format!("the system has no service `{service}`"))
                    .near_or_list(service.text(), known)
            }
            Some(_) if waits && self.instance.is_none() => {
                Problem::new("with `before` or `after`, `service` needs the number in `instance`")
            }
            None if known.len() > 1 && (self.instance.is_some() || kind == Kind::Add && !waits) => {
                let problem = Problem::new("the system has several services, so this step needs `service`");
                return Err((path.clone(), problem.help(format!("expected one of {}", list(&known)))));
            }
            _ => return Ok(()),
        };
        Err((path.key("service"), problem))
    }
}

/// Validates the verbs that differ only in their [`Kind`].
macro_rules! instance_faults {
    ($($verb:ident: $kind:ident),*) => {
        $(impl Verb<InstanceStep> for verb::$verb {
            fn names(step: &InstanceStep, names: &mut Names, path: &Path) -> Result<(), Found> {
                names.message_rule(step.name.as_ref(), path)
            }

            fn check(step: &InstanceStep, names: &Names, path: &Path) -> Result<(), Found> {
                step.check(Kind::$kind, names, path)
            }

            fn exists(step: &InstanceStep, cluster: &Cluster<'_>) -> Result<(), Problem> {
                step.filter().exists(cluster)
            }
        })*
    };
}

instance_faults!(
    KillInstance: Kill,
    PowerOffInstance: PowerOff,
    StopInstance: Stop,
    PauseInstance: Pause,
    AddInstance: Add
);
