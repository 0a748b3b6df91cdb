//! Actions on accesses and persons.

pub(crate) mod absent;
pub(crate) mod adopt;
pub(crate) mod adoption;
pub(crate) mod branch;
pub(crate) mod clashes;
pub(crate) mod differing;
pub(crate) mod drift;
pub(crate) mod forget;
pub(crate) mod names;
pub(crate) mod offboard;
pub(crate) mod persons;
