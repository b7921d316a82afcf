//! Accounts for each key of a Compose service: a draft has it, or it changes nothing, or it gets a note.

use crate::commands::new::compose::Service;
use crate::formats::yaml::tree::Yaml;
use simulator::language::syntax::problem::{Problem, near};

const CARRIED_OVER: [&str; 25] = [
    "build",
    "command",
    "configs",
    "container_name",
    "depends_on",
    "deploy",
    "entrypoint",
    "env_file",
    "environment",
    "expose",
    "extends",
    "healthcheck",
    "hostname",
    "image",
    "links",
    "networks",
    "ports",
    "profiles",
    "scale",
    "secrets",
    "tmpfs",
    "user",
    "volumes",
    "working_dir",
    "restart",
];

/// The program cannot tell whether it has these.
const WITHOUT_EFFECT: [&str; 11] = [
    "annotations",
    "attach",
    "develop",
    "init",
    "label_file",
    "labels",
    "logging",
    "platform",
    "pull_policy",
    "pull_refresh_after",
    "storage_opt",
];

/// The other keys of the specification, besides those that begin with one of [`LIMITS`].
const NOT_CARRIED_OVER: [&str; 44] = [
    "blkio_config",
    "cap_add",
    "cap_drop",
    "cgroup",
    "cgroup_parent",
    "cpus",
    "cpuset",
    "credential_spec",
    "device_cgroup_rules",
    "devices",
    "dns",
    "dns_opt",
    "dns_search",
    "domainname",
    "external_links",
    "extra_hosts",
    "gpus",
    "group_add",
    "ipc",
    "isolation",
    "mac_address",
    "memswap_limit",
    "models",
    "network_mode",
    "pid",
    "pids_limit",
    "post_start",
    "pre_stop",
    "privileged",
    "provider",
    "read_only",
    "runtime",
    "security_opt",
    "shm_size",
    "stdin_open",
    "stop_grace_period",
    "stop_signal",
    "sysctls",
    "tty",
    "ulimits",
    "use_api_socket",
    "userns_mode",
    "uts",
    "volumes_from",
];
const LIMITS: [&str; 3] = ["cpu_", "mem_", "oom_"];

const AT_THE_TOP: [&str; 9] =
    ["configs", "include", "models", "name", "networks", "secrets", "services", "version", "volumes"];

/// For each key that has a map: the keys in it that a draft has, or that change nothing.
const OF_DEPLOY: [&str; 5] = ["labels", "mode", "replicas", "restart_policy", "update_config"];
const OF_HEALTH_CHECK: [&str; 7] =
    ["test", "disable", "interval", "timeout", "retries", "start_period", "start_interval"];
const OF_NETWORK: [&str; 2] = ["aliases", "priority"];

fn unknown(key: &str, value: &Yaml, known: &[&str]) -> Problem {
    let problem = value.place.problem(format!("Trial does not know the key `{key}` of Compose"));
    match near(key, known.iter().copied()) {
        Some(similar) => problem.help(format!("did you mean `{similar}`?")),
        None => problem.help("remove it; or install Docker Compose, which Trial then asks"),
    }
}

/// # Errors
/// If the top of a file has a key that the specification lacks.
pub(super) fn check_top(document: &Yaml) -> Result<(), Problem> {
    let other = document.entries().find(|(key, _)| !AT_THE_TOP.contains(key));
    other.map_or(Ok(()), |(key, value)| Err(unknown(key, value, &AT_THE_TOP)))
}

/// Returns the keys of a service that no draft has, although they may change it.
///
/// # Errors
/// If the specification lacks a key, unless Compose `has_accepted` it.
pub(super) fn left_out(service: Service<'_>, has_accepted: bool) -> Result<Vec<String>, Problem> {
    let mut keys = Vec::new();
    for (key, value) in
        service.yaml.entries().filter(|(key, value)| !key.starts_with("x-") && !value.is_null())
    {
        if CARRIED_OVER.contains(&key) || WITHOUT_EFFECT.contains(&key) {
            continue;
        }
        let is_known = NOT_CARRIED_OVER.contains(&key) || LIMITS.iter().any(|prefix| key.starts_with(prefix));
        if !is_known && !has_accepted {
            return Err(unknown(key, value, &[&CARRIED_OVER[..], &NOT_CARRIED_OVER].concat()));
        }
        keys.push(key.to_owned());
    }
    let mut add_others = |name: &str, map: &Yaml, known: &[&str]| {
        let others = map.entries().filter(|(key, value)| {
            !known.contains(key) && (value.entries().next().is_some() || value.text().is_some())
        });
        keys.extend(others.map(|(key, _)| format!("{name}.{key}")));
    };
    service.items("deploy").for_each(|deploy| add_others("deploy", deploy, &OF_DEPLOY));
    service.items("healthcheck").for_each(|check| add_others("healthcheck", check, &OF_HEALTH_CHECK));
    for (_, network) in service.items("networks").flat_map(Yaml::entries) {
        add_others("networks", network, &OF_NETWORK);
    }
    if service.items("volumes").any(|volume| volume.at(&["volume", "subpath"]).is_some()) {
        keys.push("volumes.subpath".to_owned());
    }
    Ok(keys)
}
