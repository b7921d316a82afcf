//! The standard incidents.

/// A standard incident.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum StandardIncident {
    Nothing,
    RollingRestart,
    BrokerCrash,
    FrozenBroker,
    RackLoss,
    ControllerLoss,
    SlowDisk,
    ConsumerDeployment,
    ConsumerCrash,
    RollingUpgrade,
}

impl StandardIncident {
    pub const STANDARD: [StandardIncident; 9] = [
        StandardIncident::Nothing,
        StandardIncident::RollingRestart,
        StandardIncident::BrokerCrash,
        StandardIncident::FrozenBroker,
        StandardIncident::RackLoss,
        StandardIncident::ControllerLoss,
        StandardIncident::SlowDisk,
        StandardIncident::ConsumerDeployment,
        StandardIncident::ConsumerCrash,
    ];

    /// Returns the name that `--replay` takes.
    pub fn name(self) -> &'static str {
        match self {
            StandardIncident::Nothing => "no-incident",
            StandardIncident::RollingRestart => "rolling-restart",
            StandardIncident::BrokerCrash => "broker-crash",
            StandardIncident::FrozenBroker => "frozen-broker",
            StandardIncident::RackLoss => "rack-loss",
            StandardIncident::ControllerLoss => "controller-loss",
            StandardIncident::SlowDisk => "slow-disk",
            StandardIncident::ConsumerDeployment => "consumer-deployment",
            StandardIncident::ConsumerCrash => "consumer-crash",
            StandardIncident::RollingUpgrade => "rolling-upgrade",
        }
    }

    pub fn title(self) -> String {
        self.name().replace('-', " ")
    }

    pub fn all() -> impl Iterator<Item = StandardIncident> + Clone {
        StandardIncident::STANDARD.into_iter().chain([StandardIncident::RollingUpgrade])
    }

    /// Returns whether the incident is run once for each role that a node can have.
    pub fn is_aimed(self) -> bool {
        matches!(
            self,
            StandardIncident::BrokerCrash
                | StandardIncident::FrozenBroker
                | StandardIncident::RackLoss
                | StandardIncident::SlowDisk
                | StandardIncident::ConsumerCrash
        )
    }
}
