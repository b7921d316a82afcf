//! A broker can reject JoinGroup because it is not the coordinator, or because the session timeout is out of range.
//! From 4.0 on, it checks the timeout before the request reaches the coordinator (`GroupCoordinatorService.joinGroup`).

use crate::era::Release;

rule! {
    /// In which order a broker checks a JoinGroup request.
    JoinChecks("join-checks", Coordinators) {
        /// The broker first checks that it is the coordinator. Every error response has the request's member id.
        CoordinatorFirst("coordinator-first", "before KIP-848", [(Release::FIRST, Release::new(4, 0, 0))]),
        /// The broker first checks the session timeout. If it is not the coordinator, the response has no member id.
        TimeoutFirst("timeout-first", "KIP-848", [(Release::new(4, 0, 0), Release::NEXT)]),
    }
}

impl JoinChecks {
    /// Returns the error of a JoinGroup request, given the results of the two checks, and whether the response has the
    /// member id of the request.
    pub(crate) fn error<E>(self, of_coordinator: Option<E>, of_timeout: Option<E>) -> Option<(E, bool)> {
        let of_timeout = of_timeout.map(|error| (error, true));
        match self {
            JoinChecks::CoordinatorFirst => of_coordinator.map(|error| (error, true)).or(of_timeout),
            JoinChecks::TimeoutFirst => of_timeout.or(of_coordinator.map(|error| (error, false))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        let [old, new] = [Release::new(3, 9, 2), Release::new(4, 0, 0)].map(JoinChecks::of);
        let (moved, timeout) = (Some("moved"), Some("timeout"));
        assert_eq!(
            [old, new].map(|rule| rule.error(moved, timeout)),
            [Some(("moved", true)), Some(("timeout", true))]
        );
        assert_eq!(
            [old, new].map(|rule| rule.error(moved, None)),
            [Some(("moved", true)), Some(("moved", false))]
        );
        assert_eq!([old, new].map(|rule| rule.error::<()>(None, None)), [None, None]);
    }
}
