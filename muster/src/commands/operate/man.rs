//! `muster completions` and `muster man`, which are made from the definition of the command line.

use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, Result};

use crate::commands::help;
use crate::screen::put;

pub fn completions(shell: clap_complete::Shell) -> Result<ExitCode> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut help::command(), "muster", &mut script);
    put(&String::from_utf8_lossy(&script));
    Ok(ExitCode::SUCCESS)
}

pub fn manual(folder: &Path) -> Result<ExitCode> {
    std::fs::create_dir_all(folder).with_context(|| format!("cannot create the folder {}", folder.display()))?;
    clap_mangen::generate_to(help::command(), folder).with_context(|| format!("cannot write into {}", folder.display()))?;
    Ok(ExitCode::SUCCESS)
}
