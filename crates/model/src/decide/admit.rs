//! What admission decides about a request.

pub mod route;
pub mod wanted;
