//! Proposes a first rules file: for accesses, deploy jobs and on-call. It grants nothing without approval.

mod keys;
mod paths;

use std::fs::OpenOptions;
use std::io::Write;
use std::path::Path;

use model::rules::{FILE, Rules};
use serde::Serialize;
use serde_json::{Value, json};

use self::paths::{DeployPaths, ValueFile};
use super::checkout::Checkout;
use super::choice::Choice;
use crate::client::failure::{Failure, Kind};
use crate::screen::Screen;

const REVOKES: &str = r#"# Who may ask for what, and who approves. The first rule that fits a request decides.
# Muster refuses a request that no rule allows. Check this file with `muster rules check`.
rules:
  # A person may give up their own access.
  - name: give-up
    actions: [revoke]
    targets: ["*"]
    callers: [everyone]
    subjects: [self]

  # Operators and the approvers of a target may end any access to it.
  - name: remove
    actions: [revoke]
    targets: ["*"]
    callers: [operators, owners]
    subjects: ["*"]

"#;

const NO_DEPLOYS: &str = "  # No rule allows `muster set` or `muster rollback`, because no file for deploys qualifies.
  # Git must track such a file, and it must lie outside the folders of the CI and of the accesses.
";

/// The API token of deploy jobs, unless the caller names other jobs.
const JOB_TOKEN: &str = "deploy-jobs";

/// The repository and the people that the rules are for.
pub struct RulesFor<'a> {
    pub checkout: &'a Path,
    /// What the caller has found in the checkout already. It takes long to read a large one again.
    pub surveyed: Option<&'a Choice>,
    pub places: &'a [Value],
    /// The prefixes that the partitions may change. An empty one is the whole repository.
    pub allowed: &'a [String],
    /// Persons, or `group:NAME`. Without any, the rules that need approval are comments.
    pub approvers: &'a [String],
    /// Callers, as the file names them.
    pub jobs: &'a [Value],
    /// The callers who may change and hold a value at once, beside the operators.
    pub on_call: &'a [String],
    /// Says whether each member may read values, and propose changes. It is called only if there are files for deploys.
    pub members_read_values: &'a dyn Fn() -> Result<bool, Failure>,
}

impl RulesFor<'_> {
    fn grants(&self) -> String {
        let has_requires = self.places.iter().any(|place| !place["requires"].is_null());
        let requires = if has_requires { "\nrequires: [\"*\"]" } else { "" };
        let keys = |own: &str| format!("actions: [grant]\ntargets: [\"*\"]\n{own}\nroles: [\"*\"]{requires}");
        [
            self.with_approval(
                "A person may ask for their own access. One approver must agree, who is another person.",
                "ask",
                &keys("callers: [everyone]\nsubjects: [self]\nlongest: 90d"),
            ),
            self.with_approval(
                "An operator who has signed in may ask for any person, also without an end. Another person must approve that, too.",
                "give",
                &keys("callers: [operators]\nsubjects: [\"*\"]"),
            ),
        ]
        .concat()
    }

    fn changes(&self, DeployPaths { paths, except }: &DeployPaths, version_keys: &[String], is_open: bool) -> String {
        if paths.is_empty() {
            return NO_DEPLOYS.to_owned();
        }
        let except = if except.is_empty() { String::new() } else { format!("\nexcept: {}", list(except)) };
        let keys = |callers: &str| format!("callers: {callers}\npaths: {}{except}", list(paths));
        let on_call: Vec<&str> = ["operators"].into_iter().chain(self.on_call.iter().map(String::as_str)).collect();
        let (jobs, hint) = match self.jobs {
            [] => (list(&[format!("token:{JOB_TOKEN}")]), format!(" `muster token {JOB_TOKEN}` creates their token.")),
            named => (list(named), String::new()),
        };
        [
            rule(
                "In an incident, these persons may change, roll back and hold a value at once. Keep files with accesses out of all paths.",
                "on-call",
                &(keys(&list(&on_call)) + "\nhold: true"),
                "",
            ),
            rule(
                &format!("Deploy jobs set these keys without approval, but cannot roll back.{hint}"),
                "deploy-jobs",
                &format!("{}\nkeys: {}", keys(&jobs), list(version_keys)),
                "",
            ),
            self.propose(&keys("[everyone]"), is_open),
        ]
        .concat()
    }

    fn propose(&self, keys: &str, is_open: bool) -> String {
        let comment = "Every other person may propose a change, and read the harmless values, such as versions.";
        if is_open || self.approvers.is_empty() {
            return self.with_approval(comment, "propose", keys);
        }
        let comment = format!("{comment}\n  # To allow that, remove the # from these lines.");
        rule(&comment, "propose", &format!("{keys}\napprovers: {}", list(self.approvers)), "# ")
    }

    fn with_approval(&self, comment: &str, name: &str, keys: &str) -> String {
        if self.approvers.is_empty() {
            let comment = format!("{comment}\n  # To allow that, name the approvers, and remove the # from these lines.");
            return rule(&comment, name, &format!("{keys}\napprovers: [\"NAME\"]"), "# ");
        }
        rule(comment, name, &format!("{keys}\napprovers: {}", list(self.approvers)), "")
    }
}

/// `mark` stands before each line of the rule.
fn rule(comment: &str, name: &str, keys: &str, mark: &str) -> String {
    let keys = keys.replace('\n', &format!("\n  {mark}  "));
    format!("  # {comment}\n  {mark}- name: {name}\n  {mark}  {keys}\n\n")
}

fn list(items: &[impl Serialize]) -> String {
    format!("[{}]", items.iter().map(|item| json!(item).to_string()).collect::<Vec<_>>().join(", "))
}

#[derive(Debug, Serialize)]
pub struct FirstRules {
    content: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
    /// The files in the folders for deploys that no rule allows, because they name persons or give roles.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    files_with_persons: Vec<String>,
    #[serde(skip)]
    deploys: DeployPaths,
    #[serde(skip)]
    version_keys: Vec<String>,
    #[serde(skip)]
    is_open: bool,
    /// The file, if the command has written it.
    output: Option<String>,
}

impl FirstRules {
    /// Reads the checkout's files, and writes nothing.
    pub fn new(wanted: &RulesFor<'_>) -> Result<Self, Failure> {
        let wrong = |why: String| Failure::new(Kind::Usage, why);
        let checkout = Checkout::open(wanted.checkout).map_err(|why| wrong(format!("{}: {why}", wanted.checkout.display())))?;
        let with_persons = match wanted.surveyed {
            Some(choice) => choice.files_with_persons(),
            None => Choice::survey(wanted.checkout)?.files_with_persons(),
        };
        let files_with_persons = paths::outside_places(wanted.allowed, wanted.places, with_persons);
        let files = ValueFile::all(&checkout, wanted.allowed);
        let deploys = DeployPaths::of(wanted.allowed, wanted.places, &files_with_persons, &files);
        let version_keys = keys::of_versions(wanted.checkout, &checkout, &deploys);
        let is_open = !deploys.paths.is_empty() && (wanted.members_read_values)()?;
        let content = format!("{REVOKES}{}{}\n", wanted.grants(), wanted.changes(&deploys, &version_keys, is_open).trim_end());
        let rules = Rules::parse(&content).map_err(|problems| wrong(format!("the first rules are not valid: {}", problems.join("; "))))?;
        Ok(Self { content, warnings: rules.mistaken_teams(), files_with_persons, deploys, version_keys, is_open, output: None })
    }

    /// What the rules for deploys allow, as lines of a plan.
    pub fn describe(&self) -> Vec<String> {
        let mut lines = Vec::new();
        let DeployPaths { paths, except } = &self.deploys;
        if !paths.is_empty() {
            let except = if except.is_empty() { "" } else { ", except the files with accesses" };
            lines.push(format!("operators may change {}{except}", paths.join(", ")));
            lines.push(format!("deploy jobs may set only these keys there: {}", self.version_keys.join(", ")));
            lines.push(if self.is_open {
                "each member may propose changes there, and read the harmless values, such as versions".to_owned()
            } else {
                "members may neither read nor change values; --members-read-values lets them read and propose".to_owned()
            });
        }
        lines.extend(self.files_with_persons.iter().map(|path| format!("no deploy may change {path}, which names persons or gives roles")));
        lines
    }

    pub fn content(&self) -> &str {
        &self.content
    }

    /// Shows the rules, and writes them if they are accepted. Returns `None` if the checkout has rules: they are never replaced.
    pub fn propose(mut self, folder: &Path, is_accepted: impl FnOnce() -> bool, screen: &Screen) -> Result<Option<Self>, Failure> {
        let path = folder.join(FILE);
        let name = path.strip_prefix(".").unwrap_or(&path).display().to_string();
        if path.symlink_metadata().is_ok() {
            screen.say(&format!("{name} exists, and stays as it is.\n"));
            return Ok(None);
        }
        screen.say(&format!("Rules for {name}\n{}", self.content()));
        self.describe().iter().for_each(|line| screen.say(&format!("note: {line}")));
        self.warnings.iter().for_each(|warning| screen.say(&format!("warning: {warning}")));
        if is_accepted() {
            let file = OpenOptions::new().write(true).create_new(true).open(&path);
            file.and_then(|mut file| file.write_all(self.content.as_bytes()))
                .map_err(|why| Failure::new(Kind::Usage, format!("{name}: {why}")))?;
            self.output = Some(name);
        }
        Ok(Some(self))
    }

    /// What the user does next, if the file was written.
    pub fn next(&self) -> Option<String> {
        let steps = "muster rules on --reason 'Require approvals'";
        Some(format!(
            "Wrote {}. It has no effect yet. Adapt it, commit it to the target branch, and then run:\n  {steps}",
            self.output.as_ref()?
        ))
    }
}
