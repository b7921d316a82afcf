//! The list of all properties.

use super::protocols::servers::*;
use super::protocols::*;
use super::share_delivery::claims::*;
use super::*;
use crate::checkers::findings::index::with_properties;
use crate::checkers::findings::{Property, PropertyClass};

macro_rules! list {
    ($($module:ident,)*) => {
        /// All properties, in the order in which the documentation lists them.
        pub const PROPERTIES: &[Property] = &[$($module::INFO,)*];
    };
}

with_properties!(list);

/// Returns the class of the property with this name, if there is one.
pub fn class_of(name: &str) -> Option<PropertyClass> {
    PROPERTIES.iter().find(|property| property.name == name).map(|property| property.class)
}
