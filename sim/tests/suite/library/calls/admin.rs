//! The calls of an admin client, with their results as `tools/calls/AdminCalls.java` writes them.

use super::words::{OK, key, offsets, pairs, sorted, value};
use std::fmt::{Debug, Display};
use trial::clients::{
    AclBinding, AclBindingFilter, AclOperation, AclPermissionType, Admin, AlterConfigOp, ConfigResource,
    ConsumerGroupDescription, ElectionType, Error, IsolationLevel, NewTopic, OffsetSpec, PatternFilter,
    PatternType, ResourceType,
};

pub async fn call(admin: &Admin, method: &str, arguments: &[&str]) -> Result<String, Error> {
    match (method, arguments) {
        ("create-topics", [names, rest @ ..]) => {
            admin.create_topics(names.split(',').map(|name| new_topic(name, rest))).await?;
        }
        ("delete-topics", _) => admin.delete_topics(arguments).await?,
        ("create-partitions", [topic, total, placed @ ..]) => {
            let replicas = placed.first().map(|word| assignment(word)).unwrap_or_default();
            admin.create_partitions(topic, total.parse().expect("a number"), &slices(&replicas)).await?;
        }
        ("delete-records", [of, before]) => {
            admin.delete_records(of, before.parse().expect("an offset")).await?
        }
        ("alter-configs", [of, changes @ ..]) => {
            admin.incremental_alter_configs(resource(of), changes.iter().map(|word| operation(word))).await?;
        }
        ("delete-groups", _) => admin.delete_consumer_groups(arguments).await?,
        ("remove-members", [group, rest @ ..]) => {
            admin.remove_members_from_consumer_group(group, rest).await?
        }
        ("remove-all-members", [group]) => admin.remove_all_members_from_consumer_group(group).await?,
        ("alter-group-offsets", [group, rest @ ..]) => {
            admin.alter_consumer_group_offsets(group, offsets(rest)).await?
        }
        ("delete-group-offsets", [group, rest @ ..]) => {
            admin.delete_consumer_group_offsets(group, rest).await?
        }
        ("reassign", _) => {
            let target = |pair: &str| (value(pair) != "cancel").then(|| numbers(value(pair)));
            admin
                .alter_partition_reassignments(arguments.iter().map(|pair| (key(pair), target(pair))))
                .await?;
        }
        ("elect", [kind, rest @ ..]) => {
            admin.elect_leaders(named(kind, &[ElectionType::Preferred, ElectionType::Unclean]), rest).await?;
        }
        ("create-acls", _) => admin.create_acls(arguments.iter().map(|word| acl(word))).await?,
        ("abort-transaction", [of, options @ ..]) => {
            let mut producers = admin.describe_producers(of).await?.into_iter();
            let mut open =
                producers.find(|it| it.transaction_start_offset.is_some()).expect("an open transaction");
            open.epoch += options.first().map_or(0, |word| word.parse::<i16>().expect("a number"));
            admin.abort_transaction(of, &open).await?;
        }
        ("fence-producers", _) => admin.fence_producers(arguments).await?,
        _ => return query(admin, method, arguments).await,
    }
    Ok(OK.to_owned())
}

async fn query(admin: &Admin, method: &str, arguments: &[&str]) -> Result<String, Error> {
    Ok(match (method, arguments) {
        ("list-topics", []) => sorted(admin.list_topics().await?),
        ("describe-topics", _) => {
            let mut states = Vec::new();
            for (name, topic) in admin.describe_topics(arguments).await? {
                for mut state in topic.partitions {
                    state.isr.sort_unstable();
                    let leader = state.leader.map_or("none".to_owned(), |leader| leader.to_string());
                    let (replicas, isr) = (joined(&state.replicas), joined(&state.isr));
                    states.push(format!("{name}-{}=leader:{leader};replicas:{replicas};isr:{isr}", state.partition));
                }
            }
            sorted(states)
        }
        ("count-replicas", _) => pairs(admin.describe_topics(arguments).await?.into_iter().map(|(name, topic)| {
            (name, format!("{}x{}", topic.partitions.len(), topic.partitions[0].replicas.len()))
        })),
        ("describe-cluster", []) => joined(admin.describe_cluster().await?.nodes.iter().map(|node| node.id)),
        ("describe-configs", [of, wanted @ ..]) => {
            let entries = admin.describe_configs(resource(of)).await?.into_iter();
            pairs(entries.filter(|(name, _)| wanted.contains(&name.as_str())).map(|(name, entry)| {
                let read_only = if entry.is_read_only { ";readonly" } else { "" };
                (name, format!("{};{}{read_only}", entry.value.as_deref().unwrap_or("null"), word(entry.source)))
            }))
        }
        ("list-offsets", _) => list_offsets(admin, arguments, IsolationLevel::ReadUncommitted).await?,
        ("list-stable-offsets", _) => list_offsets(admin, arguments, IsolationLevel::ReadCommitted).await?,
        ("list-groups", []) => pairs(admin.list_groups().await?.into_iter().map(|it| {
            (it.group_id, format!("{};{}", word(it.group_type.expect("a type")), it.state.expect("a state")))
        })),
        ("describe-groups", _) => {
            pairs(admin.describe_consumer_groups(arguments).await?.iter().map(|(name, it)| (name, group(it))))
        }
        ("group-offsets", [group]) => pairs(admin.list_consumer_group_offsets(group).await?),
        ("list-reassignments", []) => pairs(admin.list_partition_reassignments().await?.into_iter().map(|it| {
            let [replicas, adding, removing] = [it.replicas, it.adding, it.removing].map(joined);
            (it.partition, format!("replicas:{replicas};adding:{adding};removing:{removing}"))
        })),
        ("describe-acls", [selected]) => acls(&admin.describe_acls(filter(selected)).await?),
        ("delete-acls", _) => acls(&admin.delete_acls(arguments.iter().map(|word| filter(word))).await?),
        ("list-transactions", []) => {
            pairs(admin.list_transactions().await?.into_iter().map(|it| (it.transactional_id, it.state)))
        }
        ("describe-transactions", _) => pairs(admin.describe_transactions(arguments).await?.iter().map(|(id, it)| {
            let (timeout, partitions) = (it.transaction_timeout.as_millis(), joined(&it.partitions));
            let (state, coordinator, epoch) = (it.state, it.coordinator, it.producer_epoch);
            (id, format!("{state};coordinator:{coordinator};epoch:{epoch};timeout:{timeout};partitions:{partitions}"))
        })),
        ("describe-producers", [of]) => sorted(admin.describe_producers(of).await?.iter().map(|it| {
            let start = it.transaction_start_offset.unwrap_or(-1);
            format!("epoch:{};sequence:{};transaction:{start}", it.epoch, it.last_sequence)
        })),
        _ => panic!("an admin client has no call {method} with {arguments:?}"),
    })
}

async fn list_offsets(admin: &Admin, wanted: &[&str], isolation: IsolationLevel) -> Result<String, Error> {
    let spec = |word: &str| match word {
        "earliest" => OffsetSpec::Earliest,
        "latest" => OffsetSpec::Latest,
        "max-timestamp" => OffsetSpec::MaxTimestamp,
        millis => OffsetSpec::ForTimestamp(millis.parse().expect("a timestamp")),
    };
    let listed =
        admin.list_offsets(wanted.iter().map(|pair| (key(pair), spec(value(pair)))), isolation).await?;
    Ok(pairs(listed.iter().map(|(of, found)| {
        let timestamp = found.timestamp.map(|millis| format!(";timestamp:{millis}")).unwrap_or_default();
        (of, format!("{}{timestamp}", found.offset))
    })))
}

fn group(group: &ConsumerGroupDescription) -> String {
    let mut members = Vec::from_iter(group.members.iter().map(|member| {
        format!(
            "{}({})",
            member.group_instance_id.as_deref().unwrap_or("dynamic"),
            joined(&member.assignment)
        )
    }));
    members.sort();
    format!(
        "{};{};assignor:{};coordinator:{};members:{}{}",
        word(group.group_type),
        group.state,
        group.partition_assignor,
        group.coordinator,
        joined(members),
        if group.is_simple { ";simple" } else { "" },
    )
}

/// Reads `2x3` or `0,1/1,2`, and then the settings.
fn new_topic(name: &str, words: &[&str]) -> NewTopic {
    let topic = match words[0].split_once('x') {
        Some((partitions, factor)) => {
            NewTopic::new(name, partitions.parse().expect("a number"), factor.parse().expect("a number"))
        }
        None => NewTopic::with_assignment(name, &slices(&assignment(words[0]))),
    };
    words[1..].iter().fold(topic, |topic, pair| topic.set(key(pair), value(pair)))
}

fn assignment(word: &str) -> Vec<Vec<i32>> {
    word.split('/').map(numbers).collect()
}

fn slices(replicas: &[Vec<i32>]) -> Vec<&[i32]> {
    replicas.iter().map(Vec::as_slice).collect()
}

fn numbers(word: &str) -> Vec<i32> {
    word.split(',').map(|number| number.parse().expect("a broker id")).collect()
}

fn resource(word: &str) -> ConfigResource {
    match word.split_once(':') {
        Some(("topic", name)) => ConfigResource::Topic(name.to_owned()),
        Some(("group", name)) => ConfigResource::Group(name.to_owned()),
        Some(("broker", "")) => ConfigResource::DefaultBroker,
        Some(("broker", id)) => ConfigResource::Broker(id.parse().expect("a broker id")),
        _ => panic!("{word} is no resource"),
    }
}

fn operation(word: &str) -> (&str, AlterConfigOp) {
    match word.split_once(':') {
        Some(("set", pair)) => (key(pair), AlterConfigOp::Set(value(pair).to_owned())),
        Some(("append", pair)) => (key(pair), AlterConfigOp::Append(value(pair).to_owned())),
        Some(("subtract", pair)) => (key(pair), AlterConfigOp::Subtract(value(pair).to_owned())),
        Some(("delete", name)) => (name, AlterConfigOp::Delete),
        _ => panic!("{word} is no change of a setting"),
    }
}

/// Reads `allow,User:alice,read,topic,literal,a`, in which any part may be `any`.
fn filter(word: &str) -> AclBindingFilter {
    let parts = Vec::from_iter(word.split(',').map(|part| (part != "any").then_some(part)));
    let [permission, principal, operation, kind, pattern, name] = parts[..] else {
        panic!("{word} is no ACL")
    };
    AclBindingFilter {
        resource_type: kind
            .map(|it| named(it, &[ResourceType::Topic, ResourceType::Group, ResourceType::Cluster])),
        name: name.map(str::to_owned),
        pattern: pattern.map(|it| match it {
            "match" => PatternFilter::Match,
            _ => PatternFilter::Only(named(it, &[PatternType::Literal, PatternType::Prefixed])),
        }),
        principal: principal.map(str::to_owned),
        host: None,
        operation: operation
            .map(|it| named(it, &[AclOperation::All, AclOperation::Read, AclOperation::Write])),
        permission_type: permission.map(|it| named(it, &[AclPermissionType::Allow, AclPermissionType::Deny])),
    }
}

fn acl(word: &str) -> AclBinding {
    let AclBindingFilter {
        resource_type: Some(resource_type),
        name: Some(name),
        pattern: Some(PatternFilter::Only(pattern_type)),
        principal: Some(principal),
        operation: Some(operation),
        permission_type: Some(permission_type),
        host: None,
    } = filter(word)
    else {
        panic!("{word} leaves a part of the ACL open");
    };
    AclBinding {
        pattern_type,
        permission_type,
        ..AclBinding::allow(&principal, operation, resource_type, &name)
    }
}

fn acls(all: &[AclBinding]) -> String {
    sorted(all.iter().map(|acl| {
        let (operation, kind, pattern) =
            (word(acl.operation), word(acl.resource_type), word(acl.pattern_type));
        format!("{},{},{operation},{kind},{pattern},{}", word(acl.permission_type), acl.principal, acl.name)
    }))
}

/// Returns the name of a variant in small letters.
fn word(variant: impl Debug) -> String {
    format!("{variant:?}").to_lowercase()
}

fn named<T: Copy + Debug>(name: &str, variants: &[T]) -> T {
    *variants.iter().find(|variant| word(variant) == name).unwrap_or_else(|| panic!("no script needs {name}"))
}

fn joined(items: impl IntoIterator<Item: Display>) -> String {
    Vec::from_iter(items.into_iter().map(|item| item.to_string())).join(",")
}
