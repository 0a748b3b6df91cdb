//! Which access a file or a name belongs to.

pub mod belongs;
pub mod likeness;
pub mod role_bindings;
pub mod typed_name;
pub mod used_name;
