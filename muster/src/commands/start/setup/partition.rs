//! Proposes the partition for a checkout.

use std::collections::BTreeSet;
use std::io::Write;
use std::path::PathBuf;

use adapters::forge::{CiSigns, Preflight, ProjectRef};
use clap::Args;
use model::paths::{contains, is_allowed};
use model::settings::apply_checks::ATLANTIS_APPLY;
use model::settings::required_checks;
use serde_json::{Value, json};

use super::forge::ChosenForge;
use super::{exclusions, generated, titles, unpushed, wrong};
use crate::client::failure::Failure;
use crate::commands::base::folders::Checkout;
use crate::commands::base::phrases::{counted, partition_option};
use crate::commands::base::places_file::PlacesFile;
use crate::commands::base::survey::choice::{Asking, Choice};
use crate::commands::base::survey::{self, PLACES_FILE};
use crate::remote::Remote;
use crate::screen::Screen;

const FILE_FOR_EACH_ACCESS: &str = "access/{target_key}/{subject_id}.json";
/// With more folders, the whole repository is proposed.
const FOLDERS_MAX: usize = 50;

#[derive(Debug, Args)]
#[command(next_help_heading = "The partition")]
pub struct Options {
    /// Path of the project on the forge [default: from the Git remote]
    #[arg(long)]
    project: Option<String>,
    /// Target branch [default: the remote's default branch]
    #[arg(long)]
    branch: Option<String>,
    /// A file with the places of the accesses [default: muster-places.yaml, or else Muster proposes them]
    #[arg(long, value_name = "FILE", requires = "allowed")]
    places: Option<PathBuf>,
    /// A folder or file that requests may change; repeat the option for several [default: those with deploy files]
    #[arg(long = "allow", value_name = "PREFIX")]
    allowed: Vec<String>,
    /// A check that must pass besides those that the forge requires; repeat the option for several
    #[arg(long = "check", value_name = "NAME")]
    checks: Vec<String>,
    /// Wait for no check, and merge also over a red one, unless the forge requires it
    #[arg(long, conflicts_with = "checks")]
    no_checks: bool,
}

impl Options {
    pub fn project(&self, remote: &Remote, forge: &ChosenForge) -> Result<ProjectRef, Failure> {
        self.project_or(remote, &forge.project)
    }

    /// `path`: that of the remote on its forge.
    pub fn project_or(&self, remote: &Remote, path: &str) -> Result<ProjectRef, Failure> {
        let branch = self.branch.clone().or_else(|| remote.branch());
        let branch = branch.ok_or_else(|| wrong("the checkout does not show the target branch; name it with --branch"))?;
        let required_checks = required_checks::of_options(&self.checks, self.no_checks);
        Ok(ProjectRef { required_checks, ..ProjectRef::new(self.project.as_deref().unwrap_or(path), None, branch) })
    }
}

/// Where the partition keeps accesses.
pub enum AccessLayout {
    Places(Vec<Value>),
    FileForEach(&'static str),
    None,
}

pub struct Plan {
    pub partition: String,
    /// The partition accepts no request without rules.
    pub requires_rules: bool,
    pub project: ProjectRef,
    pub allowed: Vec<String>,
    pub layout: AccessLayout,
    pub no_access: Vec<String>,
    pub generated: Vec<String>,
    pub message_template: Option<&'static str>,
    /// For the places file, if the checkout has none yet.
    pub choice: Option<Choice>,
    /// A file and a key that a deploy could set.
    pub example: Option<(String, String)>,
    pub warnings: Vec<String>,
    /// Asks for a push, if the places read files that the forge lacks.
    pub unpushed: Option<String>,
}

/// Checks the project on the forge, and prints the proposal for the partition `default`. It changes nothing.
pub async fn plan(options: &Options, remote: &Remote, forge: &ChosenForge, asking: Asking<'_>, screen: &Screen) -> Result<Plan, Failure> {
    let project = options.project(remote, forge)?;
    let mut examined = examine(project, remote, Some(forge)).await?;
    examined.warnings.extend(forge.branch_in_the_way(&examined.project, super::calls::PARTITION).await.map(|cause| cause.to_string()));
    propose(options, remote, examined, asking, screen)
}

/// A project with its checks.
pub struct Examined<'r> {
    project: ProjectRef,
    checkout: Checkout<'r>,
    warnings: Vec<String>,
}

/// `forge` is `None` if only the server has a token.
pub async fn examine<'r>(mut project: ProjectRef, remote: &'r Remote, forge: Option<&ChosenForge>) -> Result<Examined<'r>, Failure> {
    let Some(forge) = forge else { return Ok(Examined { project, checkout: Checkout::read(&remote.root, None), warnings: Vec::new() }) };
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
    Ok(Examined { project, checkout, warnings: [found.problems, found.warnings].concat() })
}

pub fn propose(options: &Options, remote: &Remote, examined: Examined<'_>, asking: Asking<'_>, screen: &Screen) -> Result<Plan, Failure> {
    let Examined { project, checkout, mut warnings } = examined;
    let (PlacesFile { places, no_access }, choice) = places(options, remote, &checkout, asking, screen)?;
    let listing = exclusions::listing_of(&places);
    let generated = generated_paths(options, remote, &checkout, &places, asking);
    let mut deploy_files = checkout.deploy_files();
    deploy_files.retain(|path| !generated.iter().any(|prefix| contains(prefix, path)));
    let mut allowed = typed_prefixes(options, remote);
    if allowed.is_empty() {
        allowed = deploy_files.iter().filter_map(|path| path.split_inclusive('/').next()).map(str::to_owned).collect();
    }
    let (layout, accesses) = layout(options, remote, places, &mut allowed);
    let needed = allowed.clone();
    if allowed.len() > FOLDERS_MAX && options.allowed.is_empty() || allowed.contains("") {
        allowed.retain(|prefix| prefix.starts_with('!'));
        allowed.insert(String::new());
    }
    let of_ci = checkout.exclusions(&allowed, &needed);
    if checkout.ci_files.iter().any(|path| path.starts_with("atlantis.")) && !options.checks.iter().any(|name| name == ATLANTIS_APPLY) {
        warnings.push(format!(
            "Atlantis applies before the merge, and refuses a merged change. Unless the forge requires its check, add \
             --check {ATLANTIS_APPLY}. On GitLab, approve a merge request only after its apply"
        ));
    }
    let mut left_out = exclusions::Causes::new();
    if options.allowed.is_empty() {
        exclusions::check(listing.as_ref(), &of_ci)?;
        allowed.extend(of_ci.keys().map(|part| format!("!{part}")));
        let open = Vec::from_iter(allowed.clone());
        let of_bots = generated.iter().filter(|prefix| is_allowed(prefix, &open) && exclusions::can_exclude(listing.as_ref(), prefix));
        allowed.extend(of_bots.map(|prefix| format!("!{prefix}")));

        left_out.extend(checkout.omitted_folders().into_iter().filter(|(folder, _)| !is_allowed(folder, &open)));
        left_out.extend(of_ci);
    } else {
        warnings.extend(exclusions::warnings(listing.as_ref(), &of_ci));
    }
    let allowed: Vec<String> = allowed.into_iter().collect();
    deploy_files.retain(|path| is_allowed(path, &allowed));
    let unpushed = unpushed::find(remote, &project.target_branch, listing.as_ref(), &deploy_files);
    warnings.extend(unpushed.of_all);

    let when = if project.ignores_checks() {
        "WITHOUT A CHECK, unless the forge requires one"
    } else if project.expects_no_ci() {
        "at once, until the repository gets a CI; then each check must pass"
    } else {
        "when the required checks pass"
    };
    screen.say(&format!("Plan\n  merges into {} of {} {when}", project.target_branch, project.path));
    screen.say(&format!("  may change: {}\n  accesses: {accesses}", in_words(&allowed)));
    for (part, file) in &left_out {
        screen.say(&format!("  left out: {}", exclusions::in_words(part, file)));
    }
    if !generated.is_empty() {
        screen.say(&format!("  generated: {}; others, such as a bot, may change these files on Muster's branches", generated.join(", ")));
    }
    let title_check = titles::checked_by(&remote.root, &checkout.ci_files);
    if let Some(file) = &title_check {
        screen.say(&format!("  titles: \"{}\", because {file} asks for Conventional Commits", titles::TEMPLATE));
    }
    for warning in &warnings {
        screen.say(&format!("  Warning: {warning}"));
    }
    let example = checkout.example(&deploy_files);
    Ok(Plan {
        partition: "default".to_owned(),
        requires_rules: false,
        project,
        allowed,
        layout,
        no_access,
        generated,
        message_template: title_check.map(|_| titles::TEMPLATE),
        choice,
        example,
        warnings,
        unpushed: unpushed.of_places,
    })
}

/// A path that `--allow` names is for requests.
fn generated_paths(options: &Options, remote: &Remote, checkout: &Checkout<'_>, places: &[Value], asking: Asking<'_>) -> Vec<String> {
    let listing = exclusions::listing_of(places);
    let layout = model::access_layout::AccessLayout { path_template: FILE_FOR_EACH_ACCESS.to_owned(), listing };
    let mut found = generated::paths(&remote.root, &checkout.ci_files, &layout);
    found.retain(|prefix| !typed_prefixes(options, remote).iter().any(|typed| contains(prefix, typed)));
    if !found.is_empty() && asking.is_some_and(|ask| !ask(&format!("Let a bot update the generated files in {}", found.join(", ")))) {
        found.clear();
    }
    found
}

/// Writes the places, and a proposal for the services. The partition works without these files, so no error stops the setup.
pub fn write_files(plan: &Plan, remote: &Remote, screen: &Screen) {
    if let Err(failure) = survey::services::offer(&remote.root, || true, screen) {
        screen.say(&format!("Warning: {}", failure.message()));
    }

    let Some(choice) = &plan.choice else { return };
    let file = std::fs::File::create_new(remote.root.join(PLACES_FILE));
    screen.say(&match file.and_then(|mut file| file.write_all(choice.file().as_bytes())) {
        Ok(()) => format!(
            "Wrote {PLACES_FILE}; commit it. After you have edited it, run:\n  \
             muster partition set {} --places {PLACES_FILE} -m REASON\n  muster adopt{} -m REASON",
            plan.partition,
            partition_option(&plan.partition)
        ),
        Err(why) => format!("Warning: Muster cannot write {PLACES_FILE} ({why}). `muster init` writes it again."),
    });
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

/// The places of `--places`, of the checkout's file, or those that the person chooses now. In the last case, also that choice.
fn places(
    options: &Options,
    remote: &Remote,
    checkout: &Checkout<'_>,
    asking: Asking<'_>,
    screen: &Screen,
) -> Result<(PlacesFile, Option<Choice>), Failure> {
    if let Some(file) = &options.places {
        return Ok((PlacesFile::of_option(file)?, None));
    }
    let file = remote.root.join(PLACES_FILE);
    if file.symlink_metadata().is_ok() {
        screen.say(&format!("{PLACES_FILE} exists, so Muster proposes no places."));
        return Ok((PlacesFile::read(&file)?, None));
    }
    // With --allow, Muster adds no exclusion.
    let objection = |place: &Value| if options.allowed.is_empty() { exclusions::objection(checkout, place) } else { None };
    let choice = Choice::make_with_objections(&remote.root, None, &objection, asking, screen)?;
    let chosen = PlacesFile { places: choice.taken().iter().map(|place| json!(place)).collect(), no_access: Vec::new() };
    Ok((chosen, if choice.found.is_empty() { None } else { Some(choice) }))
}

/// The layout with its description. It adds the folders of the accesses to `allowed`.
fn layout(options: &Options, remote: &Remote, places: Vec<Value>, allowed: &mut BTreeSet<String>) -> (AccessLayout, String) {
    if !places.is_empty() {
        if options.places.is_none() {
            allowed.extend(survey::prefixes(&places));
        }
        let file = options.places.as_ref().map_or_else(|| PLACES_FILE.to_owned(), |file| file.display().to_string());
        let words = format!("in {} of {file}; Muster records the existing ones", counted(places.len(), "place"));
        return (AccessLayout::Places(places), words);
    }
    if allowed.is_empty() || remote.root.join("access").is_dir() {
        allowed.insert("access/".to_owned());
        return (AccessLayout::FileForEach(FILE_FOR_EACH_ACCESS), format!("one file for each, {FILE_FOR_EACH_ACCESS}"));
    }
    (AccessLayout::None, "none found, so Muster takes only `muster set` and `muster submit`".to_owned())
}

fn in_words(allowed: &[String]) -> String {
    let included = allowed.iter().filter(|prefix| !prefix.starts_with('!'));
    let included: Vec<&str> = included.map(|prefix| if prefix.is_empty() { "all files" } else { prefix }).collect();
    let excluded: Vec<&str> = allowed.iter().filter_map(|prefix| prefix.strip_prefix('!')).collect();
    if excluded.is_empty() { included.join(", ") } else { format!("{}, except {}", included.join(", "), excluded.join(", ")) }
}
