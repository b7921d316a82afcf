//! A broker that restarts quickly can receive requests that the controller sent to its previous incarnation.
//!
//! From 2.2 (KIP-380) each control request carries the broker epoch, which is the zxid of the broker's registration. A
//! request can also carry a *newer* epoch than the broker knows, because the controller may learn of the registration
//! first. Up to 2.5.0 the broker treats that as a bug and responds with an unexpected error (KAFKA-9839).

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::BrokerEpoch;

rule! {
    /// Whether a broker checks the broker epoch in requests from the controller.
    BrokerEpochCheck("broker-epoch", Storing) {
        /// Requests carry no broker epoch, so the broker obeys a request that was sent to its previous incarnation.
        None("none", "before KIP-380", [(Release::FIRST, Release::new(2, 2, 0))]),
        /// The broker responds with STALE_BROKER_EPOCH to an older broker epoch, and with UNKNOWN_SERVER_ERROR to a
        /// newer one.
        Exact("exact", "KIP-380", [(Release::new(2, 2, 0), Release::new(2, 5, 1))]),
        /// The broker responds with STALE_BROKER_EPOCH to an older broker epoch, and accepts a newer one.
        Fenced("fenced", "KAFKA-9839", [(Release::new(2, 5, 1), Release::NEXT)]),
    }
}

/// Checks the broker epoch of a control request (`None` if it has none) against the broker's `own` epoch.
///
/// # Errors
/// STALE_BROKER_EPOCH for an older epoch. From 2.2.0 to 2.5.0, UNKNOWN_SERVER_ERROR for a newer epoch.
pub fn validate(
    rule: BrokerEpochCheck,
    own: BrokerEpoch,
    request: Option<BrokerEpoch>,
) -> Result<(), ErrorCode> {
    let Some(request) = request else { return Ok(()) };
    match rule {
        BrokerEpochCheck::None => Ok(()),
        BrokerEpochCheck::Exact | BrokerEpochCheck::Fenced if request < own => {
            Err(ErrorCode::STALE_BROKER_EPOCH)
        }
        BrokerEpochCheck::Exact if request > own => Err(ErrorCode::UNKNOWN_SERVER_ERROR),
        BrokerEpochCheck::Exact | BrokerEpochCheck::Fenced => Ok(()),
    }
}

/// Checks the broker epoch of a ControlledShutdown request (`asked`, `None` if it has none) against the epoch of the
/// broker's registration. In every release the controller accepts a newer epoch than it knows.
///
/// # Errors
/// STALE_BROKER_EPOCH if the request has an older epoch than `registered`.
pub fn validate_shutdown(
    rule: BrokerEpochCheck,
    registered: BrokerEpoch,
    asked: Option<BrokerEpoch>,
) -> Result<(), ErrorCode> {
    match rule {
        BrokerEpochCheck::None => Ok(()),
        BrokerEpochCheck::Exact | BrokerEpochCheck::Fenced => {
            match asked.is_some_and(|asked| asked < registered) {
                true => Err(ErrorCode::STALE_BROKER_EPOCH),
                false => Ok(()),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn controlled_shutdown_with_a_stale_epoch_is_rejected() {
        use BrokerEpochCheck::{Exact, Fenced, None};
        let accepts =
            |rule, asked: i64| validate_shutdown(rule, BrokerEpoch(7), Some(BrokerEpoch(asked))).is_ok();
        assert!(accepts(None, 6) && !accepts(Exact, 6) && !accepts(Fenced, 6));
        assert!([None, Exact, Fenced].into_iter().all(|rule| accepts(rule, 7) && accepts(rule, 8)));
        assert!(
            [None, Exact, Fenced]
                .iter()
                .all(|rule| validate_shutdown(*rule, BrokerEpoch(7), Option::None).is_ok())
        );
    }

    #[test]
    fn a_broker_in_epoch_7_validates_older_equal_and_newer_epochs() {
        use BrokerEpochCheck::{Exact, Fenced, None};
        let mut table = String::new();
        for request in [6, 7, 8] {
            table += &format!("for {request}:");
            for rule in [None, Exact, Fenced] {
                let outcome = match validate(rule, BrokerEpoch(7), Some(BrokerEpoch(request))) {
                    Ok(()) => "accepted".to_owned(),
                    Err(error) => error.to_string(),
                };
                table += &format!(" {rule} {outcome}");
            }
            table += "\n";
        }
        let expected = "\
for 6: none accepted exact STALE_BROKER_EPOCH fenced STALE_BROKER_EPOCH
for 7: none accepted exact accepted fenced accepted
for 8: none accepted exact UNKNOWN_SERVER_ERROR fenced accepted
";
        assert_eq!(table, expected);
    }
}
