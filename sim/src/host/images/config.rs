//! What an image says about itself, as the OCI image specification and Docker define it.

use serde::Deserialize;
use serde::de::IgnoredAny;
use std::collections::BTreeMap;

/// The configuration of an image. Its digest identifies the image.
#[derive(Deserialize)]
pub(super) struct Description {
    #[serde(flatten)]
    pub platform: Platform,
    pub config: Option<Config>,
    pub rootfs: Contents,
}

#[derive(Deserialize)]
pub(super) struct Platform {
    pub os: String,
    pub architecture: String,
}

#[derive(Deserialize)]
pub(super) struct Contents {
    /// The digest of each layer without its compression.
    pub diff_ids: Option<Vec<String>>,
}

/// How the image's program starts. Docker writes `null` for what an image lacks.
#[derive(Clone, Default, Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct Config {
    pub entrypoint: Option<Vec<String>>,
    pub cmd: Option<Vec<String>>,
    env: Option<Vec<String>>,
    pub working_dir: Option<String>,
    pub user: Option<String>,
    exposed_ports: Option<BTreeMap<String, IgnoredAny>>,
    healthcheck: Option<HealthCheck>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct HealthCheck {
    test: Option<Vec<String>>,
}

impl Platform {
    /// Returns the name that images have for this machine's processor.
    pub fn own_architecture() -> &'static str {
        match std::env::consts::ARCH {
            "x86_64" => "amd64",
            "aarch64" => "arm64",
            other => other,
        }
    }

    pub fn is_own(&self) -> bool {
        self.os == "linux" && self.architecture == Platform::own_architecture()
    }
}

impl Config {
    pub fn variables(&self) -> impl Iterator<Item = (&str, &str)> {
        self.env.iter().flatten().filter_map(|variable| variable.split_once('='))
    }

    /// Returns the TCP ports of EXPOSE.
    pub fn ports(&self) -> Vec<u16> {
        let names = self.exposed_ports.iter().flat_map(BTreeMap::keys);
        names.filter_map(|name| name.trim_end_matches("/tcp").parse().ok()).collect()
    }

    /// Returns the words of HEALTHCHECK, of which the first is `CMD`, `CMD-SHELL` or `NONE`.
    pub fn health_check(&self) -> Option<&[String]> {
        self.healthcheck.as_ref()?.test.as_deref()
    }
}
