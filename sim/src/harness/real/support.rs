//! Refuses a scenario that has a step, a condition or a setting without a counterpart on real Kafka.

use super::java::releases::{
    can_alter_quotas, can_check_logins, has_admin_client, has_share_consumer, reports_leader_epochs,
};
use super::layout::{Layout, NodeKind, all_steps, only_prints, releases_of};
use super::settings::{DIRECTORIES, real_value};
use kafka::era::Era;
use kafka::ids::Topic;
use kafka::messages::ApiKey;
use kafka::rules::Rule;
use kafka::rules::controller::reassignment_tool::ReassignmentTool;
use simulator::base::nodes::is_external_name;
use simulator::language::check::broker_settings::of_broker;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::capacity;
use simulator::language::grammar::cluster::JournalWord;
use simulator::language::grammar::condition::Condition;
use simulator::language::grammar::step::{Fault, RecordTimestamp, SIZE, Step, SurvivesWord};
use simulator::language::grammar::words::{Role, Setting, Table};
use simulator::language::syntax::problem::{Found, Problem};
use simulator::language::syntax::source::Path;
use std::path::Component;

/// Each node is a JVM of its own.
const MOST_NODES: usize = 24;
const MOST_PARTITIONS: i64 = 1000;
const MOST_RECORDS: u64 = 200_000;
const MOST_BYTES: u64 = 256 << 20;

fn refusal(what: &str) -> Problem {
    Problem::new(format!("{what} has no counterpart on real Kafka"))
        .help("remove it to confirm the rest of the scenario; `trial run` supports it")
}

/// Refuses the first of `parts` that is present.
fn refuse_any(parts: &[(&str, bool)]) -> Result<(), Problem> {
    parts.iter().find(|(_, is_present)| *is_present).map_or(Ok(()), |(what, _)| Err(refusal(what)))
}

/// Returns the first part of a scenario that real Kafka cannot play.
pub(crate) fn check(ready: &ValidScenario, era: &Era) -> Result<(), Found> {
    refusals(ready, era).into_iter().next().map_or(Ok(()), Err)
}

/// Returns all such parts.
pub(crate) fn refusals(ready: &ValidScenario, era: &Era) -> Vec<Found> {
    let layout = &Layout::of(ready, era);
    let support = Support { ready, era, layout };
    let mut all = Vec::new();
    // This rule only chooses the operator's tool.
    if ready.scenario().rules.names().any(|name| name != ReassignmentTool::NAME) {
        all.push((Path::default().name("rules"), refusal("the key `rules`")));
    }
    all.extend(support.keys_of_cluster());
    all.extend(support.nodes().err());
    all.extend(support.logins().err());
    for (path, step) in all_steps(ready) {
        all.extend(support.step(step).err().map(|problem| (path, problem)));
    }
    all.extend(traffic(ready).err());
    all
}

fn traffic(ready: &ValidScenario) -> Result<(), Found> {
    let mut records = 0u64;
    let mut bytes = 0u64;
    for (path, step) in all_steps(ready) {
        let (count, size) = match step {
            Step::Produce(produce) => produce.nameless().unwrap_or((produce.named().count() as u64, 0)),
            Step::Workload(load) => {
                (load.sends().0.saturating_mul(load.records.unwrap_or(1).into()), load.size.unwrap_or(SIZE))
            }
            _ => continue,
        };
        records = records.saturating_add(count);
        bytes = bytes.saturating_add(count.saturating_mul(size.into()));
        if records > MOST_RECORDS || bytes > MOST_BYTES {
            let limit = format!("a real run can have {MOST_RECORDS} records with {} MiB", MOST_BYTES >> 20);
            return Err((path, Problem::new("the scenario sends too much for real Kafka").help(limit)));
        }
    }
    Ok(())
}

struct Support<'a> {
    ready: &'a ValidScenario,
    era: &'a Era,
    layout: &'a Layout,
}

impl Support<'_> {
    fn keys_of_cluster(&self) -> Vec<Found> {
        let cluster = &self.ready.scenario().cluster;
        let path = Path::default().key("cluster");
        let has_dynamic_quorum = cluster.features.get("kraft.version").is_some_and(|level| level.0 != "0");
        let has_acls = !cluster.acls.0.is_empty();
        let has_service = self.ready.scenario().service().is_some();
        let keys = [
            ("acls", "before 2.4, the key `acls`", has_acls && !has_admin_client(self.era.release)),
            ("acls", "with a service, the key `acls`", has_acls && has_service),
            ("features", "`kraft.version` 1", has_dynamic_quorum),
            ("disks", "the journal `strict`", cluster.disks.journal == JournalWord::Strict),
            ("disks", "the key `flush`", cluster.disks.flush.is_some()),
            ("advertise", "the key `advertise`", cluster.advertise != Default::default()),
        ];
        let present = keys.into_iter().filter(|(.., is_present)| *is_present);
        let mut all = Vec::from_iter(present.map(|(key, what, _)| (path.name(key), refusal(what))));
        let of_machines = cluster.machines.0.iter().try_for_each(machines);
        all.extend(of_machines.err().map(|problem| (path.name("machines"), problem)));
        all
    }

    fn logins(&self) -> Result<(), Found> {
        let has_logins = self.layout.has_logins;
        let has_old_release = || !releases_of(self.ready, self.era).into_iter().all(can_check_logins);
        let has_service = self.ready.scenario().service().is_some();
        refuse_any(&[
            ("before 2.0, a client with `sasl.username`", has_logins && has_old_release()),
            ("with a service, a client with `sasl.username`", has_logins && has_service),
        ])
        .map_err(|problem| (Path::default().name("cluster"), problem))
    }

    fn nodes(&self) -> Result<(), Found> {
        let cluster = &self.ready.scenario().cluster;
        let path = Path::default().key("cluster");
        let partitions: i64 = self.ready.names.topics.values().map(|count| i64::from(*count)).sum();
        if self.layout.processes().len() > MOST_NODES || partitions > MOST_PARTITIONS {
            let limit =
                format!("a real run can have {MOST_NODES} processes and {MOST_PARTITIONS} partitions");
            return Err((
                Path::default().name("cluster"),
                Problem::new("the cluster is too large for real Kafka").help(limit),
            ));
        }
        for node in self.layout.select(|kind| kind.id().is_some()) {
            let server = self.layout.name(node);
            for (name, value) in of_broker(self.ready.scenario(), self.era, server) {
                let is_common = cluster.settings.get(&name).is_some();
                let table = if is_common { path.key("settings") } else { path.key("brokers").key(server) };
                if !DIRECTORIES.contains(&name.as_str()) {
                    real_value(&name, &value).map_err(|problem| (table.name(&name), problem))?;
                }
            }
        }
        for (name, topic) in &cluster.topics.0 {
            settings(&topic.settings).map_err(|problem| (path.key("topics").name(name), problem))?;
        }
        for application in &cluster.application.0 {
            self.without_workers("application", &application.by.0)
                .map_err(|problem| (path.name("application"), problem))?;
        }
        for client in &self.ready.names.clients {
            let application = refuse_any(&[("the key `assignor`", client.spec.assignor.is_some())]);
            let checked = application.and_then(|()| settings(&client.spec.settings));
            checked.map_err(|problem| (path.key("clients").name(&client.name), problem))?;
        }
        Ok(())
    }

    fn without_workers<'a>(
        &self,
        key: &str,
        consumers: impl IntoIterator<Item = &'a String>,
    ) -> Result<(), Problem> {
        let mut clients = consumers.into_iter().filter_map(|name| self.ready.names.client(name));
        let has_workers = clients.any(|client| client.spec.threads > Some(0));
        refuse_any(&[(&format!("`{key}` for a consumer with `threads`"), has_workers)])
    }

    fn step(&self, step: &Step) -> Result<(), Problem> {
        use Step::*;
        let verb = step.verb();
        let needs_admin_client = || {
            refuse_any(&[(&format!("before 2.4, the step `{verb}`"), !has_admin_client(self.era.release))])
        };
        // With ZooKeeper, the step writes znodes, so no code of Kafka could refuse it.
        let may_be_refused = |is_refused: bool| {
            refuse_any(&[(
                &format!("with ZooKeeper, `refused` in `{verb}`"),
                is_refused && !self.layout.has_quorum,
            )])
        };
        match step {
            _ if only_prints(step) => Ok(()),
            RunFor(_) | ExpectClients(_) => Ok(()),
            Skip(skip) => refuse_any(&[("the key `expire` of `skip`", !skip.expire.0.is_empty())]),
            RunUntil(until) => self.condition(&until.condition),
            // Only a step that waits sees each change.
            Expect(all) if all.0.iter().any(|one| matches!(one, Condition::Quiet(_))) => {
                Err(refusal("`quiet` in `expect`"))
            }
            Expect(all) => all.0.iter().try_for_each(|condition| self.condition(condition)),
            When(when) => self.condition(&when.condition),

            Produce(_) | Workload(_) | StopWorkload(_) | Init(_) | Begin(_) | Commit(_) | Abort(_) => Ok(()),
            Consume(_) | Subscribe(_) | Process(_) | PauseReading(_) | ResumeReading(_) | Seek(_)
            | Close(_) | Unsubscribe(_) => Ok(()),
            Application(application) => {
                refuse_any(&[(
                    "the key `commits_leader_epoch`",
                    application.commits_leader_epoch == Some(true),
                )])?;
                self.without_workers(verb, &application.by.0)
            }
            Transform(transform) => {
                self.without_workers(verb, transform.by.0.iter().map(|(consumer, _)| consumer))
            }
            SendOffsets(sent) => self.without_workers(verb, &sent.of),
            StopPolling(by) | PollAgain(by) => {
                let is_shared = |name: &String| {
                    self.layout
                        .find(name)
                        .is_some_and(|node| self.layout.kind(node) == NodeKind::ShareConsumer)
                };
                refuse_any(&[(&format!("`{verb}` for a share consumer"), by.0.iter().any(is_shared))])
            }
            Records(records) => refuse_any(&[(
                "a negative `timestamp`",
                matches!(records.timestamp, Some(RecordTimestamp::Fixed(..0))),
            )]),
            ShareSubscribe(_) => refuse_any(&[(
                "before 4.2, the step `share_subscribe`",
                !has_share_consumer(self.era.release),
            )]),

            CreateTopic(create) => {
                may_be_refused(create.refused.is_some()).and(settings(&create.spec.settings))
            }
            AddPartitions(add) => may_be_refused(add.refused.is_some()),
            DeleteTopic(delete) => may_be_refused(delete.refused.is_some()),
            Set(set) => changes(&set.settings),
            SetGroup(set) => {
                let reset = set.settings.get("share.auto.offset.reset").and_then(Option::as_ref);
                refuse_any(&[(
                    "`by_duration`",
                    reset.is_some_and(|reset| reset.0.starts_with("by_duration")),
                )])?;
                changes(&set.settings)
            }
            SetBroker(set) => needs_admin_client().and(changes(&set.settings)),
            SetFeature(set) => refuse_any(&[("a change of `kraft.version`", set.feature == "kraft.version")]),
            SetQuota(set) => refuse_any(&[
                ("before 2.6, the step `set_quota`", !can_alter_quotas(self.era.release)),
                ("the quota of a user", set.user.is_some()),
            ])
            .and(changes(&set.settings)),
            ElectPreferred(_) | MoveLeaders(_) | Reassign(_) | DrainBroker(_) | DeleteZnode(_) => Ok(()),
            Throttle(_) | VerifyReassignment(_) => needs_admin_client(),
            ListTransactions(_) | AbortTransaction(_) => Ok(()),
            DeleteRecords(_) | ElectUnclean(_) | CancelReassignment(_) | ListReassignments(_) => {
                needs_admin_client()
            }

            // The relay of a service has no logins, so these steps would miss its clients.
            GrantAcl(_)
            | RevokeAcl(_)
            | InvalidatePassword(_)
            | RestorePassword(_)
            | ExpireUserSessions(_)
                if self.ready.scenario().service().is_some() =>
            {
                Err(refusal(&format!("with a service, the step `{verb}`")))
            }
            GrantAcl(_) | RevokeAcl(_) => needs_admin_client(),
            InvalidatePassword(_) | RestorePassword(_) | ExpireUserSessions(_) => Ok(()),
            Machines(given) => machines(given),

            Kill(_) | Shutdown(_) | Pause(_) | Resume(_) => Ok(()),
            Restart(restart) => refuse_any(&[
                ("the key `address`", restart.address.is_some()),
                ("the key `ready_after`", restart.ready_after.is_some()),
            ]),
            Advertise(_) | DnsOutage(_) => Err(refusal(&format!("the step `{verb}`"))),
            Cut(cut) if cut.listener.is_some() => Err(refusal("the key `listener`")),
            Fence(_) | ExpireSession(_) | LoseBroker(_) => Ok(()),
            RollingRestart(roll) => refuse_any(&[
                ("the key `address`", roll.address.is_some()),
                ("the key `ready_after`", roll.ready_after.is_some()),
            ])
            .and(changes(&roll.settings)),
            RestartWith(restart) => changes(&restart.settings),
            StepClock(_) | SkewClock(_) | SyncClock(_) => Ok(()),
            Age(_) => {
                refuse_any(&[("with a service, the step `age`", self.ready.scenario().service().is_some())])
            }
            SlowLink(slow) => refuse_any(&[("the key `loss`", slow.loss.is_some())]),
            Cut(_) | Heal(_) | Reset(_) | Release(_) => Ok(()),
            Hold(messages) | Drop(messages) => api(messages.api.as_deref()),
            Delay(delay) => api(delay.api.as_deref()),
            PowerOff(off) => {
                let is_random = matches!(off.survives, SurvivesWord::SomePrefix | SurvivesWord::AnySubset);
                refuse_any(&[("a random value of `survives`", is_random)])
            }
            Disk(disk) => match &disk.fault {
                Fault::WrittenBack | Fault::Wipe => Ok(()),
                // `trial test` draws this fault, and the other faults of its file may be enough. The step is not
                // reached.
                Fault::Slow(_) if self.ready.scenario().service().is_some() => Ok(()),
                Fault::Rot(rot) => file(&rot.file),
                Fault::Lose(path) => file(path),
                _ => Err(refusal("the step `disk` with errors or delays")),
            },
            _ if self.ready.scenario().service().is_some() => self.step_of_service(step),
            _ => Err(refusal(&format!("the step `{verb}`"))),
        }
    }

    fn step_of_service(&self, step: &Step) -> Result<(), Problem> {
        let from_real_client = |from: &Option<Role>| {
            let is_built_in = matches!(from, Some(Role::Node(name)) if !is_external_name(name));
            refuse_any(&[(&format!("`{}` for a built-in client", step.verb()), is_built_in)])
        };
        match step {
            Step::Service(service) => {
                // A record that compaction removes before the service has read it would count as the service's loss.
                let cluster = &self.ready.scenario().cluster;
                let is_compacted = |topic: Topic| {
                    let own =
                        cluster.topics.get(topic.name()).and_then(|spec| spec.settings.get("cleanup.policy"));
                    own.or(cluster.settings.get("log.cleanup.policy"))
                        .is_some_and(|it| it.0.contains("compact"))
                };
                let mut inputs = service.expectations().filter_map(|expectation| expectation.input.topic());
                refuse_any(&[("a service with a compacted input", inputs.any(is_compacted))])
            }
            Step::Respond(respond) => {
                let is_shared = matches!(
                    ApiKey::called(&respond.api),
                    Some(ApiKey::ShareFetch | ApiKey::ShareAcknowledge)
                );
                refuse_any(&[(
                    "an error for one share-partition",
                    is_shared && respond.partition.is_some(),
                )])?;
                from_real_client(&respond.from)
            }
            Step::Evict(victim) | Step::FenceProducer(victim) | Step::TimeOutTransaction(victim) => {
                from_real_client(&victim.from)
            }
            Step::RejectRecord(_) | Step::CloseIdle(_) | Step::PauseFeed(_) => Ok(()),
            _ => refuse_any(&[(&format!("the step `{}`", step.verb()), !step.is_of_service())]),
        }
    }

    fn condition(&self, condition: &Condition) -> Result<(), Problem> {
        use Condition::*;
        let every = |all: &[Condition]| all.iter().try_for_each(|one| self.condition(one));
        match condition {
            All(all) | Any(all) => every(all),
            Not(one) => self.condition(one),
            InEra(_) => every(&condition.in_era(self.era)),
            Replica(is) => refuse_any(&[
                ("the key `remembers`", is.remembers.is_some()),
                (
                    "before 2.1, the `leader_epoch` of a replica",
                    is.leader_epoch.is_some() && !reports_leader_epochs(self.era.release),
                ),
            ]),
            Share(is) => {
                let counts_compacted =
                    is.records.as_ref().is_some_and(|fates| fates.get("compacted").is_some());
                refuse_any(&[("the fate `compacted`", counts_compacted)])
            }
            Metric(is) | MetricPercent(is) => {
                let is_client = matches!(&is.at, Role::Node(name) if self.ready.names.client(name).is_some());
                refuse_any(&[("a condition on the metric of a server", !is_client)])
            }
            OfflineDir(_) => Err(refusal("the condition `offline_dir`")),
            ReplicaDir(_) => Err(refusal("the condition `replica_dir`")),
            Acked(_) | Failed(_) | Read(_) | CallResult(_) | Waited(_) | Owns(_) | Results(_) | Alive(_) => {
                Ok(())
            }
            Leader(_) | Isr(_) | Elr(_) | State(_) | Controller(_) | Quorum(_) | Fenced(_) | SessionOf(_) => {
                Ok(())
            }
            Transaction(_) | LastStableOffset(_) | OpenTransactions(_) | Segments(_) | Latest(_) => Ok(()),
            Group(_) | Committed(_) | Lag(_) | CaughtUp(_) | Quiet(_) => Ok(()),
        }
    }
}

fn settings(table: &Table<Setting>) -> Result<(), Problem> {
    table.0.iter().try_for_each(|(name, value)| real_value(name, &value.0).map(drop))
}

fn changes(table: &Table<Option<Setting>>) -> Result<(), Problem> {
    for (name, value) in &table.0 {
        if let Some(Setting(value)) = value {
            real_value(name, value)?;
        }
    }
    Ok(())
}

/// Accepts only the time for a segment. No other work of a real broker takes virtual time.
fn machines(given: &capacity::Machines) -> Result<(), Problem> {
    let written = serde_json::to_value(given).expect("a step can be written");
    let keys = |object: &serde_json::Value| {
        Vec::from_iter(object.as_object().into_iter().flat_map(|all| all.keys().cloned()))
    };
    let costs = keys(&written["costs"]).into_iter().map(|key| format!("costs.{key}"));
    let mut all = keys(&written).into_iter().chain(costs);
    let what = match all.find(|key| !["of", "costs", "costs.segment"].contains(&key.as_str())) {
        Some(key) => format!("the key `{key}` of `machines`"),
        None if given.costs.segment.is_none() => "`machines` without `costs.segment`".to_owned(),
        None => return Ok(()),
    };
    Err(refusal(&what))
}

/// Refuses the messages of ZooKeeper, which have no API key.
fn api(name: Option<&str>) -> Result<(), Problem> {
    match name.and_then(ApiKey::called) {
        Some(api) if api.key() < 0 => Err(refusal(&format!("the API `{}`", api.name()))),
        _ => Ok(()),
    }
}

fn file(path: &str) -> Result<(), Problem> {
    if std::path::Path::new(path).components().all(|part| matches!(part, Component::Normal(_))) {
        return Ok(());
    }
    Err(Problem::new(format!("the path `{path}` cannot be used on real Kafka"))
        .help("expected a path inside a log directory, such as orders-0/00000000000000000000.log"))
}
