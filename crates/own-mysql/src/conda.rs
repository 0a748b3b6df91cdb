//! Installs a program from conda-forge into its own folder, with the machine's `micromamba`, `mamba` or `conda`.

use std::fs;
use std::io::IsTerminal;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::{Context, Result, ensure};

use crate::{environment, places};

/// The fastest comes first.
const INSTALLERS: [&str; 3] = ["micromamba", "mamba", "conda"];
/// This file marks a finished installation. A rename cannot do that, because installed files contain the path of their folder.
const COMPLETE: &str = "complete";

pub struct Package {
    /// Name for messages.
    pub name: &'static str,
    /// The package with its version, as conda takes it.
    pub spec: &'static str,
    /// The file in `bin`.
    pub program: &'static str,
}

impl Package {
    fn folder(&self) -> Result<PathBuf> {
        Ok(places::muster()?.join(format!("conda-{}", self.spec.replace('=', "-"))))
    }
}

pub fn is_installed(package: &Package) -> bool {
    package.folder().is_ok_and(|folder| folder.join(COMPLETE).exists())
}

/// The path of the package's program. The first call installs it.
pub fn install(package: &Package) -> Result<PathBuf> {
    let Package { name, spec, program } = package;
    let _installing = places::lock("conda.lock")?;
    let folder = package.folder()?;
    let path = folder.join("bin").join(program);
    if folder.join(COMPLETE).exists() {
        return Ok(path);
    }
    let installer = INSTALLERS
        .into_iter()
        .find_map(environment::program)
        .with_context(|| format!("this machine has no `micromamba`, `mamba` or `conda` to fetch {name} from conda-forge"))?;
    if folder.exists() {
        fs::remove_dir_all(&folder).with_context(|| format!("cannot remove the unfinished {}", folder.display()))?;
    }
    eprintln!("{name}: none here yet; fetching it from conda-forge into {} (once)", folder.display());
    let started = Instant::now();
    let mut command = Command::new(&installer);
    command.args(["create", "--yes", "--override-channels", "--channel", "conda-forge", "--prefix"]).arg(&folder).arg(spec);
    if std::io::stderr().is_terminal() {
        // The installer shows its own progress.
        command.stdout(std::io::stderr());
    } else {
        command.arg("--quiet");
    }
    let output = command.stdin(Stdio::null()).output().with_context(|| format!("{} cannot be started", installer.display()))?;
    ensure!(
        output.status.success() && path.is_file(),
        "fetching {spec} from conda-forge failed: is the network reachable? {} says:\n{}",
        installer.display(),
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).trim()
    );
    fs::write(folder.join(COMPLETE), "").with_context(|| format!("cannot write in {}", folder.display()))?;
    eprintln!("{name}: ready after {:.1} s", started.elapsed().as_secs_f32());
    Ok(path)
}
