//! A server program, its version, and the command that starts it.

use std::fmt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};

use crate::{apt, environment};

/// The oldest MySQL that conda-forge offers, and so the oldest that is tested.
const OLDEST: Version = Version(8, 0, 19);

/// Two servers with one protocol and almost the same SQL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Brand {
    MySql,
    MariaDb,
}

impl fmt::Display for Brand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::MySql => "MySQL",
            Self::MariaDb => "MariaDB",
        })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Version(u32, u32, u32);

impl Version {
    /// Reads the start of a text such as `9.7.4-2`.
    pub fn parse(text: &str) -> Option<Self> {
        let number = text.trim_start().split(|c: char| !c.is_ascii_digit() && c != '.').next()?;
        let mut parts = number.split('.').map(|part| part.parse().ok());
        Some(Self(parts.next()??, parts.next()??, parts.next()??))
    }

    /// 90704 is 9.7.4.
    pub fn from_number(number: u32) -> Self {
        Self(number / 10_000, number / 100 % 100, number % 100)
    }

    pub fn series(self) -> (u32, u32) {
        (self.0, self.1)
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.0, self.1, self.2)
    }
}

#[derive(Debug)]
pub struct Program {
    pub brand: Brand,
    pub version: Version,
    run: Run,
}

#[derive(Debug)]
enum Run {
    /// Installed on the machine, so it needs no options for its folders.
    Installed(PathBuf),
    /// Unpacked with its own C library, so it is started through its own loader.
    Unpacked { root: PathBuf, loader: PathBuf },
}

impl Program {
    /// # Errors
    /// If the program does not run, is of another brand, or is too old.
    pub fn installed(brand: Brand, path: PathBuf) -> Result<Self> {
        Self::ask(brand, Run::Installed(path))
    }

    pub(crate) fn unpacked(brand: Brand, root: &Path) -> Result<Self> {
        Self::ask(brand, Run::Unpacked { root: root.to_owned(), loader: apt::loader(root)? })
    }

    pub(crate) fn installed_path(&self) -> Option<&Path> {
        match &self.run {
            Run::Installed(path) => Some(path),
            Run::Unpacked { .. } => None,
        }
    }

    /// The command that starts the server on `datadir`, with the options that every start needs.
    pub fn command(&self, datadir: &Path) -> Command {
        let mut command = self.run.bare();
        // Must be the first option.
        command.arg("--no-defaults");
        if let Run::Unpacked { root, .. } = &self.run {
            command
                .arg(format!("--basedir={}", root.join("usr").display()))
                .arg(format!("--lc-messages-dir={}", root.join("usr/share/mysql").display()))
                .arg(format!("--plugin-dir={}", root.join("usr/lib/mysql/plugin").display()));
        }
        command.arg(format!("--datadir={}", datadir.display()));
        match self.brand {
            Brand::MySql => command.arg("--secure-file-priv=NULL"),
            Brand::MariaDb => {
                command.arg(format!("--character-sets-dir={}", self.share().join("charsets").display())).arg("--performance-schema=ON")
            }
        };
        // `mysqld` refuses to run as root without this option.
        if environment::is_root() {
            command.arg("--user=root");
        }
        command
    }

    /// Folder of the files that an unpacked server reads at its first start.
    pub fn share(&self) -> PathBuf {
        match &self.run {
            Run::Installed(_) => PathBuf::from("/usr/share/mysql"),
            Run::Unpacked { root, .. } => root.join("usr/share/mysql"),
        }
    }

    fn ask(brand: Brand, run: Run) -> Result<Self> {
        let output = run.bare().arg("--version").output().with_context(|| format!("{run} cannot be started"))?;
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        if !output.status.success() {
            bail!("{run} --version failed: {}", String::from_utf8_lossy(&output.stderr));
        }
        match version(&text) {
            Some((found, version)) if found == brand && version >= OLDEST => Ok(Self { brand, version, run }),
            Some((Brand::MySql, version)) if brand == Brand::MySql => bail!("{run} is MySQL {version}; Muster needs {OLDEST} or later"),
            _ => bail!("{run} is not {brand}: {}", text.trim()),
        }
    }
}

impl Run {
    fn bare(&self) -> Command {
        match self {
            Self::Installed(path) => Command::new(path),
            Self::Unpacked { root, loader } => {
                let libraries: Vec<String> = apt::libraries(root).iter().map(|folder| folder.display().to_string()).collect();
                let mut command = Command::new(loader);
                command.arg("--library-path").arg(libraries.join(":")).arg(root.join("usr/sbin/mysqld"));
                command
            }
        }
    }
}

impl fmt::Display for Run {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Installed(path) => write!(f, "{}", path.display()),
            Self::Unpacked { root, .. } => write!(f, "{}/usr/sbin/mysqld", root.display()),
        }
    }
}

impl fmt::Display for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.run.fmt(f)
    }
}

/// MariaDB also calls itself `mysqld`. `None` for anything else.
fn version(text: &str) -> Option<(Brand, Version)> {
    let brand = if text.contains("MariaDB") { Brand::MariaDb } else { Brand::MySql };
    let (_, rest) = text.split_once("Ver ")?;
    Some((brand, Version::parse(rest)?))
}

#[cfg(test)]
mod tests {
    use super::{Brand, OLDEST, Version, version};

    #[test]
    fn mysql_is_distinguished_from_mariadb_and_from_old_versions() {
        let debian = "/usr/sbin/mysqld  Ver 9.7.4-2 for Linux on x86_64 ((Debian))";
        let ubuntu = "/usr/sbin/mysqld  Ver 8.0.41-0ubuntu0.22.04.1 for Linux on x86_64 ((Ubuntu))";
        let old = "mysqld  Ver 5.7.44 for Linux on x86_64 (MySQL Community Server (GPL))";
        let maria = "mysqld  Ver 10.11.11-MariaDB-0+deb12u1 for debian-linux-gnu on x86_64 (Debian 12)";
        assert_eq!(version(debian), Some((Brand::MySql, Version(9, 7, 4))));
        assert_eq!(version(ubuntu), Some((Brand::MySql, Version(8, 0, 41))));
        assert_eq!(version(maria), Some((Brand::MariaDb, Version(10, 11, 11))));
        assert!(version(old).is_some_and(|(_, version)| version < OLDEST));
    }
}
