//! Checks the step `service`, which starts the user's command and feeds it.

use super::Verb;
use crate::base::nodes::{ABORTING_FEEDER, FEEDER};
use crate::history::accounts::external::RecordId;
use crate::language::check::eras;
use crate::language::check::names::Names;
use crate::language::check::worlds::Cluster;
use crate::language::grammar::cluster::ClientSpec;
use crate::language::grammar::file::Scenario;
use crate::language::grammar::step::expectation::{Dataset, Expectation, topic_named};
use crate::language::grammar::step::service::{Service, topic_of_service};
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Setting, Table};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::era::Era;
use kafka::messages::ApiKey;

/// The number of partitions of a service's topic that nothing declares.
const DEFAULT_PARTITIONS: u16 = 3;

impl Scenario {
    /// Adds the topics and the producers that the `service` step needs, unless the cluster has them.
    pub(crate) fn declare_service(&mut self, asked: Option<&Era>) {
        let Some(service) = self.service().cloned() else { return };
        let brokers = Names::declared_in(self).map_or(1, |names| names.brokers.len());
        let expectations: Vec<Expectation> = service.expectations().collect();
        let named = expectations.iter().flat_map(Expectation::datasets).filter_map(Dataset::topic);
        let further =
            service.system.iter().flat_map(|system| &system.topics).filter_map(|name| topic_named(name).ok());
        for topic in service.fed().into_iter().chain(named).chain(further) {
            self.cluster.topics.add(topic.to_string(), topic_of_service(DEFAULT_PARTITIONS, brokers)).ok();
        }
        let has_idempotence = |era: &Era| ApiKey::InitProducerId.newest_version(era.release).is_some();
        let in_order = match eras::of(self).unwrap_or_default().iter().chain(asked).all(has_idempotence) {
            true => [("enable.idempotence", "true"), ("retries", "2147483647")],
            false => [("max.in.flight.requests.per.connection", "1"), ("retries", "2147483647")],
        };
        let transactional = [("transactional.id", ABORTING_FEEDER), ("retries", "2147483647")];
        let producers = [(FEEDER, in_order, true), (ABORTING_FEEDER, transactional, service.aborts())];
        for (name, settings, _) in
            producers.into_iter().filter(|(.., is_needed)| *is_needed && !service.fed().is_empty())
        {
            let settings = settings.into_iter().chain([("acks", "all")]);
            let settings =
                Table(settings.map(|(key, value)| (key.to_owned(), Setting(value.to_owned()))).collect());
            self.cluster.clients.add(name.to_owned(), ClientSpec { settings, ..ClientSpec::default() }).ok();
        }
    }
}

impl Service {
    fn aborts(&self) -> bool {
        self.aborted.is_some_and(|percent| percent > 0)
    }
}

impl Verb<Box<Service>> for verb::Service {
    const WAITS: bool = true;

    fn names(service: &Box<Service>, names: &mut Names, path: &Path) -> Result<(), Found> {
        if std::mem::replace(&mut names.has_service, true) {
            let problem = Problem::new("a run has only one `service` step, which is in its scenario file");
            return Err((path.clone(), problem));
        }
        names.has_instances = !service.is_test();
        names.system.clone_from(&service.system);
        Ok(())
    }

    fn check(service: &Box<Service>, names: &Names, path: &Path) -> Result<(), Found> {
        if !names.has_real_clients {
            let problem = Problem::new("this scenario tests a program of your own");
            let what = if service.system.is_some() { "--system SYSTEM" } else { "-- COMMAND" };
            let help = format!(
                "run it with `trial test FILE {what}`, or `trial confirm FILE {what}`. `trial view` and `trial why` \
                 take the `.session` file that `trial test` has saved beside it"
            );
            return Err((path.clone(), problem.help(help)));
        }
        service.check().map_err(|(key, what)| (path.key(key), Problem::new(what)))
    }

    fn exists(service: &Box<Service>, cluster: &Cluster<'_>) -> Result<(), Problem> {
        let release = cluster.era.release;
        let lacks = |what: &str| {
            Err(Problem::new(format!("Kafka {release} has no {what}")).help("use 0.11.0 or later"))
        };
        let feeds = service.system.iter().flat_map(|system| &system.feeds);
        let has_headers =
            feeds.filter_map(|feed| feed.records.as_ref()).any(|records| !records.headers.is_empty());
        // Transactions and record headers came with the same record format.
        match (ApiKey::InitProducerId.newest_version(release), service.record_id()) {
            (None, _) if service.aborts() => lacks("transactions, so no record can be aborted"),
            (None, RecordId::Header(_)) => lacks("record headers"),
            (None, _) if has_headers => lacks("record headers"),
            _ => Ok(()),
        }
    }
}
