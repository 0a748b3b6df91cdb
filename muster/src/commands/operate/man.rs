//! `muster man`: writes the manual from the definition of the command line.

use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, Result};
use clap_mangen::Man;
use clap_mangen::roff::{Roff, roman};

pub fn manual(command: clap::Command, folder: &Path) -> Result<ExitCode> {
    std::fs::create_dir_all(folder).with_context(|| format!("cannot create the folder {}", folder.display()))?;
    let mut command = command.disable_help_subcommand(true);
    command.build();
    write_pages(command, folder).with_context(|| format!("cannot write into {}", folder.display()))?;
    Ok(ExitCode::SUCCESS)
}

/// The library's own synopsis leaves out the values of options, and it lets `man` join the lines of examples. So those come from `--help`.
fn write_pages(mut command: clap::Command, folder: &Path) -> std::io::Result<()> {
    let man = Man::new(command.clone()).source(concat!("muster ", env!("CARGO_PKG_VERSION")));
    let usage = command.render_usage().to_string();

    let mut page = Vec::new();
    man.render_title(&mut page)?;
    man.render_name_section(&mut page)?;
    verbatim("SYNOPSIS", usage.trim_start_matches("Usage:").lines().map(str::trim)).to_writer(&mut page)?;
    man.render_description_section(&mut page)?;
    man.render_options_section(&mut page)?;
    if command.has_subcommands() {
        man.render_subcommands_section(&mut page)?;
    }
    if let Some(notes) = command.get_after_long_help().or(command.get_after_help()) {
        verbatim("NOTES", notes.to_string().lines()).to_writer(&mut page)?;
    }
    std::fs::write(folder.join(man.get_filename()), page)?;

    command.get_subcommands().filter(|one| !one.is_hide_set()).try_for_each(|one| write_pages(one.clone(), folder))
}

/// A section whose lines `man` neither joins nor hyphenates.
fn verbatim<'a>(heading: &str, lines: impl Iterator<Item = &'a str>) -> Roff {
    let mut section = Roff::new();
    section.control("SH", [heading]).control("nf", []);
    for line in lines {
        section.text([roman(line)]);
    }
    section.control("fi", []);
    section
}
