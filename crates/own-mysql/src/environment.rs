//! The only code of this crate, of `servers` and of `local` that reads the environment.

use std::path::PathBuf;

/// The value of `name`, or `None` if it is unset, empty or not Unicode.
#[must_use]
#[allow(clippy::disallowed_methods, reason = "this is the place that the lint names")]
pub fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

/// The first file with this name in the folders of PATH.
#[must_use]
pub fn program(name: &str) -> Option<PathBuf> {
    std::env::split_paths(&variable("PATH")?).map(|folder| folder.join(name)).find(|path| path.is_file())
}

/// Whether this process has the rights of root.
#[must_use]
pub fn is_root() -> bool {
    rustix::process::geteuid().is_root()
}
