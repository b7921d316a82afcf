//! AlterUserScramCredentials and DescribeUserScramCredentials (`ScramControlManager`, `ScramImage`).
//!
//! Left out: with ZooKeeper, Kafka lets one request change both mechanisms of a user.

use super::{Capabilities, Stored};
use crate::collections::{Collect, SortedMap};
use crate::common::entity::{EntityChanges, credentials_of, user_of};
use crate::common::sasl::{Credential, Mechanism};
use crate::error::ErrorCode;
use crate::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, CredentialChange,
};
use crate::messages::api_error::ApiError;
use crate::messages::describe_user_scram_credentials::{DescribeUserScramCredentialsResponse, Iterations};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const ITERATIONS: std::ops::RangeInclusive<i32> = 4096..=16_384;

impl Stored {
    pub(super) fn alter_credentials(
        &self,
        request: &AlterUserScramCredentialsRequest,
        capabilities: Capabilities,
        changes: &mut EntityChanges,
    ) -> AlterUserScramCredentialsResponse {
        let mut by_user = SortedMap::new();
        for change in &request.changes {
            let result = match by_user.remove(&change.user) {
                Some(Err(error)) => Err(error),
                Some(Ok(_)) => Err(ApiError::new(
                    ErrorCode::DUPLICATE_RESOURCE,
                    "A user credential cannot be altered twice in the same request",
                )),
                None if !capabilities.has_scram => Err(ApiError::new(
                    ErrorCode::UNSUPPORTED_VERSION,
                    "The current metadata.version does not support SCRAM",
                )),
                None => self.new_setting(change, &request.initial_users),
            };
            by_user.insert(change.user.clone(), result);
        }
        let store = |(user, result): (Arc<str>, Result<_, _>)| {
            let result =
                result.map(|(name, text)| changes.insert(credentials_of(&user), [(name, Some(text))].into()));
            (user, result.err())
        };
        AlterUserScramCredentialsResponse { outcome: Ok(by_user.into_iter().map(store).collect_btree_map()) }
    }

    /// Returns the name and the value of the setting that stores a change.
    fn new_setting(
        &self,
        change: &CredentialChange,
        initial_users: &BTreeSet<Arc<str>>,
    ) -> Result<(String, String), ApiError> {
        let unacceptable = |message| Err(ApiError::new(ErrorCode::UNACCEPTABLE_CREDENTIAL, message));
        if change.user.is_empty() {
            return unacceptable("Username must not be empty");
        }
        let unknown = || ApiError::new(ErrorCode::UNSUPPORTED_SASL_MECHANISM, "Unknown SCRAM mechanism");
        let mechanism = Mechanism::of_scram(change.mechanism).ok_or_else(unknown)?;
        let text = match change.new {
            Some((iterations, secret)) if ITERATIONS.contains(&iterations) => {
                Credential::text(iterations, secret)
            }
            Some((iterations, _)) if iterations < *ITERATIONS.start() => {
                return unacceptable("Too few iterations");
            }
            Some(_) => return unacceptable("Too many iterations"),
            None if self.credential(&change.user, mechanism, initial_users).is_some() => {
                Credential::DELETED.to_owned()
            }
            None => {
                let message = "Attempt to delete a user credential that does not exist";
                return Err(ApiError::new(ErrorCode::RESOURCE_NOT_FOUND, message));
            }
        };
        Ok((mechanism.name().to_owned(), text))
    }

    /// Describes the credentials of `users`, or of all users if the list is empty.
    pub(crate) fn describe_credentials(
        &self,
        users: &[Arc<str>],
        initial_users: &BTreeSet<Arc<str>>,
    ) -> DescribeUserScramCredentialsResponse {
        let describe = |user: &str| {
            let of =
                |(code, mechanism)| Some((code, self.credential(user, mechanism, initial_users)?.iterations));
            let all: Iterations = Mechanism::SCRAM.into_iter().filter_map(of).collect();
            let message = || format!("Attempt to describe a user credential that does not exist: {user}");
            if all.is_empty() {
                Err(ApiError::new(ErrorCode::RESOURCE_NOT_FOUND, message()))
            } else {
                Ok(all)
            }
        };
        let mut results = BTreeMap::new();
        for user in users {
            let twice = format!(
                "Cannot describe SCRAM credentials for the same user twice in a single request: {user}"
            );
            let twice = || Err(ApiError::new(ErrorCode::DUPLICATE_RESOURCE, twice));
            results.insert(user.clone(), if results.contains_key(user) { twice() } else { describe(user) });
        }
        if users.is_empty() {
            let all = self
                .entities
                .keys()
                .filter_map(|entity| user_of(entity))
                .chain(initial_users.iter().cloned());
            results.extend(all.filter_map(|user| Some((user.clone(), Ok(describe(&user).ok()?)))));
        }
        DescribeUserScramCredentialsResponse { outcome: Ok(results) }
    }
}
