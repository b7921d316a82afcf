//! Executes the step `service`, which starts the user's command and feeds it.

use super::Act;
use crate::base::real_programs::system::{Round, Stage, SystemOrder};
use crate::history::accounts::external::RecordId;
use crate::language::grammar::step::service::Service;
use crate::language::grammar::step::verb;
use crate::language::grammar::words::Span;
use crate::programs::instances::Expiring;
use crate::programs::{Programs, ServesPrograms};
use crate::runner::feed::Feed;
use crate::runner::{At, Runner, Stop};
use crate::story::entry::Voice;
use kafka::ids::TopicPartition;
use kafka::time::{Micros, Time};

/// How long the feed waits at least for the members of a group to get their partitions.
const TIME_TO_JOIN: Micros = Micros(30_000_000);

impl Service {
    /// Returns the entries of `values`, or else a value that has only the record's id.
    pub(crate) fn templates(&self) -> Vec<String> {
        if !self.values.0.is_empty() {
            return self.values.0.clone();
        }
        let path = match self.record_id() {
            RecordId::Value => return vec!["{id}".to_owned()],
            RecordId::Field(path) => path,
            RecordId::Key | RecordId::Header(_) | RecordId::Marker(_) => "id".to_owned(),
        };
        let mut value = serde_json::json!("{id}");
        for name in path.rsplit('.') {
            value = serde_json::json!({ name: value });
        }
        vec![value.to_string()]
    }

    /// Does what precedes the start of the instances.
    pub fn prepare(&self, programs: &mut Programs) {
        programs.instances.expires_on_exit = match (self.expire_on_exit, self.spare_timeouts) {
            (false, _) => Expiring::Nothing,
            (true, true) => Expiring::Dispensable,
            (true, false) => Expiring::All,
        };
        if let Some(system) = &self.system {
            let listening = system.services.iter().filter(|service| service.listens);
            programs.instances.listening = listening.map(|service| service.name).collect();
            programs.system.may_start_silently =
                !programs.instances.listening.is_empty() || self.fed().is_empty();
            programs.system.order(SystemOrder::Prepare);
        }
    }

    /// Returns whether the faults and the feed can begin: every instance has connected, and every fed partition is
    /// being fetched. Once one instance has connected, the rest is awaited only for a limited time.
    /// `unshared` returns the partitions that no share group reads.
    pub fn has_connected(
        &self,
        programs: &Programs,
        unshared: &dyn Fn() -> Vec<TopicPartition>,
        now: Time,
    ) -> bool {
        if programs.system.lacks_services() {
            return true;
        }
        let Some(first_request) = programs.instances.first_request else { return false };
        if self.system.is_some() && programs.system.stage < Stage::Listening {
            return false;
        }
        // A member that begins at `latest` would miss what is fed before its assignment, however short `catch_up` is.
        let least = if programs.client_timeouts.has_member { TIME_TO_JOIN } else { Micros::ZERO };
        self.missing(programs, &unshared()).is_none() || now >= first_request + self.patience().max(least)
    }

    /// Returns what the service has not done yet although it has connected.
    fn missing(&self, programs: &Programs, unshared: &[TopicPartition]) -> Option<String> {
        let instances = &programs.instances;
        let fed = self.fed();
        let unread =
            unshared.iter().find(|of| fed.contains(&of.topic) && instances.fetch_offset(**of).is_none());
        let unconnected = instances.unconnected().next().filter(|_| !self.is_test());
        let unconnected = unconnected.map(|instance| format!("{instance} has not connected"));
        unconnected.or(unread.map(|partition| format!("no instance has fetched {partition}")))
    }

    /// Begins the first round of the feed.
    fn begin_feed(&self, run: &mut Runner<'_>) {
        let feed = Feed::new(self, &run.world.programs, &|name| run.world.nodes.find(name), run.world.now());
        self.announce(feed.round(), run);
        *run.feed_mut() = Some(feed);
    }

    /// Begins a further round of the feed, if that has begun.
    pub(crate) fn begin_round(&self, round: Round, run: &mut Runner<'_>) {
        let now = run.world.now();
        if let Some(feed) = run.feed_mut() {
            feed.begin(round, now);
            self.announce(round, run);
        }
    }

    /// Tells the story, and the commands of a system's feeds, that a round begins.
    fn announce(&self, round: Round, run: &mut Runner<'_>) {
        let whom = match self.system {
            Some(_) => "the system".to_owned(),
            None => format!("{} with {} records a second", self.feed.0.join(", "), self.rate()),
        };
        let how_long = match round {
            Round::WarmUp => "until the service works".to_owned(),
            Round::Main => format!("for {}", Span(self.span())),
            Round::Last => "once more, after the faults".to_owned(),
        };
        run.heading(&format!("feed {whom} {how_long}"));
        if self.system.is_some() {
            run.world.programs.system.order(SystemOrder::Feed(round));
        }
    }
}

fn unshared_partitions(run: &Runner<'_>) -> Vec<TopicPartition> {
    let mut partitions = run.world.nodes.control_plane().partitions();
    partitions
        .retain(|partition| run.world.checks.shared_partitions().all(|(shared, _)| shared != *partition));
    partitions
}

impl Act<Box<Service>> for verb::Service {
    fn act(service: &Box<Service>, run: &mut Runner<'_>, _: &At<'_>) -> Result<(), Stop> {
        service.prepare(&mut run.world.programs);
        // The server ends a run whose system never starts, and a test may connect as late as it likes.
        let without_limit = Micros(u64::MAX / 4);
        let instances = service.instance_ids();
        if service.system.is_some() {
            run.then_check_until("the servers are ready".to_owned(), without_limit, |run| {
                run.world.programs.system.stage >= Stage::Prepared
            });
            run.then(move |run, _| {
                run.world.start_instances(instances);
                Ok(())
            });
        } else {
            run.world.start_instances(instances);
        }
        let own = Service::clone(service);
        run.then_check_until("the service has connected".to_owned(), without_limit, move |run| {
            own.has_connected(&run.world.programs, &|| unshared_partitions(run), run.world.now())
        });
        let has_warm_up = service.warm_up.is_some();
        let service = Service::clone(service);
        run.then(move |run, _| {
            if let Some(missing) = service.missing(&run.world.programs, &unshared_partitions(run)) {
                let text = format!("Trial waits no longer, although {missing}.");
                run.world.recorder.say(Voice::Says, &text);
            }
            if service.is_fed() {
                service.begin_feed(run);
            }
            Ok(())
        });
        if has_warm_up {
            run.then_check_until("the service works".to_owned(), without_limit, |run| {
                run.feed().is_some_and(|feed| feed.round() != Round::WarmUp)
            });
        }
        Ok(())
    }
}
