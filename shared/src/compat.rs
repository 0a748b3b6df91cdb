//! What releases before 0.3.0 have stored. Each item names its release.
//!
//! **No release before 0.5.0 may run beside this one.** So this release writes nothing for them, but reads all that they wrote.
//! A name can also have a second spelling (`spelling.twin`), because 858aef2 distinguished letter case.

/// Releases up to 2a794981 store a row of `request_path` with this path for each change with edits or entries. It names no file.
pub const EDITS_MARKER: &str = "/an entry of a file, which this version of Muster cannot undo; send the request again later";
