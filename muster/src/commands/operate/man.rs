//! `muster man`: writes the manual from the definition of the command line.

use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, Result};

pub fn manual(command: clap::Command, folder: &Path) -> Result<ExitCode> {
    std::fs::create_dir_all(folder).with_context(|| format!("cannot create the folder {}", folder.display()))?;
    clap_mangen::generate_to(command, folder).with_context(|| format!("cannot write into {}", folder.display()))?;
    Ok(ExitCode::SUCCESS)
}
