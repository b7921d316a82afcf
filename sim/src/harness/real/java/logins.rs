//! The settings with which clients log in, and with which brokers check them.
//!
//! A broker has a second listener for the clients with a user. All others use the first one without a login, and are
//! super users, as in the simulation.

use crate::harness::real::settings::TRUSTED_USER;
use std::collections::BTreeMap;

pub(super) const LISTENER: &str = "USERS";

/// The file in the run's directory that `Accounts.java` reads at each login.
pub(super) const INVALID_USERS: &str = "invalid-users.json";

const LOGIN_MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule";

/// Returns the settings of a broker that has the [`LISTENER`].
pub(super) fn of_broker() -> [(&'static str, String); 4] {
    [
        (
            "listener.security.protocol.map",
            format!("PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,{LISTENER}:SASL_PLAINTEXT"),
        ),
        ("sasl.enabled.mechanisms", "PLAIN".to_owned()),
        ("listener.name.users.plain.sasl.server.callback.handler.class", "Accounts".to_owned()),
        (
            "listener.name.users.plain.sasl.jaas.config",
            format!(r#"{LOGIN_MODULE} required invalid_users="../{INVALID_USERS}";"#),
        ),
    ]
}

/// Returns the settings of a client. The name was checked before the run, so it cannot end its quotes.
pub(super) fn of_client(user: &str) -> [(String, String); 3] {
    // PLAIN needs some password, and the broker does not look at it.
    let login = format!(r#"{LOGIN_MODULE} required username="{user}" password="unused";"#);
    [("security.protocol", "SASL_PLAINTEXT"), ("sasl.mechanism", "PLAIN"), ("sasl.jaas.config", &login)]
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
}

/// Makes the other servers, the operator and the clients without a user super users, if a server has an authorizer.
pub(super) fn trust_others(settings: &mut BTreeMap<String, String>) {
    if settings.contains_key("authorizer.class.name") {
        let given = settings.get("super.users").map_or(String::new(), |users| format!(";{users}"));
        settings.insert("super.users".to_owned(), format!("User:{TRUSTED_USER}{given}"));
    }
}
