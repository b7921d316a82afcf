//! How the releases differ in their artifacts, and in what the driver can use.

use kafka::era::Release;

fn is_from(release: Release, first: Release) -> bool {
    !release.is_older_than(first)
}

/// Returns whether the admin client has all the requests that `AdminTool.java` sends.
pub(crate) fn has_admin_client(release: Release) -> bool {
    is_from(release, Release::new(2, 4, 0))
}

/// Returns whether a broker takes a class that checks the logins with PLAIN (KIP-86).
pub(crate) fn can_check_logins(release: Release) -> bool {
    is_from(release, Release::new(2, 0, 0))
}

pub(crate) fn can_alter_quotas(release: Release) -> bool {
    is_from(release, Release::new(2, 6, 0))
}

pub(crate) fn can_list_transactions(release: Release) -> bool {
    is_from(release, Release::new(3, 0, 0))
}

pub(crate) fn can_update_features(release: Release) -> bool {
    is_from(release, Release::new(3, 3, 0))
}

pub(crate) fn has_share_consumer(release: Release) -> bool {
    is_from(release, Release::new(4, 2, 0))
}

pub(crate) fn has_consumer_protocol(release: Release) -> bool {
    is_from(release, Release::new(4, 0, 0))
}

/// Returns whether Fetch requests and Metadata responses have leader epochs.
pub(crate) fn reports_leader_epochs(release: Release) -> bool {
    is_from(release, Release::new(2, 1, 0))
}

/// Later versions of Java than 17 lack methods that Kafka before 4.0 calls, and earlier ones cannot compile the driver.
pub(super) fn runs_on_java(release: Release, version: u32) -> bool {
    version == 17 || version > 17 && is_from(release, Release::new(4, 0, 0))
}

/// Returns the Maven artifacts that a run needs, each as its group, its name and its version.
pub(super) fn artifacts(release: Release) -> Vec<[String; 3]> {
    let version = release.to_string();
    let core = if is_from(release, Release::new(2, 4, 0)) { "kafka_2.13" } else { "kafka_2.12" };
    let mut all = vec![["org.apache.kafka", core, &version]];
    if release.has_zookeeper() {
        all.push(["org.slf4j", "slf4j-reload4j", "1.7.36"]);
    } else {
        all.push(["org.apache.logging.log4j", "log4j-slf4j-impl", "2.25.4"]);
        all.push(["org.apache.logging.log4j", "log4j-core", "2.25.4"]);
    }
    if release.is_older_than(Release::new(1, 0, 0)) {
        // These brokers use JAXB, which Java no longer has. The driver needs Jackson, on which later ones depend.
        all.push(["javax.xml.bind", "jaxb-api", "2.3.1"]);
        all.push(["com.fasterxml.jackson.core", "jackson-databind", "2.10.5"]);
    }
    all.into_iter().map(|artifact| artifact.map(str::to_owned)).collect()
}
