//! Writes the first rules into the checkout, and turns rules on in each repository of the server.

use std::collections::BTreeMap;
use std::io::Write;
use std::path::{Path, PathBuf};

use api::ops::orders::{ListPartitions, ListRules, SetRules};
use api::ops::partitions::PartitionView;
use model::rules::{FILE, Rules};
use serde_json::{Value, json};

use super::questions::Questions;
use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::orders::Signed;
use crate::commands::base::phrases::sentences;
use crate::commands::base::send_order::{ask, order};
use crate::commands::base::survey::first_rules::{FirstRules, RulesFor};
use crate::commands::start::setup::wrong;
use crate::remote::Remote;
use crate::screen::Screen;

pub struct RulesPlan {
    /// The partitions of the checkout's branch. There is at least one.
    pub own: Vec<PartitionView>,
    /// By their names for people.
    branches: BTreeMap<String, Branch>,
    new_file: Option<NewFile>,
}

struct Branch {
    /// A partition whose rules are off.
    unruled: Option<String>,
    has_valid_file: bool,
}

struct NewFile {
    path: PathBuf,
    rules: FirstRules,
    approver: String,
    /// The API tokens that may deploy.
    tokens: String,
}

fn branch_of(partition: &PartitionView) -> String {
    format!("{} of {}", partition.target_branch, partition.project)
}

fn switch(partition: &str) -> SetRules {
    SetRules { partition: partition.to_owned(), on: true, await_file: true }
}

fn signed(dry_run: bool) -> Signed {
    Signed { reason: "muster setup --team".to_owned(), dry_run }
}

impl RulesPlan {
    /// It fails if rules cannot be turned on in one of the repositories.
    pub async fn read(client: &Client, remote: &Remote, project: &str) -> Result<Self, Failure> {
        let mut all = ask(client, &ListPartitions {}).await?.typed.partitions;
        all.retain(|one| one.closed_at.is_none());
        let sets = ask(client, &ListRules::default()).await?.typed.rule_sets;
        let mut branches = BTreeMap::new();
        for one in &all {
            let branch = branches.entry(branch_of(one)).or_insert(Branch { unruled: None, has_valid_file: false });
            match sets.iter().find(|set| set.partition == one.partition) {
                Some(set) => branch.has_valid_file |= !set.commit_sha.is_empty(),
                None => branch.unruled = Some(one.partition.clone()),
            }
        }
        for (name, branch) in &mut branches {
            let Some(partition) = &branch.unruled else { continue };
            let tried = order(client, &switch(partition), &signed(true)).await.map_err(|failure| {
                let why = failure.message();
                Failure::new(failure.kind(), format!("nothing was done, because Muster cannot turn rules on for {name}: {why}"))
            })?;
            branch.has_valid_file = tried.typed.after.is_some_and(|after| !after.commit_sha.is_empty());
        }
        Ok(Self { own: of_checkout(all, remote, project)?, branches, new_file: None })
    }

    pub fn organization(&self) -> &str {
        self.own[0].project.split('/').next().unwrap_or_default()
    }

    /// Rules that exist, in the checkout or on the branch, are never replaced.
    pub fn propose(
        &mut self,
        remote: &Remote,
        approver: Option<String>,
        api_tokens: &[String],
        asking: &Questions<'_>,
    ) -> Result<(), Failure> {
        let path = remote.root.join(FILE);
        if self.branches[&branch_of(&self.own[0])].has_valid_file || path.symlink_metadata().is_ok() {
            if asking.options.members_read_values && !has_propose(&path) {
                let why = format!("nothing was done, because --members-read-values changes no {FILE} that exists");
                return Err(wrong(why).then("Add the rule `propose` to that file, or remove the # from its lines."));
            }
            return Ok(());
        }
        let advice = "Write the first rules with `muster init --approver NAME`, and run this command again.";
        let approver =
            approver.ok_or_else(|| wrong("nothing was done, because the operators are no group that can approve").then(advice))?;
        let places: Vec<Value> = self.own.iter().flat_map(places_of).collect();
        let mut allowed: Vec<String> = self.own.iter().flat_map(|one| one.allowed_prefixes.clone()).collect();
        // A folder that was split off is excluded in one partition, and allowed in another.
        allowed.retain(|prefix| !self.own.iter().flat_map(|one| &one.allowed_prefixes).any(|other| *prefix == format!("!{other}")));
        let jobs: Vec<Value> = api_tokens.iter().map(|name| json!(format!("token:{name}"))).collect();
        let approvers = std::slice::from_ref(&approver);
        let rules = FirstRules::new(&RulesFor {
            surveyed: None,
            checkout: &remote.root,
            places: &places,
            allowed: &allowed,
            approvers,
            jobs: &jobs,
            on_call: &[],
            members_read_values: &|| asking.members_read_values(),
        })?;
        let tokens = if api_tokens.is_empty() { "deploy-jobs".to_owned() } else { api_tokens.join(", ") };
        self.new_file = Some(NewFile { path, rules, approver, tokens });
        Ok(())
    }

    pub fn has_work(&self) -> bool {
        self.new_file.is_some() || self.branches.values().any(|branch| branch.unruled.is_some())
    }

    pub fn describe(&self) -> Vec<String> {
        let file = self.new_file.iter().map(|file| format!("writes {FILE}, in which {} approves", file.approver));
        let branches = self.branches.iter().map(|(name, branch)| match (&branch.unruled, branch.has_valid_file) {
            (Some(_), true) => format!("turns rules on for {name}, from the {FILE} that it has"),
            (Some(_), false) => format!("turns rules on for {name}: it ACCEPTS NO REQUEST until it has {FILE}"),
            (None, true) => format!("keeps the rules of {name}"),
            (None, false) => format!("{name} still waits for its rules"),
        });
        file.chain(self.new_file.iter().flat_map(|file| file.rules.describe())).chain(branches).collect()
    }

    pub fn write(&self) -> Result<(), Failure> {
        let Some(NewFile { path, rules, .. }) = &self.new_file else { return Ok(()) };
        let written = std::fs::File::create_new(path).and_then(|mut file| file.write_all(rules.content().as_bytes()));
        written.map_err(|why| wrong(format!("cannot write {}: {why}", path.display())))
    }

    pub async fn turn_on(&self, client: &Client, screen: &Screen) -> Result<(), Failure> {
        for partition in self.branches.values().filter_map(|branch| branch.unruled.as_deref()) {
            let done = order(client, &switch(partition), &signed(false)).await?;
            sentences("Warning", &done.typed.more.warnings, screen);
        }
        Ok(())
    }

    pub fn steps(&self) -> Vec<String> {
        let own = branch_of(&self.own[0]);
        let step = |name: &String| match (*name == own, &self.new_file) {
            (true, Some(NewFile { tokens, .. })) => format!(
                "Read {FILE}, and commit it to {name}. Muster takes it within a minute.\n\
                 API tokens that may deploy: {tokens}. Add your other tokens and CI jobs to the rule deploy-jobs.\n\
                 A program that grants or revokes needs a rule of its own."
            ),
            (true, None) => format!("Run `muster rules check`, and commit your {FILE} to {name}."),
            (false, _) => format!("Commit rules to {name}. This command writes them, if you run it in a checkout of that branch."),
        };
        self.branches.iter().filter(|(_, branch)| !branch.has_valid_file).map(|(name, _)| step(name)).collect()
    }
}

fn has_propose(path: &Path) -> bool {
    Rules::parse(&crate::input::unicode(path).unwrap_or_default()).is_ok_and(|rules| rules.named("propose").is_some())
}

/// For a template, only its paths: the rules must keep other changes out of these files.
fn places_of(partition: &PartitionView) -> Vec<Value> {
    match &partition.places {
        Some(Value::Array(places)) => places.clone(),
        _ => partition.access_paths().iter().map(|path| json!({ "path": path })).collect(),
    }
}

/// Of several branches of the repository, it takes the one that is checked out, else the default branch.
fn of_checkout(mut all: Vec<PartitionView>, remote: &Remote, project: &str) -> Result<Vec<PartitionView>, Failure> {
    all.retain(|one| one.project.eq_ignore_ascii_case(project));
    let current = crate::remote::git(&remote.root, &["branch", "--show-current"]).ok();
    let usual = remote.branch();
    let rank = |one: &&PartitionView| (Some(&one.target_branch) == current.as_ref(), Some(&one.target_branch) == usual.as_ref());
    let Some(own) = all.iter().max_by_key(rank).map(branch_of) else {
        let why = format!("nothing was done, because this Muster has no partition for {project}");
        return Err(Failure::new(Kind::No, why)
            .then("Run `muster setup` without --team first. If the partition has another name for it, add --project."));
    };
    all.retain(|one| branch_of(one) == own);
    Ok(all)
}
