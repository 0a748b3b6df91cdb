//! GitLab's own command line, as an independent client of the stand-in.

use std::path::PathBuf;

use anyhow::{Context, Result};

use crate::apt::{self, Source, Suite};
use crate::environment;

const GLAB: Source = Source { name: "glab", folder: "glab", suite: Suite::Debian("sid"), wanted: &["glab"] };

/// The machine's own `glab`, or the one in `.muster/glab`, which the first call fetches from Debian. It needs only libc.
///
/// # Errors
/// If there is none and it cannot be fetched.
pub fn program() -> Result<PathBuf> {
    if let Some(found) = environment::program("glab") {
        return Ok(found);
    }
    Ok(apt::fetch(&GLAB).context("install glab so that it is on PATH")?.join("usr/bin/glab"))
}
