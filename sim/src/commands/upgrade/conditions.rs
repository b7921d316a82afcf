//! What a cluster needs, beyond new broker binaries, before a change in Kafka takes effect.

use kafka::era::Release;
use kafka::fixes::{Fix, Here};

/// One condition of a change.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Condition {
    /// The lowest `inter.broker.protocol.version` of a cluster with ZooKeeper. Every KRaft cluster meets it.
    Protocol(&'static str),
    /// The lowest level of a KRaft feature, such as `metadata.version`.
    Feature(&'static str, &'static str),
    /// The oldest release of the Java clients.
    Clients(&'static str),
    /// Any other condition, in words.
    Other(&'static str),
}

use Condition::{Clients, Feature, Other, Protocol};

const METADATA: &str = "metadata.version";
const LEADER_EPOCHS: Condition = Other("message format 0.11 or later");
const DYNAMIC_QUORUM: Condition = Feature("kraft.version", "1");
const ELIGIBLE_REPLICAS: Condition = Feature("eligible.leader.replicas.version", "1");
const TRANSACTIONS_V2: &[Condition] = &[Feature("transaction.version", "2"), Clients("4.0.0")];
const VERIFICATION: Condition = Other("transaction.partition.verification.enable=true, which is the default");

/// The conditions of the changes in brokers and controllers that have any. The protocol versions are those of Kafka's
/// `MetadataVersion`.
const CONDITIONS: &[(&str, &[Condition])] = &[
    ("KAFKA-1211", &[Protocol("0.11.0-IV2"), LEADER_EPOCHS]),
    ("KAFKA-3959", &[Other("a __consumer_offsets topic that is created after the upgrade")]),
    ("KAFKA-4682", &[Protocol("2.1-IV0")]),
    ("KAFKA-4763", &[Protocol("1.0-IV0"), Other("several directories in log.dirs")]),
    ("KAFKA-6361", &[Protocol("2.0-IV0"), LEADER_EPOCHS]),
    ("KAFKA-7235", &[Protocol("2.2-IV0")]),
    ("KAFKA-7395", &[Protocol("2.1-IV2")]),
    ("KAFKA-7824", &[Clients("2.2.0")]),
    ("KAFKA-8206", &[Other("metadata.recovery.strategy=rebootstrap, which is the default only from 4.0")]),
    ("KAFKA-8345", &[Protocol("2.4-IV0")]),
    ("KAFKA-8443", &[Clients("2.4.0"), Other("replica.selector.class and client.rack")]),
    ("KAFKA-8710", &[Clients("2.5.0")]),
    ("KAFKA-8836", &[Protocol("2.7-IV2")]),
    ("KAFKA-9346", &[Clients("2.5.0")]),
    ("KAFKA-9365", &[Clients("2.5.0"), Other("the consumer's group metadata in sendOffsetsToTransaction")]),
    ("KAFKA-9539", &[Protocol("2.6-IV0")]),
    ("KAFKA-9911", &[Clients("2.7.0")]),
    ("KAFKA-10554", &[Protocol("2.7-IV1")]),
    ("KAFKA-12670", &[Other("unclean.leader.election.enable=true")]),
    ("KAFKA-13435", &[Clients("3.2.0")]),
    ("KAFKA-13587", &[Protocol("3.2-IV0")]),
    ("KAFKA-14140", &[Protocol("2.7-IV2")]),
    ("KAFKA-14538", &[Feature(METADATA, "3.6-IV1")]),
    ("KAFKA-14561", &[VERIFICATION]),
    ("KAFKA-14562", TRANSACTIONS_V2),
    ("KAFKA-14617", &[Feature(METADATA, "3.5-IV1")]),
    ("KAFKA-15021", &[Feature(METADATA, "3.6-IV0")]),
    ("KAFKA-15449", &[VERIFICATION]),
    ("KAFKA-16234", &[Feature(METADATA, "3.7-IV2")]),
    ("KAFKA-16527", &[DYNAMIC_QUORUM]),
    ("KAFKA-16540", &[ELIGIBLE_REPLICAS]),
    ("KAFKA-18062", &[ELIGIBLE_REPLICAS]),
    ("KAFKA-18202", TRANSACTIONS_V2),
    ("KAFKA-19078", &[DYNAMIC_QUORUM, Other("controller.quorum.auto.join.enable=true")]),
    ("KAFKA-19383", &[ELIGIBLE_REPLICAS]),
    ("KAFKA-19446", TRANSACTIONS_V2),
    ("KAFKA-19522", &[ELIGIBLE_REPLICAS]),
    ("KAFKA-19774", &[Feature(METADATA, "4.3-IV0")]),
];

fn conditions(fix: &Fix) -> &'static [Condition] {
    match CONDITIONS.iter().find(|(number, _)| *number == fix.number) {
        Some((_, conditions)) => conditions,
        None if fix.here == Here::Settings => &[Other("the setting at its default")],
        None => &[],
    }
}

/// Returns a sentence with the conditions of a change, if it has any. `uses_kraft` says that the cluster is known to
/// use KRaft. `clients` is the release of its oldest client, if that is known.
pub(crate) fn conditions_in_words(fix: &Fix, uses_kraft: bool, clients: Option<Release>) -> Option<String> {
    let in_words = |condition: &Condition| match *condition {
        Protocol(_) if uses_kraft => None,
        Protocol(version) => Some(format!("inter.broker.protocol.version {version} or later")),
        Feature(METADATA, level) => Some(format!("{METADATA} {level} or later")),
        Feature(name, level) => Some(format!("{name} {level}")),
        Clients(oldest) => {
            let oldest = Release::numbered(oldest).expect("the table has release numbers");
            let own = clients.filter(|own| own.is_older_than(oldest));
            let own = own.map_or(String::new(), |own| format!(" (yours run {own})"));
            Some(format!("clients of {} or later{own}", oldest.line()))
        }
        Other(words) => Some(words.to_owned()),
    };
    let all: Vec<String> = conditions(fix).iter().filter_map(in_words).collect();
    (!all.is_empty()).then(|| format!("Only with {}.", all.join(", and ")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka::fixes::Side;

    fn fix(number: &str) -> &'static Fix {
        Fix::all().iter().find(|fix| fix.number == number).unwrap_or_else(|| panic!("{number} is not listed"))
    }

    #[test]
    fn every_change_that_names_a_feature_has_a_condition() {
        for (number, _) in CONDITIONS {
            assert!(conditions_in_words(fix(number), false, None).is_some());
        }
        let names_feature = |fix: &&Fix| {
            let features = ["kraft.version 1", "transaction.version", "metadata version", "ELR"];
            fix.side == Side::Broker && features.iter().any(|name| fix.after.contains(name))
        };
        for fix in Fix::all().iter().filter(names_feature) {
            assert!(!conditions(fix).is_empty(), "{}: {}", fix.number, fix.after);
        }
    }

    #[test]
    fn a_condition_fits_the_cluster() {
        assert_eq!(
            conditions_in_words(fix("KAFKA-14562"), true, Release::numbered("3.7.2")).as_deref(),
            Some("Only with transaction.version 2, and clients of 4.0 or later (yours run 3.7.2).")
        );
        assert_eq!(conditions_in_words(fix("KAFKA-7235"), true, None), None);
    }
}
