//! The options of `trial serve` and `trial test` for SASL and TLS.

use super::out::Out;
use crate::formats::shell::quoted;
use crate::gateway::authentication::{Security, Users};
use crate::harness::plan::Setup;
use clap::Args;
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// The options for SASL and TLS.
#[derive(Args, Debug)]
pub struct SecurityOptions {
    /// Add a user. Clients must then log in with SASL: PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512. Can be repeated.
    #[arg(long, value_name = "NAME:PASSWORD", help_heading = "Security")]
    pub user: Vec<String>,
    /// Add the users in this file, which has NAME:PASSWORD on each line.
    #[arg(long, value_name = "FILE", help_heading = "Security")]
    pub users: Option<PathBuf>,
    /// Serve TLS with the certificates in this directory, or create them there. Clients must trust its ca.pem.
    #[arg(long, value_name = "DIRECTORY", help_heading = "Security")]
    pub tls: Option<PathBuf>,
}

impl SecurityOptions {
    /// Reads the users and the certificates, adds them to `setup`, and prints warnings. `host` is the host that the
    /// brokers advertise.
    pub(super) fn apply(
        &self,
        setup: &mut Setup,
        ready: &ValidScenario,
        host: &str,
        out: &Out,
    ) -> Result<Security, Problem> {
        let users = Users::read(&self.user, self.users.as_deref())?;
        setup.users = users.names();
        setup.has_tls = self.tls.is_some();
        let brokers = ready.security_of_brokers(&setup.era);
        let warnings = ready.warnings_for_listener(
            &brokers,
            (&setup.users, users.first().map(|(name, _)| name)),
            setup.has_tls,
        );
        let security = Security::new(users, self.tls.as_deref(), host, brokers)?;
        out.warnings(&warnings);
        out.warnings(&security.warnings);
        Ok(security)
    }

    /// Returns the options as the words of a command line, with a placeholder for each password.
    pub(super) fn as_arguments(&self) -> impl Iterator<Item = String> {
        let names = self.user.iter().filter_map(|user| Some(user.split_once(':')?.0));
        let files = [("--users", &self.users), ("--tls", &self.tls)].into_iter();
        let files = files.filter_map(|(option, path)| {
            Some(format!("{option} {}", quoted(&path.as_ref()?.to_string_lossy())))
        });
        names.map(|name| format!("--user {}", quoted(&format!("{name}:PASSWORD")))).chain(files)
    }
}

/// Returns the user's command as the words of a command line, without passwords.
pub(super) fn command_words(command: &[OsString], users: &Users) -> impl Iterator<Item = String> {
    command.iter().map(|word| {
        let text = word.to_string_lossy();
        // The command must stay usable if a password such as `orders` is also in the name of one of its files.
        if Path::new(word).exists() { quoted(&text) } else { quoted(&users.hidden_in(&text)) }
    })
}
