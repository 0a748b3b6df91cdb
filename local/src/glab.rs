//! GitLab's own command line, as an independent client of the stand-in.

use std::path::PathBuf;

use anyhow::Result;

use crate::mysql::debian::{Source, unpack};
use crate::{environment, places};

const GLAB: Source = Source {
    name: "glab",
    folder: "glab",
    suite: "sid",
    wanted: &["glab"],
    megabytes: 12,
    otherwise: "Install glab so that it is on PATH.",
};

/// The machine's own `glab`, or the one in `.muster/glab`, which the first call fetches from Debian. It needs only libc.
///
/// # Errors
/// If there is none and it cannot be fetched.
pub fn program() -> Result<PathBuf> {
    if let Some(found) = environment::program("glab") {
        return Ok(found);
    }
    let root = places::muster()?.join(GLAB.folder);
    let program = root.join("usr/bin/glab");
    let _setup = places::lock_setup()?;
    if !program.exists() {
        unpack(&GLAB, &root)?;
    }
    Ok(program)
}
