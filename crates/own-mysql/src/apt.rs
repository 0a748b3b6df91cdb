//! Fetches a program and all its libraries with apt into one folder, and changes nothing else.
//!
//! apt works on folders of our own, with the mirrors of the system's configuration. An empty status file makes it resolve all
//! dependencies, including the C library, so the result runs on any older system. It needs no root, and no package lists of the system.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

use crate::progress::Progress;
use crate::{environment, places};

/// A download and its origin.
pub struct Source {
    /// Name for messages.
    pub name: &'static str,
    /// Folder in `.muster`.
    pub folder: &'static str,
    pub suite: Suite,
    /// The first one is the program. A name that begins with `^` stands for all packages that begin so.
    pub wanted: &'static [&'static str],
}

pub enum Suite {
    /// This suite of the system's Debian mirror.
    Debian(&'static str),
    /// The archives for which the system is configured.
    OfSystem,
}

const KEYRING: &str = "/usr/share/keyrings/debian-archive-keyring.gpg";
/// The system's hooks would write to the system's folders.
const WITHOUT_HOOKS: &str = "#clear APT::Update::Pre-Invoke;\n#clear APT::Update::Post-Invoke;\n#clear APT::Update::Post-Invoke-Success;\n";
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// The folder with the unpacked packages. The first call fetches them; the folder exists only when it is complete.
///
/// # Errors
/// If the machine has no apt or no mirror, or the download fails.
pub fn fetch(source: &'static Source) -> Result<PathBuf> {
    let _setup = places::lock_setup()?;
    let root = places::muster()?.join(source.folder);
    if root.exists() {
        return Ok(root);
    }
    let name = source.name;
    ensure!(environment::program("apt-get").is_some(), "this machine has no `apt-get` to fetch {name}");
    let started = Instant::now();
    let work = root.with_extension("unfinished");
    if work.exists() {
        fs::remove_dir_all(&work).with_context(|| format!("cannot remove {}", work.display()))?;
    }
    let apt = Apt::prepare(source, &work.join("apt"))?;
    eprintln!("{name}: fetching it with apt into {}, once. Reading the list of packages", root.display());
    // One archive that fails does no harm, if another one has the packages.
    let updated = apt.run(&["update"]);
    let names = apt.closure().or_else(|why| updated.and(Err(why)))?;
    let packages = work.join("packages");
    let files = work.join("files");
    fs::create_dir_all(&packages)?;
    fs::create_dir_all(&files)?;
    apt.download(&names, &packages)?;
    eprintln!("{name}: unpacking {} packages", names.len());
    for package in fs::read_dir(&packages)? {
        let package = package?.path();
        let status = Command::new("dpkg").arg("-x").arg(&package).arg(&files).status().context("`dpkg` cannot be started")?;
        if !status.success() {
            bail!("dpkg could not unpack {} ({status})", package.display());
        }
    }
    fs::rename(&files, &root).with_context(|| format!("cannot name the folder {}", root.display()))?;
    fs::remove_dir_all(&work).with_context(|| format!("cannot remove {}", work.display()))?;
    eprintln!("{name}: ready after {:.1} s", started.elapsed().as_secs_f32());
    Ok(root)
}

/// The dynamic loader of the unpacked server.
pub fn loader(root: &Path) -> Result<PathBuf> {
    libraries(root)
        .iter()
        .filter_map(|folder| fs::read_dir(folder).ok())
        .flat_map(Iterator::flatten)
        .map(|file| file.path())
        .find(|path| path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("ld-linux")))
        .with_context(|| format!("no loader below {}: remove that folder to fetch the server again", root.display()))
}

/// Folders of the unpacked libraries: below `/usr` in newer releases, also below `/` in older ones.
pub fn libraries(root: &Path) -> Vec<PathBuf> {
    ["usr/lib", "lib"]
        .iter()
        .filter_map(|folder| fs::read_dir(root.join(folder)).ok())
        .flat_map(Iterator::flatten)
        .map(|folder| folder.path())
        .filter(|folder| folder.is_dir() && folder.to_string_lossy().contains("-linux-"))
        .collect()
}

fn os_release(name: &str) -> String {
    let release = fs::read_to_string("/etc/os-release").unwrap_or_default();
    let value = release.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('='));
    value.unwrap_or_default().trim_matches('"').to_owned()
}

/// Whether the system takes its packages from Debian. Ubuntu also calls itself like Debian, but has its own archive.
pub fn is_debian() -> bool {
    let family = format!("{} {}", os_release("ID"), os_release("ID_LIKE"));
    family.contains("debian") && !family.contains("ubuntu")
}

/// The archives that can be mirrors of Debian, as apt reads its configuration. Only Debian's signature shows which of them are.
fn debian_mirrors(wanted: &str) -> Result<BTreeSet<String>> {
    ensure!(is_debian(), "the package comes from Debian, and this system is not Debian");
    let output = Command::new("apt-get")
        .args(["indextargets", "--no-release-info", "--format", "$(RELEASE) $(COMPONENT) $(REPO_URI)", "Created-By: Packages"])
        .output()
        .context("`apt-get` cannot be started")?;
    let codenames = ["VERSION_CODENAME", "DEBIAN_CODENAME"].map(os_release);
    let suites = [codenames[0].as_str(), &codenames[1], "oldstable", "stable", "testing", "unstable", wanted];
    let mut mirrors = BTreeSet::new();
    for line in String::from_utf8_lossy(&output.stdout).lines() {
        if let [suite, "main", address] = line.split_whitespace().collect::<Vec<_>>()[..]
            && suites.contains(&suite)
        {
            mirrors.insert(address.to_owned());
        }
    }
    ensure!(!mirrors.is_empty(), "apt is configured with no mirror of Debian's component main");
    Ok(mirrors)
}

struct Apt {
    source: &'static Source,
    folder: PathBuf,
    options: Vec<String>,
}

impl Apt {
    fn prepare(source: &'static Source, folder: &Path) -> Result<Self> {
        for part in ["lists/partial", "cache/archives/partial", "none"] {
            let part = folder.join(part);
            fs::create_dir_all(&part).with_context(|| format!("cannot create {}", part.display()))?;
        }
        fs::write(folder.join("status"), "")?;
        fs::write(folder.join("apt.conf"), WITHOUT_HOOKS)?;
        let mut options = vec![
            format!("--config-file={}", folder.join("apt.conf").display()),
            format!("-oDir::State::Lists={}", folder.join("lists").display()),
            format!("-oDir::Cache={}", folder.join("cache").display()),
            format!("-oDir::State::status={}", folder.join("status").display()),
            "-oAcquire::Languages=none".to_owned(),
            "-oAcquire::Retries=3".to_owned(),
            "-qq".to_owned(),
        ];
        if let Suite::Debian(suite) = source.suite {
            let signed = if Path::new(KEYRING).exists() { format!("[signed-by={KEYRING}] ") } else { String::new() };
            let lines: String = debian_mirrors(suite)?.iter().map(|mirror| format!("deb {signed}{mirror} {suite} main\n")).collect();
            fs::write(folder.join("sources.list"), lines)?;
            options.push(format!("-oDir::Etc::SourceList={}", folder.join("sources.list").display()));
            options.push(format!("-oDir::Etc::SourceParts={}", folder.join("none").display()));
        }
        if environment::is_root() {
            // apt's own unprivileged user could not write into our folder.
            options.push("-oAPT::Sandbox::User=root".to_owned());
        }
        Ok(Self { source, folder: folder.to_owned(), options })
    }

    fn command(&self, words: &[&str]) -> Command {
        let mut command = Command::new("apt-get");
        command.args(&self.options).args(words).current_dir(&self.folder).env("LC_ALL", "C").stdin(Stdio::null());
        command
    }

    fn failure(&self, verb: &str, said: &[u8]) -> anyhow::Error {
        let said = String::from_utf8_lossy(said);
        anyhow::anyhow!("`apt-get {verb}` could not fetch {}; is the network reachable? It says:\n{}", self.source.name, said.trim())
    }

    fn run(&self, words: &[&str]) -> Result<String> {
        let output = self.command(words).output().context("`apt-get` cannot be started")?;
        if !output.status.success() {
            return Err(self.failure(words[0], &output.stderr));
        }
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// The packages of an installation into an empty system. Their names change with each release, so they are never written down.
    fn closure(&self) -> Result<Vec<String>> {
        let plan = self.run(&[&["install", "-s", "--no-install-recommends"], self.source.wanted].concat())?;
        let names: Vec<String> = plan
            .lines()
            .filter_map(|line| line.strip_prefix("Inst ")?.split_whitespace().next())
            .filter(|name| !is_unneeded(name))
            .map(str::to_owned)
            .collect();
        let program = self.source.wanted[0].trim_start_matches('^');
        ensure!(names.iter().any(|name| name.starts_with(program)), "apt's archives have no package {program}");
        Ok(names)
    }

    fn download(&self, names: &[String], folder: &Path) -> Result<()> {
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        // Each line has an address, a file's name and its size.
        let listed = self.run(&[&["download", "--print-uris"], &names[..]].concat())?;
        let total_bytes = listed.lines().filter_map(|line| line.split_whitespace().nth(2)?.parse::<u64>().ok()).sum();
        let mut progress = Progress::new(self.source.name, total_bytes);
        let log = self.folder.join("download.log");
        let mut command = self.command(&[&["download"], &names[..]].concat());
        command.current_dir(folder).stdout(Stdio::null()).stderr(File::create(&log)?);
        let mut download = command.spawn().context("`apt-get` cannot be started")?;
        loop {
            let ended = download.try_wait()?;
            progress.show(fs::read_dir(folder)?.flatten().filter_map(|file| file.metadata().ok()).map(|file| file.len()).sum());
            match ended {
                Some(status) if status.success() => return Ok(()),
                Some(_) => return Err(self.failure("download", &fs::read(&log)?)),
                None => std::thread::sleep(LOOK_EVERY),
            }
        }
    }
}

/// Whether only the client's scripts need this package.
fn is_unneeded(name: &str) -> bool {
    name.starts_with("perl") || name.starts_with("libperl") || name.starts_with("libgdbm") || name.starts_with("gcc-")
}
