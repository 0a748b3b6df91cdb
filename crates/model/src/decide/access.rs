//! Which access a file or a name belongs to.

pub mod belongs;
pub mod likeness;
pub mod typed_name;
pub mod used_name;
