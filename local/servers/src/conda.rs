//! Installs a program from conda-forge into its own folder, with the machine's `micromamba`, `mamba` or `conda`.

use std::fs;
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
    /// What to do if the installation is impossible.
    pub otherwise: &'static str,
}

/// The path of the package's program. The first call installs it.
pub fn install(package: &Package) -> Result<PathBuf> {
    let Package { name, spec, program, otherwise } = package;
    let _installing = places::lock("conda.lock")?;
    let folder = places::muster()?.join(format!("conda-{}", spec.replace('=', "-")));
    let path = folder.join("bin").join(program);
    if folder.join(COMPLETE).exists() {
        return Ok(path);
    }
    let installer = INSTALLERS.into_iter().find_map(environment::program).with_context(|| {
        format!("this machine has no {name}, and no `micromamba`, `mamba` or `conda` to fetch it from conda-forge. {otherwise}")
    })?;
    if folder.exists() {
        fs::remove_dir_all(&folder).with_context(|| format!("cannot remove the unfinished {}", folder.display()))?;
    }
    eprintln!("{name}: none here yet; fetching it from conda-forge into {} (once)", folder.display());
    let started = Instant::now();
    let output = Command::new(&installer)
        .args(["create", "--yes", "--quiet", "--override-channels", "--channel", "conda-forge", "--prefix"])
        .arg(&folder)
        .arg(spec)
        .stdin(Stdio::null())
        .output()
        .with_context(|| format!("{} cannot be started", installer.display()))?;
    ensure!(
        output.status.success() && path.is_file(),
        "fetching {spec} from conda-forge failed: is the network reachable? {otherwise} {} says:\n{}",
        installer.display(),
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).trim()
    );
    fs::write(folder.join(COMPLETE), "").with_context(|| format!("cannot write in {}", folder.display()))?;
    eprintln!("{name}: ready after {:.1} s", started.elapsed().as_secs_f32());
    Ok(path)
}
