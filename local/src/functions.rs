//! Builds the functions for the cloud: one `bootstrap` each.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::SystemTime;

use anyhow::{Context, Result, bail};
use serde_json::Value;
use tokio::process::Command;

use crate::{environment, places};

/// Names of the packages, of their binaries, and (after the stack's name) of the deployed functions.
pub const FUNCTIONS: [&str; 8] = ["admit", "webhook", "claim-round", "settle", "sweep", "ops", "orders", "migrate"];
/// A second deployed function with the binary `orders`.
pub const READS: &str = "reads";
/// Functions that are also built, but that the template deploys only if a parameter asks for them.
const ON_DEMAND: [&str; 1] = ["notify"];
const COMMAND: &str = "muster";

/// Builds all functions in the target folder of the tests, and writes each without symbols to `.muster/functions/NAME/bootstrap`. Returns
/// `.muster/functions`.
///
/// # Errors
/// If cargo fails; its messages are already on the terminal.
pub async fn build() -> Result<PathBuf> {
    build_programs(&all().collect::<Vec<_>>()).await
}

/// As [`build`], and also writes the command to `.muster/bin/muster`.
///
/// # Errors
/// As [`build`].
pub async fn build_with_command() -> Result<PathBuf> {
    build_programs(&all().chain([COMMAND]).collect::<Vec<_>>()).await
}

async fn build_programs(names: &[&'static str]) -> Result<PathBuf> {
    let cargo = environment::variable("CARGO").unwrap_or_else(|| "cargo".to_owned());
    // All members at once, with the same features as in `make test`, so that nothing is compiled twice.
    let built = Command::new(cargo)
        .args(["build", "--workspace", "--message-format", "json-render-diagnostics"])
        .args(names.iter().flat_map(|name| ["--bin", name]))
        .current_dir(places::checkout())
        .stdout(Stdio::piped())
        .kill_on_drop(true)
        // `output` would hide cargo's progress and errors.
        .spawn()
        .context("`cargo` cannot be started")?
        .wait_with_output()
        .await
        .context("`cargo` cannot be waited for")?;
    if !built.status.success() {
        bail!("the functions do not compile ({}): the reason is above", built.status);
    }
    let folder = places::muster()?.join("functions");
    for (name, executable) in executables(&String::from_utf8_lossy(&built.stdout), names) {
        let copy = if name == COMMAND { places::muster()?.join("bin").join(name) } else { folder.join(name).join("bootstrap") };
        if !is_newer(&copy, &executable) {
            strip(&executable, &copy).await?;
        }
    }
    for name in all() {
        if !folder.join(name).join("bootstrap").exists() {
            bail!("cargo built no binary called {name}: is functions/{name} in the workspace?");
        }
    }
    Ok(folder)
}

fn all() -> impl Iterator<Item = &'static str> {
    FUNCTIONS.into_iter().chain(ON_DEMAND)
}

/// The executables in cargo's report, which has one JSON document per line.
fn executables(messages: &str, names: &[&'static str]) -> Vec<(&'static str, PathBuf)> {
    messages
        .lines()
        .filter_map(|line| serde_json::from_str::<Value>(line).ok())
        .filter_map(|message| {
            let executable = message["executable"].as_str()?;
            let name = message["target"]["name"].as_str()?;
            let name = names.iter().copied().find(|wanted| *wanted == name)?;
            Some((name, PathBuf::from(executable)))
        })
        .collect()
}

fn is_newer(one: &Path, other: &Path) -> bool {
    modified(one).zip(modified(other)).is_some_and(|(one, other)| one >= other)
}

fn modified(path: &Path) -> Option<SystemTime> {
    fs::metadata(path).and_then(|metadata| metadata.modified()).ok()
}

/// Without symbols, a debug binary has a tenth of the size and is deployed in a tenth of the time.
async fn strip(executable: &Path, bootstrap: &Path) -> Result<()> {
    if let Some(folder) = bootstrap.parent() {
        fs::create_dir_all(folder).with_context(|| format!("cannot create {}", folder.display()))?;
    }
    let unfinished = bootstrap.with_extension("unfinished");
    let status = Command::new("strip")
        .arg("-o")
        .arg(&unfinished)
        .arg(executable)
        .status()
        .await
        .context("`strip` cannot be started: it comes with the linker that Rust needs, in the package binutils")?;
    if !status.success() {
        bail!("strip failed on {} ({status})", executable.display());
    }
    fs::rename(&unfinished, bootstrap).with_context(|| format!("cannot name {}", bootstrap.display()))
}

/// Writes an executable script.
///
/// # Errors
/// If the file cannot be written.
pub fn write_script(path: &Path, text: &str) -> Result<()> {
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder).with_context(|| format!("cannot create {}", folder.display()))?;
    }
    fs::write(path, text).with_context(|| format!("cannot write {}", path.display()))?;
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).with_context(|| format!("cannot make {} executable", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_functions_are_taken_from_cargos_output() {
        let messages = concat!(
            r#"{"reason":"compiler-artifact","target":{"name":"admit"},"executable":"/t/debug/admit"}"#,
            "\n",
            r#"{"reason":"compiler-artifact","target":{"name":"admit"},"executable":null}"#,
            "\n",
            r#"{"reason":"compiler-artifact","target":{"name":"local"},"executable":"/t/debug/local"}"#,
            "\n",
            r#"{"reason":"build-finished","success":true}"#,
            "\nnot json\n"
        );
        assert_eq!(executables(messages, &FUNCTIONS), [("admit", PathBuf::from("/t/debug/admit"))]);
    }
}
