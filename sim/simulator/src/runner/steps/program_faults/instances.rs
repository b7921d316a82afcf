//! Executes the steps that kill, stop, pause and add instances of the user's service.

use super::{AtRequest, ProgramFault};
use crate::base::real_programs::instance::{InstanceFault, InstanceId, MOST_INSTANCES, RESTART_DELAY};
use crate::language::check::names::Names;
use crate::language::check::verbs::instances::Kind;
use crate::language::check::verbs::requests::Filter;
use crate::language::grammar::step::instances::InstanceStep;
use crate::language::grammar::step::{Step, verb};
use crate::programs::ServesPrograms;
use crate::programs::instances::Instances;
use crate::programs::request_faults::Action;
use crate::runner::steps::Act;
use crate::runner::{At, Needs, Runner, Stop};

impl InstanceStep {
    fn instance_fault(&self, kind: Kind) -> InstanceFault {
        let span = self.span.map(|span| span.0);
        let down_for = span.unwrap_or(RESTART_DELAY);
        match kind {
            Kind::Kill => InstanceFault::Kill { down_for },
            Kind::PowerOff => InstanceFault::PowerOff { down_for },
            Kind::Stop => InstanceFault::Stop { down_for },
            Kind::Pause => {
                InstanceFault::Pause { span: span.expect("a pause has a duration"), expires: self.expire }
            }
            Kind::Add => InstanceFault::Add { lifetime: span },
        }
    }

    fn fault(&self, kind: Kind, names: &Names, instances: &Instances) -> ProgramFault<'_> {
        let fault = self.instance_fault(kind);
        let service = self.service.or_else(|| Some(names.system.as_ref()?.services.first()?.name));
        let named = self.instance.map(|number| InstanceId { service, number });
        if self.filter().moment().is_some() {
            let filter = Filter { instance: named, ..self.filter() };
            return ProgramFault::AtRequest(AtRequest::once(filter, Action::Instance(fault)));
        }
        let mut running = instances.running();
        let target = match (kind, named) {
            _ if instances.is_empty() => Err("the service has not started yet".to_owned()),
            (Kind::Add, _) => instances
                .next_free(service)
                .ok_or_else(|| format!("the service has {MOST_INSTANCES} instances")),
            (_, Some(named)) => running
                .find(|id| *id == named)
                .ok_or_else(|| format!("{named} is not running at this moment")),
            (_, None) => running
                .find(|id| self.service.is_none() || id.service == self.service)
                .ok_or_else(|| "no instance is running at this moment".to_owned()),
        };
        target.map_or_else(ProgramFault::Missed, |target| ProgramFault::OfInstance(target, fault))
    }

    fn no_effect(&self, kind: Kind, run: &Runner<'_>) -> Option<String> {
        match self.fault(kind, &run.ready.names, &run.world.programs.instances) {
            ProgramFault::Missed(why) => Some(why),
            _ => None,
        }
    }

    fn act(&self, kind: Kind, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        match self.fault(kind, &run.ready.names, &run.world.programs.instances) {
            ProgramFault::AtRequest(waiting) => {
                let verb = match kind {
                    Kind::Kill => "kill",
                    Kind::PowerOff => "power off",
                    Kind::Stop => "stop",
                    Kind::Pause => "pause",
                    Kind::Add => "add",
                };
                let named = waiting.filter.instance.filter(|_| kind != Kind::Add);
                let whom = named.map_or("an instance".to_owned(), |id| id.to_string());
                waiting.wait(&format!("{verb} {whom}"), run, at)?;
            }
            ProgramFault::OfInstance(target, fault) => run.world.hit_instance(target, fault, None),
            _ => {}
        }
        Ok(())
    }
}

/// Executes the verbs that differ only in their [`Kind`].
macro_rules! hit_instances {
    ($($verb:ident: $kind:ident),*) => {
        pub(super) fn fault_of<'a>(step: &'a Step, names: &Names, instances: &Instances) -> Option<ProgramFault<'a>> {
            match step {
                $(Step::$verb(step) => Some(step.fault(Kind::$kind, names, instances)),)*
                _ => None,
            }
        }

        $(impl Act<InstanceStep> for verb::$verb {
            fn no_effect(step: &InstanceStep, run: &Runner<'_>) -> Option<String> {
                step.no_effect(Kind::$kind, run)
            }

            fn act(step: &InstanceStep, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
                step.act(Kind::$kind, run, at)
            }

            fn needs(step: &InstanceStep, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
                step.filter().needs(run)
            }
        })*
    };
}

hit_instances!(
    KillInstance: Kill,
    PowerOffInstance: PowerOff,
    StopInstance: Stop,
    PauseInstance: Pause,
    AddInstance: Add
);
