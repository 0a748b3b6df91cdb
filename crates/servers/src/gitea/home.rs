//! Gitea's folder with its program, settings and Git hooks, and the system user that owns it.

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, chown, symlink};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};
use tempfile::TempDir;

use crate::environment;
use crate::places::RunFolder;

/// The user and the group `nobody`. Gitea refuses to run as root.
const UNPRIVILEGED: u32 = 65_534;

/// Gitea's own hooks start its program three times for each push, for about 0.1 s of processor time each. This hook leaves out the
/// starts that Muster's work does not depend on: those for Gitea's internal pushes, and `update`, which only protects `refs/pull`.
const HOOK: &str = r#"#!/bin/sh
[ "$GITEA_INTERNAL_PUSH" = true ] && exit
GOGC=off exec "$GITEA_WORK_DIR/gitea" hook --config "$GITEA_WORK_DIR/app.ini" "${0##*/}"
"#;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Home {
    pub path: PathBuf,
    /// `None`: the user of this process.
    pub owner: Option<u32>,
}

/// Removes the folder when dropped.
#[derive(Debug)]
pub enum Folder {
    Own(RunFolder),
    /// Directly in `/tmp`, because another user often cannot enter root's checkout, cache or TMPDIR.
    Unprivileged(TempDir),
}

impl Home {
    pub async fn create(program: &Path, port: u16) -> Result<(Self, Folder)> {
        let folder = if environment::is_root() {
            Folder::Unprivileged(TempDir::with_prefix_in("muster-gitea-", "/tmp").context("cannot create a folder for Gitea in /tmp")?)
        } else {
            Folder::Own(RunFolder::create("gitea")?)
        };
        let home = match &folder {
            Folder::Own(folder) => Self { path: std::path::absolute(folder.path())?, owner: None },
            Folder::Unprivileged(folder) => Self { path: folder.path().to_owned(), owner: Some(UNPRIVILEGED) },
        };
        home.fill(program, port).await.with_context(|| format!("cannot prepare {} for Gitea", home.path.display()))?;
        Ok((home, folder))
    }

    async fn fill(&self, program: &Path, port: u16) -> Result<()> {
        let settings = include_str!("app.ini").replace("{port}", &port.to_string()).replace("{home}", &self.path.to_string_lossy());
        fs::create_dir(self.path.join("hooks"))?;
        for (name, text) in [("app.ini", settings.as_str()), ("hooks/pre-receive", HOOK), ("hooks/post-receive", HOOK)] {
            fs::write(self.path.join(name), text)?;
            self.hand_over(&self.path.join(name))?;
        }
        let program = std::path::absolute(program)?;
        let inside = self.path.join("gitea");
        if output(self.command("test").current_dir("/").arg("-x").arg(&program)).await.is_ok() {
            symlink(&program, &inside)?;
        } else {
            // The owner cannot reach the program, for example below /root.
            output(Command::new("install").args(["-m", "755"]).args([&program, &inside])).await?;
        }
        self.hand_over(&self.path.join("hooks"))?;
        self.hand_over(&self.path)
    }

    /// Gives a file or a folder to the owner alone.
    pub fn hand_over(&self, path: &Path) -> Result<()> {
        fs::set_permissions(path, Permissions::from_mode(0o700))?;
        chown(path, self.owner, self.owner).with_context(|| format!("cannot give {} to an unprivileged user", path.display()))
    }

    /// A command of the owner. Of this process's variables it gets only PATH, so the user's Git settings and proxies do not apply.
    pub fn command(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        command.env_clear().env("PATH", environment::variable("PATH").unwrap_or_default()).current_dir(&self.path);
        command.env("HOME", &self.path).env("GITEA_WORK_DIR", &self.path).env("USER", "gitea");
        if let Some(owner) = self.owner {
            command.uid(owner).gid(owner);
        }
        command
    }

    /// Gitea's program with these settings.
    pub fn gitea(&self, words: &[&str]) -> Command {
        let mut command = self.command(&self.path.join("gitea").to_string_lossy());
        command.arg("--config").arg(self.path.join("app.ini")).args(words);
        command
    }
}

/// Runs a command that must succeed, and returns what it printed.
pub async fn output(command: &mut Command) -> Result<String> {
    let program = command.get_program().display().to_string();
    let child = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
    let child = child.with_context(|| format!("`{program}` cannot be started"))?;
    let ended = tokio::task::spawn_blocking(|| child.wait_with_output()).await??;
    let printed = String::from_utf8_lossy(&ended.stdout).into_owned();
    ensure!(ended.status.success(), "`{program}` failed ({}): {printed}{}", ended.status, String::from_utf8_lossy(&ended.stderr).trim());
    Ok(printed)
}
