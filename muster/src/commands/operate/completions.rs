//! `muster completions`: prints a script for a shell from the definition of the command line.

use std::process::ExitCode;

use anyhow::Result;

use crate::screen::put;

pub fn completions(mut command: clap::Command, shell: clap_complete::Shell) -> Result<ExitCode> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut command, "muster", &mut script);
    put(&String::from_utf8_lossy(&script));
    Ok(ExitCode::SUCCESS)
}
