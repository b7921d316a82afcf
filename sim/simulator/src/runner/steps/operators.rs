//! Executes the steps that manage topics, partitions, replicas and znodes with Kafka's admin tools.

use super::Act;
use super::admin::{all_of, setting_changes};
use crate::language::check::broker_settings::of_broker;
use crate::language::check::eras::of_node;
use crate::language::grammar::step::operators::{
    AddPartitions, CreateTopic, DeleteRecords, DeleteTopic, SetTopic,
};
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Many, Partition, Setting, Table};
use crate::runner::topic_creation::create_topic;
use crate::runner::{At, Runner, Stop};
use kafka::collections::Collect;
use kafka::command::NodeCommand;
use kafka::config::{self, BrokerConfig, ConfigKind};
use kafka::ids::{BrokerId, Offset, Topic, TopicPartition};
use std::collections::BTreeMap;

impl Act<CreateTopic> for verb::CreateTopic {
    fn act(create: &CreateTopic, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let spec = run.ready.names.with_defaults(&create.spec);
        let command = create_topic(&create.topic, &spec);
        let refused = create.refused.as_ref().and_then(|refused| refused.text(run.era));
        run.order(&format!("create topic {topic}", topic = create.topic), command, refused, at)?;
        if refused.is_none() {
            run.then_await_leaders(Topic::new(&create.topic), spec.partition_count(), at);
        }
        Ok(())
    }
}

impl Act<AddPartitions> for verb::AddPartitions {
    fn act(add: &AddPartitions, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let ids = |list: &Vec<i32>| list.iter().map(|id| BrokerId(*id)).collect();
        let assignment = add.assignment.as_ref().map(|lists| lists.iter().map(ids).collect());
        let (topic, partitions) = (Topic::new(&add.topic), add.partitions);
        let command = NodeCommand::AddPartitions { topic, partitions, assignment };
        let text = format!("grow topic {topic} to {partitions} partitions", topic = add.topic);
        run.order(&text, command, add.refused.as_deref(), at)?;
        if add.refused.is_none() {
            run.then_await_leaders(topic, partitions, at);
        }
        Ok(())
    }
}

/// Returns whether the topic already has the values that a `set` step requests. Both overrides and defaults count.
fn has_settings(run: &Runner<'_>, set: &SetTopic) -> bool {
    let own = run.world.nodes.control_plane().topic_settings(Topic::new(&set.topic));
    let mut changed = own.clone();
    for (name, value) in &set.settings.0 {
        match value {
            Some(Setting(value)) => changed.insert(name.clone(), value.clone()),
            None => changed.remove(name),
        };
    }
    if own == changed || set.settings.0.iter().any(|(_, value)| value.is_none()) {
        return own == changed;
    }
    let (scenario, broker) = (run.ready.scenario(), &run.ready.names.brokers[0]);
    let era = of_node(scenario, run.era, &broker.name);
    let defaults = BrokerConfig::new(&era, BrokerId(broker.id), &of_broker(scenario, &era, &broker.name));
    let with = |own: BTreeMap<String, String>| {
        let own: Vec<(String, String)> = own.into_iter().collect();
        defaults.as_ref().ok().and_then(|defaults| defaults.topic_defaults.with(&era, &own).ok())
    };
    // A topic setting that the simulator does not model has no effective value to compare. A step with such a setting
    // always counts as a change.
    let mut names = set.settings.0.iter().map(|(name, _)| name);
    names.all(|name| config::has_an_effect(ConfigKind::Topic, name)) && with(own) == with(changed)
}

impl Act<SetTopic> for verb::Set {
    fn no_effect(set: &SetTopic, run: &Runner<'_>) -> Option<String> {
        has_settings(run, set).then(|| format!("topic {topic} already has these settings", topic = set.topic))
    }

    fn act(set: &SetTopic, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (settings, changes) = setting_changes(&set.settings);
        let text = format!("set {changes} on topic {topic}", topic = set.topic);
        run.order(&text, NodeCommand::AlterTopicConfig { topic: Topic::new(&set.topic), settings }, None, at)
    }
}

impl Act<DeleteTopic> for verb::DeleteTopic {
    fn act(delete: &DeleteTopic, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let refused = delete.refused.as_ref().and_then(|refused| refused.text(run.era));
        let command = NodeCommand::DeleteTopic(Topic::new(&delete.topic));
        run.order(&format!("delete topic {topic}", topic = delete.topic), command, refused, at)
    }
}

impl Act<DeleteRecords> for verb::DeleteRecords {
    fn no_effect(delete: &DeleteRecords, run: &Runner<'_>) -> Option<String> {
        let (partition, observed) = (delete.of.0, run.observed());
        let leader = observed.leader(partition).and_then(|leader| run.world.nodes.broker_node(leader))?;
        let view = observed.replica(leader, partition).filter(|_| delete.refused.is_none())?;
        let before = if delete.before == -1 { view.high_watermark } else { Offset(delete.before) };
        let start = view.log.start_offset();
        (before <= start).then(|| format!("the log start offset of {partition} is already {start}"))
    }

    fn act(delete: &DeleteRecords, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (partition, before) = (delete.of.0, Offset(delete.before));
        let first_kept_offset = match delete.before {
            -1 => "the high watermark".to_owned(),
            before => format!("offset {before}"),
        };
        let text = format!("delete records of {partition} below {first_kept_offset}");
        let refused = delete.refused.as_ref().and_then(|refused| refused.text(run.era));
        run.order(&text, NodeCommand::DeleteRecords { partition, before }, refused, at)
    }
}

impl Act<Many<Partition>> for verb::ElectPreferred {
    fn no_effect(of: &Many<Partition>, run: &Runner<'_>) -> Option<String> {
        let rule = run.era.rules.preferred_election;
        let elects_again = rule.elects_the_leader_again() && !rule.leaves_out(true);
        // A reassignment in progress may change which replica is preferred. During a reassignment, the election is
        // therefore never reported as having no effect.
        let moves = run.world.nodes.control_plane().is_moving();
        let observed = run.observed();
        let leads =
            |Partition(of): &Partition| observed.leader(*of).as_ref() == observed.assigned(*of).first();
        let all_lead = !elects_again && !moves && of.0.iter().all(leads);
        all_lead.then(|| "the preferred replica is already the leader".to_owned())
    }

    fn act(of: &Many<Partition>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (of, partitions) = all_of(of);
        let text = format!("elect the preferred leader of {partitions}");
        run.order(&text, NodeCommand::ElectPreferredLeaders(of), None, at)
    }
}

/// Returns each partition of a reassignment with its target replicas.
pub(super) fn targets(table: &Table<Vec<i32>>) -> impl Iterator<Item = (TopicPartition, Vec<BrokerId>)> {
    table.0.iter().map(|(name, replicas)| {
        let partition = TopicPartition::parse(name).expect("partition names were validated");
        (partition, replicas.iter().map(|id| BrokerId(*id)).collect())
    })
}

impl Act<Table<Vec<i32>>> for verb::Reassign {
    fn no_effect(table: &Table<Vec<i32>>, run: &Runner<'_>) -> Option<String> {
        let is_there = |(of, target): (TopicPartition, Vec<BrokerId>)| {
            let assigned = run.world.nodes.control_plane().assigned(of);
            run.observed().assigned(of) == target && assigned.iter().all(|one| target.contains(one))
        };
        targets(table)
            .all(is_there)
            .then(|| "the partitions already have the replicas that this reassignment requests".to_owned())
    }

    fn act(table: &Table<Vec<i32>>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let words =
            table.0.iter().map(|(partition, replicas)| format!("{partition} to brokers {replicas:?}"));
        let text = format!("reassign {}", words.collect::<Vec<_>>().join(", "));
        run.order(&text, NodeCommand::ReassignPartitions(targets(table).collect_btree_map()), None, at)
    }
}

impl Act<String> for verb::DeleteZnode {
    fn act(znode: &String, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        run.order(&format!("delete znode {znode}"), NodeCommand::DeleteZnode(znode.clone()), None, at)
    }
}
