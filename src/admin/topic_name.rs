//! Validates topic names (`Topic.validate`, `Topic.hasCollision`).

use crate::command::{OperatorError, refuse};
use crate::era::{Era, Release};
use crate::error::ErrorCode;
use crate::ids::Topic;
use crate::log::log_manager::METADATA_TOPIC;
use crate::messages::api_error::ApiError;

const MAX_LENGTH: usize = Topic::MAX_NAME_LENGTH;

/// Whether topic name validation is part of Kafka's `clients` module, as it is from 0.11 on. The wording of the error
/// messages depends on this.
const IN_CLIENTS: &[(Release, bool)] = &[(Release::FIRST, false), (Release::new_0(11, 0, 0), true)];

/// The releases whose messages for an invalid name all begin with "Topic name is invalid".
const HAS_COMMON_PREFIX: &[(Release, Release)] = &[(Release::new(3, 3, 2), Release::NEXT)];

/// Rejects the name of a new topic if it is reserved.
pub(crate) fn check_not_reserved(name: &str, era: &Era) -> Result<(), ApiError> {
    if name != METADATA_TOPIC || !era.rules.metadata_topic_name.is_reserved() {
        return Ok(());
    }
    Err(match era.rules.metadata_topic_name.is_unauthorized() {
        true => ApiError::new(ErrorCode::TOPIC_AUTHORIZATION_FAILED, "Authorization failed."),
        false => ApiError::new(
            ErrorCode::INVALID_REQUEST,
            format!("Creation of internal topic {name} is prohibited."),
        ),
    })
}

/// Validates the name of a new topic. Rejects a name that is invalid or reserved.
pub(crate) fn validate_new(name: &str, era: &Era) -> Result<(), OperatorError> {
    check_not_reserved(name, era).map_err(OperatorError::from)?;
    validate(name, era)
}

/// Rejects an invalid topic name.
///
/// # Errors
/// INVALID_TOPIC_EXCEPTION, with the message of the release.
pub fn validate(name: &str, era: &Era) -> Result<(), OperatorError> {
    if era.release.is_in(HAS_COMMON_PREFIX) {
        let refused =
            |defect| refuse(ErrorCode::INVALID_TOPIC_EXCEPTION, format!("Topic name is invalid: {defect}"));
        return defect(name).map_or(Ok(()), refused);
    }
    let in_clients = era.release.look_up(IN_CLIENTS) == Some(&true);
    let message = if name.is_empty() {
        if in_clients {
            "Topic name is illegal, it can't be empty"
        } else {
            "topic name is illegal, can't be empty"
        }
        .to_owned()
    } else if matches!(name, "." | "..") {
        if in_clients {
            "Topic name cannot be \".\" or \"..\""
        } else {
            "topic name cannot be \".\" or \"..\""
        }
        .to_owned()
    } else if name.encode_utf16().count() > MAX_LENGTH {
        if in_clients {
            format!(
                "Topic name is illegal, it can't be longer than {MAX_LENGTH} characters, topic name: {name}"
            )
        } else {
            format!("topic name is illegal, can't be longer than {MAX_LENGTH} characters")
        }
    } else if !name.chars().all(Topic::is_legal_character) {
        if in_clients {
            format!(
                "Topic name \"{name}\" is illegal, it contains a character other than ASCII alphanumerics, \
                 '.', '_' and '-'"
            )
        } else {
            let extra_space = if name.chars().any(Topic::is_legal_character) { "" } else { " " };
            format!(
                "topic name {name} is illegal, {extra_space}contains a character other than ASCII \
                 alphanumerics, '.', '_' and '-'"
            )
        }
    } else {
        return Ok(());
    };
    refuse(ErrorCode::INVALID_TOPIC_EXCEPTION, message)
}

/// Returns what is wrong with a topic name (`Topic.detectInvalidTopic`).
fn defect(name: &str) -> Option<String> {
    if name.is_empty() {
        Some("the empty string is not allowed".to_owned())
    } else if matches!(name, "." | "..") {
        Some(format!("'{name}' is not allowed"))
    } else if name.encode_utf16().count() > MAX_LENGTH {
        Some(format!("the length of '{name}' is longer than the max allowed length {MAX_LENGTH}"))
    } else if !name.chars().all(Topic::is_legal_character) {
        Some(format!(
            "'{name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'"
        ))
    } else {
        None
    }
}

/// Whether a topic name contains `.` or `_`, which could make it collide with another topic in metric names.
pub(crate) fn has_collision_characters(name: &str) -> bool {
    name.contains(['.', '_'])
}

/// Whether two topic names differ only in `.` and `_`, and therefore collide in metric names.
pub(crate) fn collide(one: &str, other: &str) -> bool {
    one.replace('.', "_") == other.replace('.', "_")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_the_metadata_log_is_reserved_in_every_release_with_kraft() {
        let is_refused = |release| validate_new(METADATA_TOPIC, &Era::parse(release).unwrap()).is_err();
        assert_eq!(["2.8.2", "3.2.3", "3.3.1", "3.9.2"].map(is_refused), [false, false, true, true]);
    }

    fn message(name: &str, release: &str) -> Option<String> {
        validate(name, &Era::parse(release).expect("a release")).err().map(|refusal| refusal.message)
    }

    #[test]
    fn invalid_names_are_rejected_with_the_message_of_the_release() {
        for good in ["a", "A.b_c-9", &"x".repeat(249), "..."] {
            assert_eq!(message(good, "0.10.2"), None);
            assert_eq!(message(good, "2.8"), None);
        }
        assert_eq!(message("", "0.10.2").as_deref(), Some("topic name is illegal, can't be empty"));
        assert_eq!(message("", "0.11.0").as_deref(), Some("Topic name is illegal, it can't be empty"));
        assert_eq!(message("..", "3.3.2").as_deref(), Some("Topic name is invalid: '..' is not allowed"));
        assert_eq!(message("..", "2.8").as_deref(), Some("Topic name cannot be \".\" or \"..\""));
        assert_eq!(
            message("a b", "2.8").as_deref(),
            Some(
                "Topic name \"a b\" is illegal, it contains a character other than ASCII alphanumerics, '.', '_' and '-'"
            )
        );
        assert_eq!(
            message("ö", "0.10.2").as_deref(),
            Some(
                "topic name ö is illegal,  contains a character other than ASCII alphanumerics, '.', '_' and '-'"
            )
        );
        assert!(message(&"x".repeat(250), "2.8").is_some_and(|message| message.contains("longer than 249")));
    }

    #[test]
    fn names_collide_over_dots_and_underscores_only() {
        assert!(collide("a.b", "a_b") && !collide("a.b", "a-b"));
        assert!(has_collision_characters("a_b") && !has_collision_characters("a-b"));
    }
}
