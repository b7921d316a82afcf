//! A Schema Registry with the `routes` that Confluent's serializers use. It checks no compatibility, and deletes no
//! schema. The `store` has the versions of each subject and the `settings`. `schemas` compares schemas, with the help
//! of `avro` and `protobuf`, and a `contract` is the metadata and the rules of one.

mod avro;
mod contract;
mod protobuf;
mod refusal;
mod routes;
mod schemas;
mod settings;
mod store;
#[cfg(test)]
mod tests;

pub(crate) use routes::Registry;
pub(crate) use schemas::{LARGEST_SCHEMA, Schema};
