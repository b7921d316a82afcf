//! The profiles of `--chaos`.

use simulator::language::syntax::problem::list;
use simulator::trials::profile::Profile as ClusterProfile;

/// A profile of `--chaos`.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Profile {
    /// Faults of the cluster and the network.
    Cluster(ClusterProfile),
    /// Faults that reach the application's own code.
    Application,
    /// A mix of the faults of `Application` and of `everything`.
    Services,
    None,
}

impl Profile {
    pub fn name(self) -> &'static str {
        match self {
            Profile::Cluster(profile) => profile.name(),
            Profile::Application => "application",
            Profile::Services => "services",
            Profile::None => "none",
        }
    }

    /// Returns whether the profile has the faults that are aimed at the clients' own requests and processes.
    pub fn reaches_application(self) -> bool {
        matches!(self, Profile::Application | Profile::Services)
    }

    /// Returns the profile with this name.
    ///
    /// # Errors
    /// If there is no such profile, or it is one that only `trial explore` has.
    pub fn read(name: &str) -> Result<Profile, String> {
        let own = [Profile::Application, Profile::Services, Profile::None];
        let offered = ClusterProfile::ALL.into_iter().filter(|profile| !profile.needs_own_workload());
        let names = list(&Vec::from_iter(offered.map(ClusterProfile::name).chain(own.map(Profile::name))));
        match ClusterProfile::read(name) {
            Ok(profile) if !profile.needs_own_workload() => Ok(Profile::Cluster(profile)),
            Ok(_) => Err(format!(
                "the profile `{name}` chooses the topics and the workload, so only `trial explore` has it; expected \
                 one of {names}"
            )),
            Err(_) => own
                .into_iter()
                .find(|it| it.name().eq_ignore_ascii_case(name))
                .ok_or(format!("expected one of {names}")),
        }
    }
}
