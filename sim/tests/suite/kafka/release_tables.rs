//! Checks that each decision of the core that depends on the Kafka release is a rule. `trial why` can name a rule as
//! the cause of a failure, and a scenario can override it. Neither is possible for a table of releases.

use crate::repository::tidy::{files, nothing, without_tests};

/// The files whose yes/no tables and ranges of releases are data, grouped by the kind of data.
const DATA: &[(&str, &[&str])] = &[
    (
        "which APIs, operations and enum values exist",
        &[
            "src/admin/admin_client/versions.rs",
            "src/admin/at_leader.rs",
            "src/common/acl.rs",
            "src/common/client_quota.rs",
            "src/common/sasl.rs",
            "src/log/compression.rs",
            "src/messages/alter_replica_log_dirs.rs",
            "src/metadata/features.rs",
            "src/wire/apis/api_versions.rs",
            "src/wire/apis/mod.rs",
        ],
    ),
    (
        "which settings exist or are dynamic, their defaults, and the values that are valid with those defaults",
        &[
            "src/config/class.rs",
            "src/config/consumer.rs",
            "src/config/definition.rs",
            "src/config/dynamic.rs",
            "src/config/internal.rs",
            "src/config/partitioner.rs",
            "src/config/producer.rs",
            "src/config/security.rs",
            "src/config/threads.rs",
            "src/config/values.rs",
        ],
    ),
    (
        "which files and fields a log directory has, to store what the release's API versions carry",
        &["src/log/log_manager.rs", "src/log/meta_properties.rs"],
    ),
    ("which fields of a record in an internal topic are filled", &["src/group/offsets.rs"]),
    (
        "the wording of an error, and the form of a response field that has no value",
        &[
            "src/admin/config_alteration.rs",
            "src/admin/elect.rs",
            "src/admin/placement.rs",
            "src/admin/tool.rs",
            "src/admin/topic_name.rs",
            "src/broker/authorization/logins.rs",
            "src/config/topic_validation.rs",
            "src/messages/sasl_handshake.rs",
            "src/wire/apis/configs.rs",
            "src/wire/apis/fetch.rs",
            "src/wire/apis/find_coordinator.rs",
            "src/wire/apis/produce.rs",
        ],
    ),
];

/// Returns whether the source code has a yes/no table of releases, or checks a range of releases.
fn has_table(code: &str) -> bool {
    let signs = ["(Release, bool)", "(Release, ())", "(Release, Release)", "ReleaseRange", ".is_in("];
    signs.iter().any(|sign| code.contains(sign))
}

#[test]
fn only_rules_decide_by_the_release() {
    let mut found = Vec::new();
    for (name, text) in files("src", "rs") {
        if name.starts_with("src/rules/") || name == "src/era.rs" || name.contains("tests") {
            continue;
        }
        let data = DATA.iter().find(|(_, names)| names.contains(&name.as_str()));
        match (has_table(without_tests(&text)), data) {
            (true, None) => found.push(format!("{name}: make its table a rule, or list the file in DATA")),
            (false, Some((kind, _))) => found.push(format!("{name}: remove it from DATA ({kind})")),
            _ => {}
        }
    }
    nothing(found, "tables of releases outside src/rules");
}
