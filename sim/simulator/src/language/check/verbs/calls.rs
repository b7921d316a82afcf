//! Checks the step `call`, in which a Rust test saves a call that its own code has made on a client.
//!
//! A call is not checked against the cluster: as in Kafka, one that names a missing topic fails in the client.

use super::Verb;
use super::share::{check_share_settings, needs_share_groups};
use crate::base::record_name;
use crate::language::check::client_kinds::check_client_name;
use crate::language::check::names::{Client, ClientKind, Names};
use crate::language::check::size::Size;
use crate::language::check::worlds::Cluster;
use crate::language::grammar::cluster::ClientSpec;
use crate::language::grammar::file::Batches;
use crate::language::grammar::step::admin_calls::AdminOperation;
use crate::language::grammar::step::calls::{
    ADMIN, Call, Method, NewClient, OwnKind, SentRecord, Subscription,
};
use crate::language::grammar::step::{Step, verb};
use crate::language::grammar::words::Partition;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::common::topic_pattern::TopicPattern;
use kafka::config::USER_SETTING;

/// Who has a method.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Receiver {
    AnyClient,
    Only(ClientKind),
    AdminClient,
    Operator,
}

impl Method {
    fn receiver(&self) -> Receiver {
        use Method::*;
        match self {
            Create(_) | Exit | Close => Receiver::AnyClient,
            Send(_)
            | Flush
            | InitTransactions
            | BeginTransaction
            | SendOffsetsToTransaction(_)
            | CommitTransaction
            | AbortTransaction => Receiver::Only(ClientKind::Producer),
            Admin(_) | AlterPartition(_) | ControlledShutdown(..) => Receiver::Operator,
            AdminClient(_) => Receiver::AdminClient,
            _ => Receiver::Only(ClientKind::Consumer),
        }
    }
}

impl OwnKind {
    pub fn of_client(self) -> ClientKind {
        match self {
            OwnKind::Producer => ClientKind::Producer,
            OwnKind::Consumer | OwnKind::ShareConsumer => ClientKind::Consumer,
            OwnKind::Admin => unreachable!("an admin client is not among the clients of a scenario"),
        }
    }

    /// Returns whether a client of this kind polls for records.
    pub fn is_consumer(self) -> bool {
        matches!(self, OwnKind::Consumer | OwnKind::ShareConsumer)
    }
}

impl SentRecord {
    /// Returns the record's value, if a verdict or a condition can name the record by it.
    pub(crate) fn name(&self) -> Option<&str> {
        let name = record_name::own(&self.value.as_ref()?.0)?;
        (!name.contains('@') && Batches::parse(name).is_none()).then_some(name)
    }
}

impl NewClient {
    /// Returns the entry that the client would have in `cluster.clients`.
    pub fn named(&self, name: &str) -> Client {
        let spec = ClientSpec { settings: self.settings.clone(), ..ClientSpec::default() };
        Client { name: name.to_owned(), kind: self.kind.of_client(), spec }
    }

    /// Returns the user as which the client logs in.
    pub(crate) fn user(&self) -> Option<&str> {
        self.settings.get(USER_SETTING).map(|user| user.0.trim()).filter(|user| !user.is_empty())
    }

    /// Checks the settings that a share consumer needs or refuses.
    pub fn check_for_kind(&self, name: &str) -> Result<(), Problem> {
        if self.kind != OwnKind::ShareConsumer {
            return Ok(());
        }
        if self.settings.get("group.id").is_none_or(|group| group.0.trim().is_empty()) {
            return Err(Problem::new(format!("{name} is a share consumer, which needs a `group.id`")));
        }
        check_share_settings(name, &self.settings)
    }

    fn declare_admin(&self, name: &str, names: &mut Names) -> Result<(), Problem> {
        if self.settings.0.iter().any(|(setting, _)| setting != USER_SETTING) {
            let problem = Problem::new(format!("an admin client has no settings but `{USER_SETTING}`"));
            return Err(problem.help("give each call its `timeout`"));
        } else if names.client(name).is_some() {
            return Err(Problem::new(format!("another client is already called `{name}`")));
        }
        check_client_name(name)?;
        names.later_users.extend(self.user().map(str::to_owned));
        if names.admin_clients.insert(name.to_owned()) {
            names.added_nodes.push(name.to_owned());
        }
        Ok(())
    }

    fn declare(&self, name: &str, names: &mut Names) -> Result<(), Problem> {
        if self.kind == OwnKind::Admin {
            return self.declare_admin(name, names);
        } else if names.admin_clients.contains(name) {
            return Err(Problem::new(format!("an admin client is already called `{name}`")));
        }
        let client = self.named(name);
        let is_share = self.kind == OwnKind::ShareConsumer;
        if let Some(known) = names.client(name) {
            let is_same = names.own_clients.contains(name)
                && *known == client
                && names.share_consumers.contains(name) == is_share;
            let problem = || Problem::new(format!("another client is already called `{name}`"));
            return if is_same { Ok(()) } else { Err(problem()) };
        }
        check_client_name(name)?;
        self.check_for_kind(name)?;
        names.clients.push(client);
        names.own_clients.insert(name.to_owned());
        names.added_nodes.push(name.to_owned());
        names.share_consumers.extend(is_share.then(|| name.to_owned()));
        Ok(())
    }
}

fn check_admin_step(step: &Step, names: &Names, path: &Path) -> Result<(), Found> {
    match step {
        Step::CreateTopic(_)
        | Step::AddPartitions(_)
        | Step::DeleteTopic(_)
        | Step::Set(_)
        | Step::SetGroup(_)
        | Step::DeleteRecords(_)
        | Step::ElectPreferred(_)
        | Step::ElectUnclean(_)
        | Step::CancelReassignment(_)
        | Step::ListReassignments(_)
        | Step::DescribeProducers(_) => Ok(()),
        Step::SetBroker(_) => step.check(names, path),
        Step::Reassign(targets) => {
            for name in targets.names() {
                Partition::parse(name).map_err(|why| (path.clone(), Problem::new(why)))?;
            }
            Ok(())
        }
        other => {
            let problem = Problem::new(format!("the admin client has no call for `{}`", other.verb()));
            Err((path.clone(), problem.help("write it as a step of its own")))
        }
    }
}

impl Verb<Call> for verb::Call {
    fn names(call: &Call, names: &mut Names, path: &Path) -> Result<(), Found> {
        let mut grow = |topic: &str, partitions: i32| {
            let count = names.topics.entry(topic.to_owned()).or_default();
            *count = partitions.max(*count);
        };
        match &call.method {
            Method::AdminClient(admin) => match &admin.operation {
                AdminOperation::CreateTopics(topics) => {
                    topics.0.iter().for_each(|(topic, spec)| grow(topic, spec.partition_count()));
                }
                AdminOperation::CreatePartitions(topic, total, _) => grow(topic, *total),
                _ => {}
            },
            Method::Admin(step) => match &**step {
                Step::CreateTopic(create) => grow(&create.topic, create.spec.partition_count()),
                Step::AddPartitions(add) => grow(&add.topic, add.partitions),
                _ => {}
            },
            Method::Create(client) => client.declare(&call.by, names).map_err(|why| (path.key("by"), why))?,
            Method::Send(record) => match record.name() {
                Some(name) => _ = names.values.insert(name.to_owned()),
                None => {
                    names.sends_nameless = true;
                    names.has_own_values = true;
                }
            },
            _ => {}
        }
        Ok(())
    }

    fn check(call: &Call, names: &Names, path: &Path) -> Result<(), Found> {
        let fail = |key: &str, problem: Problem| Err((path.key(key), problem));
        let by = &call.by;
        if names.has_real_clients {
            return Err((
                path.clone(),
                Problem::new("`call` cannot be used with real clients").help("use `trial run`"),
            ));
        }
        let kind = names.client(by).filter(|_| names.own_clients.contains(by)).map(|client| client.kind);
        let is_admin = names.admin_clients.contains(by);
        match (call.method.receiver(), kind) {
            (Receiver::Operator, _) if by == ADMIN => {}
            (Receiver::Operator, _) => {
                return fail("by", Problem::new(format!("only `{ADMIN}` has this method")));
            }
            (Receiver::AnyClient | Receiver::AdminClient, _) if is_admin && call.method != Method::Close => {}
            (receiver, kind) if is_admin || receiver == Receiver::AdminClient && kind.is_some() => {
                return fail("method", Problem::new(format!("{by} does not have this method")));
            }
            (_, None) => {
                let problem = Problem::new(format!("no `call` with the method `create` introduces `{by}`"));
                return fail(
                    "by",
                    problem
                        .near_or_list(by, names.own_clients.union(&names.admin_clients).map(String::as_str)),
                );
            }
            (Receiver::Only(wanted), Some(kind)) if wanted != kind => {
                return fail("method", Problem::new(format!("{by} does not have this method")));
            }
            _ => {}
        }
        match &call.method {
            Method::Subscribe(Subscription { topics, pattern, .. })
                if topics.is_empty() == pattern.is_none() =>
            {
                fail("method", Problem::new("expected exactly one of `topics` and `pattern`"))
            }
            Method::Subscribe(Subscription { topics, .. })
                if topics.iter().any(|it| it.trim().is_empty()) =>
            {
                fail("method", Problem::new("a subscription cannot have a topic without a name"))
            }
            Method::Subscribe(Subscription { pattern: Some(pattern), .. }) => {
                TopicPattern::new(pattern).map(drop).or_else(|why| fail("method", Problem::new(why)))
            }
            Method::Send(record)
                if record.timestamp.is_some_and(|timestamp| timestamp > i64::MAX as u64 / 2) =>
            {
                fail("method", Problem::new("the timestamp is too large; expected milliseconds since 1970"))
            }
            Method::AdminClient(admin)
                if let AdminOperation::AlterConsumerGroupOffsets(_, offsets) = &admin.operation
                    && let Some((of, offset)) = offsets.iter().find(|(_, offset)| *offset < 0) =>
            {
                fail(
                    "method",
                    Problem::new(format!("the offset {offset} of {of} is negative; expected 0 or more")),
                )
            }
            Method::Admin(step) => check_admin_step(step, names, &path.key("method").key("admin")),
            _ => Ok(()),
        }
    }

    fn exists(call: &Call, cluster: &Cluster<'_>) -> Result<(), Problem> {
        match &call.method {
            Method::Admin(step) => step.exists(cluster),
            Method::Create(NewClient { kind: OwnKind::ShareConsumer, .. }) => {
                needs_share_groups(cluster.era.release)
            }
            _ => Ok(()),
        }
    }

    fn size(call: &Call, size: &mut Size, names: &Names, path: &Path) -> Result<(), Found> {
        match &call.method {
            Method::AdminClient(admin) => match &admin.operation {
                AdminOperation::CreateTopics(topics) => {
                    topics.0.iter().try_for_each(|(_, spec)| size.topic(&names.with_defaults(spec), path))
                }
                AdminOperation::CreatePartitions(_, total, _) => {
                    size.partitions((*total).max(0) as u64, 1, path)
                }
                _ => Ok(()),
            },
            Method::Admin(step) => step.size(size, names, path),
            _ => Ok(()),
        }
    }

    fn needs_time(_: &Call) -> bool {
        false
    }
}
