//! Macros that implement the methods which many messages have in common.

/// Implements [`ControllerResponse`] for a response to an admin request. The error goes into the field
/// `outcome`, which is a `Result`, or with the argument `error`, into that optional field.
macro_rules! admin_response {
    ($response:ident, error) => {
        impl super::ControllerResponse for $response {
            fn refused(error: crate::error::ErrorCode, message: &str) -> Self {
                $response {
                    error: Some(crate::command::OperatorError::new(error, message)),
                    ..Self::default()
                }
            }
        }
    };
    ($response:ident) => {
        impl super::ControllerResponse for $response {
            fn refused(error: crate::error::ErrorCode, message: &str) -> Self {
                $response { outcome: crate::command::refuse(error, message) }
            }
        }
    };
}

/// Implements [`Message`](super::Message) for messages whose size does not matter to a simulation.
macro_rules! small {
    ($($message:ident)*) => {$(
        impl crate::messages::Message for $message {
            fn wire_size(&self) -> u64 {
                128
            }
        }
    )*};
}
