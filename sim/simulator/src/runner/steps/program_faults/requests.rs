//! Executes the steps that disturb the requests of producers and consumers, such as `respond` and `evict`.

use super::{AtRequest, ProgramFault};
use crate::base::facts::Side;
use crate::base::groups::GroupView;
use crate::base::nodes::{CLIENT_PREFIX, client_node_name, is_external_name};
use crate::language::check::verbs::requests::{Filter, error_named};
use crate::language::grammar::step::requests::{Respond, Victim};
use crate::language::grammar::step::{Step, verb};
use crate::language::grammar::words::Role;
use crate::programs::ServesPrograms;
use crate::programs::request_faults::{Action, ClientFault, Identity, RequestFault};
use crate::runner::steps::Act;
use crate::runner::{At, Needs, Runner, Stop};
use kafka::ids::{NodeId, Topic};
use kafka::messages::ApiKey;

impl Filter<'_> {
    /// Returns what a step with these keys needs for an effect.
    pub(super) fn needs(&self, run: &Runner<'_>) -> Option<Needs> {
        match self.moment() {
            Some(_) => run.message_rules.last().map(|(_, rule)| Needs::Message(*rule)),
            None => Some(Needs::Time),
        }
    }
}

impl AtRequest<'_> {
    /// `from` is the node of the filter's client.
    pub fn fault(&self, from: Option<NodeId>) -> RequestFault {
        RequestFault {
            moment: self.filter.moment().expect("the step waits for a request"),
            from,
            instance: self.filter.instance,
            topic: self.filter.topic.map(|name| Topic::new(name)),
            count: self.count,
            action: self.action.clone(),
        }
    }

    /// Lets the fault wait for its requests. `what` describes its action for the story.
    pub(super) fn wait(&self, what: &str, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let filter = &self.filter;
        let moment = filter.moment().expect("the step waits for a request");
        let from = filter.from.map(|role| run.find(role, &at.argument.key("from"))).transpose()?;
        let api = moment.api.name_in(run.era);
        let mut heading = match (&self.action, moment.side, self.count) {
            (Action::Respond { .. }, _, None) => format!("{what} to {api} requests"),
            (Action::Respond { .. }, _, Some(1)) => format!("{what} to the next {api} request"),
            (Action::Respond { .. }, _, Some(count)) => format!("{what} to the next {count} {api} requests"),
            (Action::Reject(_), ..) => what.to_owned(),
            (_, Side::Request, _) => format!("{what} before the next {api} request"),
            (_, Side::Response, _) => format!("{what} after the next {api} request"),
        };
        heading.extend(filter.topic.map(|topic| format!(" for {topic}")));
        heading.extend(from.as_ref().map(|(_, client)| format!(" from {client}")));
        heading.extend(filter.name.map(|name| format!(" (step name: {name})")));
        run.heading(&heading);
        let rule = run.world.add_request_fault(self.fault(from.map(|(node, _)| node)));
        if self.is_selective {
            run.world.programs.request_faults.make_selective(rule);
        }
        run.message_rules.push((filter.name.cloned(), rule));
        Ok(())
    }
}

pub(super) fn fault_of(step: &Step) -> Option<ProgramFault<'_>> {
    Some(match step {
        Step::Respond(respond) => ProgramFault::AtRequest(respond.at_request()),
        Step::RejectRecord(topic) => ProgramFault::AtRequest(rejection(topic)),
        Step::Evict(victim) => victim.fault(ClientFault::Evict),
        Step::FenceProducer(victim) => victim.fault(ClientFault::Fence),
        Step::TimeOutTransaction(victim) => victim.fault(ClientFault::TimeOut),
        _ => return None,
    })
}

fn rejection(topic: &String) -> AtRequest<'_> {
    let filter = Filter { before: Some(ApiKey::Produce.name()), topic: Some(topic), ..Filter::default() };
    AtRequest { filter, action: Action::Reject(None), count: None, is_selective: false }
}

impl Respond {
    fn at_request(&self) -> AtRequest<'_> {
        let action = Action::Respond {
            error: error_named(&self.error).expect("error names were validated"),
            is_executed: self.executed,
            partition: self.partition.map(i32::from),
            span: self.span.map(|span| span.0),
        };
        AtRequest { filter: self.filter(), action, count: self.count, is_selective: self.if_possible }
    }
}

impl Act<Respond> for verb::Respond {
    fn act(respond: &Respond, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let error = error_named(&respond.error).expect("error names were validated");
        let executed = if respond.executed { ", after the execution," } else { "" };
        let mut what = format!("respond with {}", error.name(run.era));
        what.extend(respond.partition.map(|number| format!(" in partition {number}")));
        what.extend(respond.span.map(|span| format!(" for {span}")));
        what += executed;
        respond.at_request().wait(&what, run, at)
    }

    fn needs(respond: &Respond, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        respond.filter().needs(run)
    }
}

impl Act<String> for verb::RejectRecord {
    fn act(topic: &String, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        rejection(topic).wait("always reject the next record", run, at)
    }

    fn needs(_: &String, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        run.message_rules.last().map(|(_, rule)| Needs::Message(*rule))
    }
}

impl Victim {
    fn fault(&self, fault: ClientFault) -> ProgramFault<'_> {
        if self.filter().moment().is_none() {
            return ProgramFault::OfClient(fault, self);
        }
        let action = Action::Client(fault, self.of.as_deref().map(Into::into));
        ProgramFault::AtRequest(AtRequest::once(self.filter(), action))
    }

    /// Returns the first member or producer that matches the step and can have the fault now, with its name.
    pub(crate) fn find(&self, fault: ClientFault, run: &Runner<'_>) -> Option<(Identity, String)> {
        let is_named = |name: &str| self.of.as_deref().is_none_or(|of| of == name);
        let is_client = |client_id: &str| match &self.from {
            Some(Role::Node(name)) if name.starts_with(CLIENT_PREFIX) => client_node_name(client_id) == *name,
            Some(Role::Node(name)) if !is_external_name(name) => {
                let own = run
                    .ready
                    .scenario()
                    .cluster
                    .clients
                    .get(name)
                    .and_then(|it| it.settings.get("client.id"));
                own.map_or(name, |setting| &setting.0) == client_id
            }
            _ => true,
        };
        let mut all = Vec::new();
        for (_, broker) in run.world.nodes.brokers() {
            for group in GroupView::all(broker.groups()).filter(|group| is_named(group.name())) {
                all.extend(group.members().filter(|member| is_client(member.client)).map(|member| {
                    let identity =
                        Identity::Member { group: group.name().clone(), member: member.id.clone() };
                    (identity, member.client.to_string())
                }));
                let shared = broker.groups().share_group(group.name()).into_iter().flat_map(|it| &it.members);
                all.extend(shared.filter(|(_, it)| is_client(&it.subscription.client)).map(|(id, it)| {
                    (
                        Identity::Member { group: group.name().clone(), member: id.clone() },
                        it.subscription.client.to_string(),
                    )
                }));
            }
            let ids = broker.transactions().into_iter().flat_map(|coordinator| coordinator.transactions());
            all.extend(
                ids.filter(|(id, _)| is_named(id))
                    .map(|(id, _)| (Identity::Producer(id.clone()), "a client".to_owned())),
            );
        }
        all.into_iter().find(|(identity, _)| run.world.command_for(fault, identity).is_some())
    }

    fn no_effect(&self, fault: ClientFault, run: &Runner<'_>) -> Option<String> {
        let missing = match fault {
            ClientFault::Evict => "no group has a matching member",
            ClientFault::Fence => "no coordinator knows a matching transactional id",
            ClientFault::TimeOut => "no matching transaction is open",
        };
        (self.filter().moment().is_none() && self.find(fault, run).is_none())
            .then(|| format!("{missing} at this moment"))
    }

    fn act(&self, fault: ClientFault, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let ProgramFault::AtRequest(waiting) = self.fault(fault) else {
            if let Some((victim, client)) = self.find(fault, run) {
                run.world.hit_client(fault, &victim, &client, None);
            }
            return Ok(());
        };
        let mut what = match fault {
            ClientFault::Evict => "evict a member",
            ClientFault::Fence => "fence the producer",
            ClientFault::TimeOut => "time out the transaction",
        }
        .to_owned();
        what.extend(self.of.as_ref().map(|name| format!(" of {name}")));
        waiting.wait(&what, run, at)
    }
}

/// Executes the verbs that differ only in their [`ClientFault`].
macro_rules! hit_clients {
    ($($verb:ident: $fault:ident),*) => {
        $(impl Act<Victim> for verb::$verb {
            fn no_effect(victim: &Victim, run: &Runner<'_>) -> Option<String> {
                victim.no_effect(ClientFault::$fault, run)
            }

            fn act(victim: &Victim, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
                victim.act(ClientFault::$fault, run, at)
            }

            fn needs(victim: &Victim, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
                victim.filter().needs(run)
            }
        })*
    };
}

hit_clients!(Evict: Evict, FenceProducer: Fence, TimeOutTransaction: TimeOut);
