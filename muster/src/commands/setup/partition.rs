//! Proposes the first partition for a checkout.

use std::collections::BTreeSet;
use std::path::PathBuf;

use adapters::forge::{CiSigns, Preflight, ProjectRef};
use clap::Args;
use serde_json::Value;

use super::folders::Checkout;
use super::forge::Found;
use super::wrong;
use crate::client::failure::Failure;
use crate::commands::{init, operate};
use crate::remote::Remote;
use crate::screen::Screen;

const FILE_FOR_EACH_ACCESS: &str = "access/{target_key}/{subject_id}.json";
/// With more folders, the whole repository is proposed.
const FOLDERS_MAX: usize = 50;

#[derive(Debug, Args)]
#[command(next_help_heading = "The first partition")]
pub struct Options {
    /// Path of the project on the forge [default: from the Git remote]
    #[arg(long)]
    project: Option<String>,
    /// Target branch [default: the remote's default branch]
    #[arg(long)]
    branch: Option<String>,
    /// A file with the places of the accesses [default: those that `muster init` proposes]
    #[arg(long, value_name = "FILE", requires = "allowed")]
    places: Option<PathBuf>,
    /// A folder or file that requests may change; repeat the option for several [default: those with deploy files]
    #[arg(long = "allow", value_name = "PREFIX")]
    allowed: Vec<String>,
    /// A check that must pass besides those that the forge requires; repeat the option for several
    #[arg(long = "check", value_name = "NAME")]
    checks: Vec<String>,
    /// Merge without a check, unless the forge requires one [default: if neither the files nor the forge show a CI]
    #[arg(long, conflicts_with = "checks")]
    no_checks: bool,
}

impl Options {
    pub fn project(&self, remote: &Remote, forge: &Found) -> Result<ProjectRef, Failure> {
        let branch = self.branch.clone().or_else(|| remote.branch());
        let branch = branch.ok_or_else(|| wrong("the checkout does not show the target branch; name it with --branch"))?;
        Ok(ProjectRef::new(self.project.as_ref().unwrap_or(&forge.project), None, branch))
    }
}

/// Where the partition keeps accesses.
pub enum Layout {
    Places(Vec<Value>),
    FileForEach(&'static str),
    None,
}

pub struct Plan {
    pub project: ProjectRef,
    pub allowed: Vec<String>,
    pub layout: Layout,
    /// A file and a key that a deploy could set.
    pub example: Option<(String, String)>,
}

/// Checks the project on the forge, and prints the proposal. It changes nothing.
pub async fn plan(options: &Options, remote: &Remote, forge: &Found, screen: &Screen) -> Result<Plan, Failure> {
    let mut project = options.project(remote, forge)?;
    project.required_checks = (options.no_checks || !options.checks.is_empty()).then(|| options.checks.clone());
    let mut found = forge.preflight(&project).await?;
    let signs = forge.ci_signs(&project).await;
    let configured = signs.as_ref().ok().and_then(|signs| signs.configuration.as_deref());
    let checkout = Checkout::read(&remote.root, configured);
    // Without an answer of the forge, the checks stay on.
    let has_no_ci = checkout.ci_files.is_empty() && signs.as_ref().is_ok_and(|signs| *signs == CiSigns::default());
    let objections = |found: &Preflight| found.refusals.len() + found.problems.len();
    if project.required_checks.is_none() && objections(&found) > 0 && has_no_ci {
        let without = ProjectRef { required_checks: Some(Vec::new()), ..project.clone() };
        let then = forge.preflight(&without).await?;
        if objections(&then) < objections(&found) {
            project = without;
            found = then;
        }
    }
    refuse_if_hopeless(&project, &found)?;

    let mut deploy_files = checkout.deploy_files();
    let mut allowed = typed_prefixes(options, remote);
    if allowed.is_empty() {
        allowed = deploy_files.iter().filter_map(|path| path.split_inclusive('/').next()).map(str::to_owned).collect();
    }
    let (layout, accesses) = layout(options, remote, &mut allowed)?;
    if allowed.len() > FOLDERS_MAX && options.allowed.is_empty() || allowed.contains("") {
        allowed.retain(|prefix| prefix.starts_with('!'));
        allowed.insert(String::new());
    }
    let exclusions = checkout.exclusions(&allowed);
    let mut warnings = found.problems;
    if options.allowed.is_empty() {
        allowed.extend(exclusions);
    } else if !exclusions.is_empty() {
        let options: Vec<String> = exclusions.iter().map(|prefix| format!("--allow '{prefix}'")).collect();
        warnings.push(format!("A request can change files of the CI, and so its own checks. To exclude them, add {}", options.join(" ")));
    }
    let allowed: Vec<String> = allowed.into_iter().collect();
    deploy_files.retain(|path| shared::paths::is_allowed(path, &allowed));

    let when = if project.has_no_checks() { "WITHOUT A CHECK, unless the forge requires one" } else { "when the required checks pass" };
    screen.say(&format!("Plan\n  merges into {} of {} {when}", project.target_branch, project.path));
    screen.say(&format!("  may change: {}\n  accesses: {accesses}", in_words(&allowed)));
    for warning in warnings {
        screen.say(&format!("  Warning: {warning}"));
    }
    Ok(Plan { project, allowed, layout, example: checkout.example(&deploy_files) })
}

pub fn refuse_if_hopeless(project: &ProjectRef, found: &Preflight) -> Result<(), Failure> {
    if found.refusals.is_empty() {
        return Ok(());
    }
    Err(wrong(format!("Muster cannot merge into {}:\n  - {}", project.path, found.refusals.join("\n  - "))))
}

fn typed_prefixes(options: &Options, remote: &Remote) -> BTreeSet<String> {
    let typed = options.allowed.iter().map(|prefix| prefix.trim_start_matches("./"));
    let is_folder = |prefix: &str| !prefix.is_empty() && !prefix.ends_with('/') && remote.root.join(prefix).is_dir();
    typed.map(|prefix| if is_folder(prefix) { format!("{prefix}/") } else { prefix.to_owned() }).collect()
}

/// The layout with its description. It adds the folders of the accesses to `allowed`.
fn layout(options: &Options, remote: &Remote, allowed: &mut BTreeSet<String>) -> Result<(Layout, String), Failure> {
    if let Some(file) = &options.places {
        return Ok((Layout::Places(operate::partitions::places(file)?), format!("the places of {}", file.display())));
    }
    if let Some(proposal) = init::propose(&remote.root)? {
        allowed.extend(proposal.folders);
        let notes = proposal.notes.join("\n").replace('\n', "\n    ");
        return Ok((Layout::Places(proposal.places), format!("in these places; Muster records the existing ones\n    {notes}")));
    }
    if allowed.is_empty() || remote.root.join("access").is_dir() {
        allowed.insert("access/".to_owned());
        return Ok((Layout::FileForEach(FILE_FOR_EACH_ACCESS), format!("one file for each, {FILE_FOR_EACH_ACCESS}")));
    }
    Ok((Layout::None, "none found, so Muster takes only `muster set` and `muster submit`".to_owned()))
}

fn in_words(allowed: &[String]) -> String {
    let included = allowed.iter().filter(|prefix| !prefix.starts_with('!'));
    let included: Vec<&str> = included.map(|prefix| if prefix.is_empty() { "all files" } else { prefix }).collect();
    let excluded: Vec<&str> = allowed.iter().filter_map(|prefix| prefix.strip_prefix('!')).collect();
    if excluded.is_empty() { included.join(", ") } else { format!("{}, except {}", included.join(", "), excluded.join(", ")) }
}
