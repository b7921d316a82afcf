//! Macros that implement the methods which many messages have in common.

/// Implements `for_version`, the method that drops the fields that an API version lacks, for a request type that has
/// the same fields in every version. The method returns the request unchanged.
macro_rules! same_in_all_versions {
    ($request:ident) => {
        impl $request {
            pub(super) fn for_version(self, _version: i16) -> Self {
                self
            }
        }
    };
}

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

/// Implements `wire_size` for messages whose size does not matter to a simulation.
macro_rules! small {
    ($($message:ident)*) => {$(
        impl $message {
            /// Returns the approximate size of the message on the wire, in bytes.
            pub fn wire_size(&self) -> u64 {
                128
            }
        }
    )*};
}
