//! The admission: `POST /requests` and `POST /requests/batch`. Begin with `post_request`.

pub(crate) mod bounded;
pub(crate) mod offboarded;
pub(crate) mod outcomes;
pub(crate) mod post_batch;
pub(crate) mod post_request;
mod read_files;
mod returning;
mod unknown_names;
pub(crate) mod unseen_entry;
