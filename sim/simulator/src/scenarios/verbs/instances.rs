//! The steps that kill, stop, pause and add instances of the user's service.

use super::requests::{Filter, of_clients};
use super::{Step, Verb, verb};
use crate::base::part_name::PartName;
use crate::base::programs::instance::{InstanceFault, InstanceId, MOST_INSTANCES, RESTART_DELAY};
use crate::scenarios::check::worlds::Cluster;
use crate::scenarios::names::Names;
use crate::scenarios::problem::{Problem, list};
use crate::scenarios::run::{At, Needs, Runner, Stop};
use crate::scenarios::source::{Found, Path};
use crate::scenarios::syntax::strict::objects;
use crate::scenarios::words::Span;
use crate::simulation::request_faults::Action;
use kafka::time::Micros;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The longest fault of an instance.
const LONGEST: Micros = Micros(3600 * 1_000_000);

/// Selects an instance of the service, now or by its next request.
#[derive(Clone, PartialEq, Default, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct InstanceStep {
    /// In a system, the service of the instance. Default: its only service, or the one that sends the request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service: Option<PartName>,
    /// The number of the instance, from 1. Default: the one that sends the request, or else the first running one.
    #[schemars(range(min = 1))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub instance: Option<u16>,
    /// The fault happens once, before the next request of this API arrives. Default: at once.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub before: Option<String>,
    /// The fault happens once, just after the next request of this API has succeeded. A Fetch or ShareFetch request
    /// must have returned records.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
    /// A topic that the request must name. Default: any topic.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// How long the instance is down (default: 1 s) or paused, or how long an added one runs (default: to the end).
    #[serde(rename = "for", skip_serializing_if = "Option::is_none")]
    pub span: Option<Span>,
    /// If true, the sessions and transactions of a paused instance time out at once, as they would in a long pause.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub expire: bool,
    /// A name for this step. A later `release` step can use the name to cancel the fault.
    #[serde(rename = "as", skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

objects!(InstanceStep);

#[derive(Copy, Clone, PartialEq, Eq)]
enum Kind {
    Kill,
    PowerOff,
    Stop,
    Pause,
    Add,
}

impl Step {
    /// Returns whether the step starts or disturbs the processes of the user's service or system.
    pub fn is_of_service(&self) -> bool {
        use Step::{AddInstance, KillInstance, PauseInstance, PowerOffInstance, Service, StopInstance};
        matches!(
            self.bare(),
            Service(_)
                | KillInstance(_)
                | PowerOffInstance(_)
                | StopInstance(_)
                | PauseInstance(_)
                | AddInstance(_)
        ) || self.at_server().is_some()
    }
}

/// Checks the key `for` of the step at `path`.
pub(super) fn check_span(span: Option<Span>, path: &Path) -> Result<(), Found> {
    if span.is_some_and(|Span(span)| span == Micros::ZERO || span > LONGEST) {
        let problem = Problem::new(format!("`for` takes a duration above 0, up to {}", Span(LONGEST)));
        return Err((path.key("for"), problem));
    }
    Ok(())
}

impl InstanceStep {
    fn filter(&self) -> Filter<'_> {
        Filter {
            before: self.before.as_ref(),
            after: self.after.as_ref(),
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

    /// Returns the service that the step names, or else the first one.
    fn service_in(&self, run: &Runner<'_>) -> Option<PartName> {
        self.service.or_else(|| Some(run.ready.names.system.as_ref()?.services.first()?.name))
    }

    /// Returns the instance whose number the step has.
    fn named(&self, run: &Runner<'_>) -> Option<InstanceId> {
        self.instance.map(|number| InstanceId { service: self.service_in(run), number })
    }

    /// Returns the instance that the step hits or adds now.
    fn target(&self, kind: Kind, run: &Runner<'_>) -> Option<InstanceId> {
        let instances = &run.world.instances;
        match (kind, self.named(run)) {
            (Kind::Add, _) => instances.next_free(self.service_in(run)),
            (_, Some(named)) => instances.running().find(|id| *id == named),
            (_, None) => instances.running().find(|id| self.service.is_none() || id.service == self.service),
        }
    }

    fn no_effect(&self, kind: Kind, run: &Runner<'_>) -> Option<String> {
        match (kind, self.named(run)) {
            _ if self.filter().moment().is_some() => None,
            _ if run.world.instances.is_empty() => Some("the service has not started yet".to_owned()),
            _ if self.target(kind, run).is_some() => None,
            (Kind::Add, _) => Some(format!("the service has {MOST_INSTANCES} instances")),
            (_, Some(named)) => Some(format!("{named} is not running at this moment")),
            (_, None) => Some("no instance is running at this moment".to_owned()),
        }
    }

    fn act(&self, kind: Kind, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let span = self.span.map(|span| span.0);
        let down_for = span.unwrap_or(RESTART_DELAY);
        let (verb, fault) = match kind {
            Kind::Kill => ("kill", InstanceFault::Kill { down_for }),
            Kind::PowerOff => ("power off", InstanceFault::PowerOff { down_for }),
            Kind::Stop => ("stop", InstanceFault::Stop { down_for }),
            Kind::Pause => (
                "pause",
                InstanceFault::Pause { span: span.expect("a pause has a duration"), expires: self.expire },
            ),
            Kind::Add => ("add", InstanceFault::Add { lifetime: span }),
        };
        if self.filter().moment().is_some() {
            let instance = self.named(run);
            let whom =
                instance.filter(|_| kind != Kind::Add).map_or("an instance".to_owned(), |id| id.to_string());
            let filter = Filter { instance, ..self.filter() };
            return filter.wait((&format!("{verb} {whom}"), Action::Instance(fault)), Some(1), run, at);
        }
        if self.no_effect(kind, run).is_none() {
            let target = self.target(kind, run).expect("the step has an effect");
            run.world.hit_instance(target, fault, None);
        }
        Ok(())
    }
}

/// Implements the verbs that differ only in their [`Kind`].
macro_rules! instance_faults {
    ($($verb:ident: $kind:ident),*) => {$(
        impl Verb<InstanceStep> for verb::$verb {
            fn names(step: &InstanceStep, names: &mut Names, path: &Path) -> Result<(), Found> {
                names.message_rule(step.name.as_ref(), path)
            }

            fn check(step: &InstanceStep, names: &Names, path: &Path) -> Result<(), Found> {
                step.check(Kind::$kind, names, path)
            }

            fn exists(step: &InstanceStep, cluster: &Cluster<'_>) -> Result<(), Problem> {
                step.filter().exists(cluster)
            }

            fn no_effect(step: &InstanceStep, run: &Runner<'_>) -> Option<String> {
                step.no_effect(Kind::$kind, run)
            }

            fn act(step: &InstanceStep, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
                step.act(Kind::$kind, run, at)
            }

            fn needs(step: &InstanceStep, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
                step.filter().needs(run)
            }
        }
    )*};
}

instance_faults!(
    KillInstance: Kill,
    PowerOffInstance: PowerOff,
    StopInstance: Stop,
    PauseInstance: Pause,
    AddInstance: Add
);
