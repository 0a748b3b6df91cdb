//! Proposes the first partition for a checkout.

use std::collections::BTreeSet;
use std::path::Path;

use adapters::forge::{Preflight, ProjectRef};
use clap::Args;
use serde_json::json;

use super::forge::Found;
use super::{REASON, wrong};
use crate::client::failure::Failure;
use crate::commands::init;
use crate::remote::{Remote, git};
use crate::screen::Screen;

const FILE_FOR_EACH_ACCESS: &str = "access/{target_key}/{subject_id}.json";
const CI_FILES: &str = ".github/workflows .gitea/workflows .forgejo/workflows .gitlab-ci.yml .woodpecker* .drone.yml .circleci Jenkinsfile";
/// Keys that deploy jobs set, and the files that can have them.
const DEPLOY_KEYS: &str = r#"(image|images|tag|version|revision|replicas|digest)"? *[:=]"#;
const DEPLOY_FILES: &str =
    "*.yaml *.yml *.json *.toml *.tf *.tfvars *.env :!.* :!muster-* :!*package*.json :!*Cargo.toml :!*pyproject.toml";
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
    places: Option<String>,
    /// A folder or file that requests may change; repeat the option for several [default: those with deploy files]
    #[arg(long = "allow", value_name = "PREFIX")]
    allowed: Vec<String>,
    /// A check that must pass besides those that the forge requires; repeat the option for several
    #[arg(long = "check", value_name = "NAME")]
    checks: Vec<String>,
    /// Merge without a check, unless the forge requires one [default: if the repository has no file of a CI]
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

pub struct Plan {
    /// The command `partition set`.
    pub words: Vec<String>,
    pub has_accesses: bool,
}

/// Checks the project on the forge, and prints the proposal. It changes nothing.
pub async fn plan(options: &Options, remote: &Remote, forge: &Found, screen: &Screen) -> Result<Plan, Failure> {
    let mut project = options.project(remote, forge)?;
    project.required_checks = (options.no_checks || !options.checks.is_empty()).then(|| options.checks.clone());
    let mut found = forge.preflight(&project).await?;
    let objections = |found: &Preflight| found.refusals.len() + found.problems.len();
    if project.required_checks.is_none() && objections(&found) > 0 && tracked(&remote.root, &["ls-files", "-z"], CI_FILES).is_empty() {
        let without = ProjectRef { required_checks: Some(Vec::new()), ..project.clone() };
        let then = forge.preflight(&without).await?;
        if objections(&then) < objections(&found) {
            (project, found) = (without, then);
        }
    }
    if !found.refusals.is_empty() {
        return Err(wrong(format!("Muster cannot merge into {}:\n  - {}", project.path, found.refusals.join("\n  - "))));
    }

    let typed = options.allowed.iter().map(|prefix| prefix.trim_start_matches("./"));
    let is_folder = |prefix: &str| !prefix.is_empty() && !prefix.ends_with('/') && remote.root.join(prefix).is_dir();
    let mut allowed: BTreeSet<String> =
        typed.map(|prefix| if is_folder(prefix) { format!("{prefix}/") } else { prefix.to_owned() }).collect();
    if allowed.is_empty() {
        allowed = deploy_folders(&remote.root);
    }
    let (layout, accesses) = if let Some(file) = &options.places {
        (Some(format!("--places={file}")), format!("the places of {file}"))
    } else if let Some(proposal) = init::propose(&remote.root)? {
        allowed.extend(proposal.folders);
        let notes = proposal.notes.join("\n    ");
        (
            Some(format!("--set=places={}", json!(proposal.places))),
            format!("in these places; Muster records the existing ones\n    {notes}"),
        )
    } else if allowed.is_empty() || remote.root.join("access").is_dir() {
        allowed.insert("access/".to_owned());
        (Some(format!("--path-template={FILE_FOR_EACH_ACCESS}")), format!("one file for each, {FILE_FOR_EACH_ACCESS}"))
    } else {
        (None, "none found, so the partition takes only `muster set` and `muster submit`".to_owned())
    };
    if allowed.len() > FOLDERS_MAX && options.allowed.is_empty() || allowed.contains("") {
        allowed.retain(|prefix| prefix.starts_with('!'));
        allowed.insert(String::new());
    }
    let ProjectRef { path, target_branch: branch, .. } = &project;
    let folders: Vec<&str> = allowed.iter().map(|prefix| if prefix.is_empty() { "all files" } else { prefix }).collect();
    let when = if project.has_no_checks() { "WITHOUT A CHECK, unless the forge requires one" } else { "when the required checks pass" };
    screen.say(&format!("Partition default\n  merges into {branch} of {path} {when}"));
    screen.say(&format!("  may change: {}\n  accesses: {accesses}", folders.join(", ")));
    found.problems.iter().for_each(|problem| screen.say(&format!("  Warning: {problem}")));

    let mut words = ["partition", "set", "default", REASON].map(str::to_owned).to_vec();
    words.extend([format!("--project={path}"), format!("--branch={branch}")].into_iter().chain(layout.clone()));
    words.extend(allowed.iter().map(|prefix| format!("--allow={prefix}")));
    words.extend(options.checks.iter().map(|name| format!("--check={name}")).chain(project.has_no_checks().then(|| "--no-checks".into())));
    Ok(Plan { words, has_accesses: layout.is_some() })
}

/// The folders and files at the root that contain a deploy key.
fn deploy_folders(root: &Path) -> BTreeSet<String> {
    let paths = tracked(root, &["grep", "-zIliE", DEPLOY_KEYS], DEPLOY_FILES);
    let first = paths.iter().filter_map(|path| path.split_inclusive('/').next());
    first.filter(|prefix| shared::paths::check_prefix(prefix).is_ok()).map(str::to_owned).collect()
}

/// The paths that a Git command lists for these patterns. `git grep` fails if it finds nothing.
fn tracked(root: &Path, command: &[&str], patterns: &str) -> Vec<String> {
    let words: Vec<&str> = command.iter().copied().chain(["--"]).chain(patterns.split(' ')).collect();
    git(root, &words).unwrap_or_default().split_terminator('\0').map(str::to_owned).collect()
}
