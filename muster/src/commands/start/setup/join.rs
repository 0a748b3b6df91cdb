//! Adds the repository of a checkout to a Muster that works for other repositories.

pub mod server;

use std::collections::BTreeSet;

use adapters::forge::ProjectRef;
use api::ops::orders::{ListPartitions, ListRules};
use api::ops::partitions::{Advice, PartitionList, PartitionView};
use model::rules::FILE;
use serde_json::json;

use super::forge::ChosenForge;
use super::partition::{self, AccessLayout, Plan};
use super::{DRY_RUN, Setup, asking, calls, confirm, first_commands, known};
use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::phrases::sentences;
use crate::commands::base::send_order::ask;
use crate::commands::base::shell;
use crate::remote::Remote;
use crate::screen::Screen;

/// Leaves room for a number in the name of a partition.
const NAME_MAX: usize = 60;
const ONE_TOKEN: &str = "Muster has one token for all its repositories, so the user of that token must be able to write to this one.";
pub const TOKEN_STAYS: &str = "FORGE_TOKEN is NOT stored. To replace Muster's token, run `muster setup` in the checkout of its first repository. \
     If that one is removed, change forge_token in muster.toml.";

pub struct Join<'j> {
    pub client: &'j Client,
    pub options: &'j Setup,
    pub remote: &'j Remote,
    pub project: ProjectRef,
    /// `None`: only the server has a token.
    pub forge: Option<&'j ChosenForge>,
    /// The commands that the user runs before the first request.
    pub start: Vec<String>,
    pub screen: &'j Screen,
}

impl Join<'_> {
    /// `remember` lets later commands find the server. It runs when the server has the repository. A second run continues an interrupted one.
    pub async fn run(&self, remember: impl FnOnce() -> Result<(), Failure>) -> Result<(), Failure> {
        let Self { client, options, remote, screen, .. } = *self;
        let PartitionList { partitions: all, .. } = ask(client, &ListPartitions {}).await?.typed;
        let known = self.known(&all).await?;
        let name = known.map_or_else(|| free_name(&self.project.path, &all), |known| known.partition.clone());
        let mut plan = None;
        match known {
            Some(known) if known.closed_at.is_some() => {
                let why = format!("this repository has the partition {name}, which is closed");
                return Err(Failure::new(Kind::No, why).then(&format!("To open it: muster partition set {name} --closed false -m REASON")));
            }
            Some(known) => known::say_that_it_stays(known, screen),
            None => plan = Some(self.plan(&name, &all).await?),
        }
        if options.dry_run {
            screen.say(DRY_RUN);
            return Ok(());
        }
        if let Some(plan) = &plan {
            confirm(options)?;
            // A second run makes no plan for a partition that exists, so the file comes first.
            partition::write_files(plan, remote, screen);
            calls::apply(client, plan).await?;
        }
        remember()?;
        let mut adopted = Ok(());
        if let Some(plan) = &plan {
            adopted = calls::adopt(client, plan, screen).await;
        } else if known.is_some_and(|known| !known.access_paths().is_empty()) {
            // In a partition that is in use, an entry without a record is for an operator to judge.
            match calls::first_target(client, &name).await? {
                None => adopted = calls::adopt_in(client, &name, screen).await,
                Some(_) => screen.say(&format!("  `muster drift --partition {name}` shows whether all its accesses are recorded.")),
            }
        }
        let examined = calls::examine(client, screen).await;
        self.say_next_steps(&name, plan.as_ref()).await?;
        adopted.map_err(|failure| failure.then(&format!("Run `muster adopt --partition {name}` again."))).and(examined)
    }

    /// The partition of this repository, also under its earlier name.
    async fn known<'p>(&self, all: &'p [PartitionView]) -> Result<Option<&'p PartitionView>, Failure> {
        let named = calls::partition_of(all, &self.project.path);
        let (None, Some(forge)) = (named, self.forge) else { return Ok(named) };
        let id = forge.preflight(&self.project).await.map_err(with_hint_at_rights)?.project_id.to_string();
        Ok(all.iter().find(|one| one.project_id.as_ref() == Some(&id)).and_then(|one| calls::partition_of(all, &one.project)))
    }

    async fn plan(&self, name: &str, all: &[PartitionView]) -> Result<Plan, Failure> {
        let Self { client, options, remote, screen, .. } = *self;
        let others = Vec::from_iter(all.iter().map(|one| one.project.as_str()).collect::<BTreeSet<_>>());
        screen.say(&format!("{} joins the Muster of {}, as the partition {name}.", self.project.path, others.join(", ")));
        let examined = partition::examine(self.project.clone(), remote, self.forge).await?;
        let mut plan = partition::propose(&options.partition, remote, examined, asking(options), screen)?;
        name.clone_into(&mut plan.partition);
        plan.requires_rules = !ask(client, &ListRules::default()).await?.typed.rule_sets.is_empty();
        let mut advice = self.rehearse(&plan).await?;
        if let Some(target) = advice.clashes.first()
            && let Some(choice) = &mut plan.choice
            && matches!(plan.layout, AccessLayout::Places(_))
        {
            screen.say(&format!("  targets: all get the prefix {name}-, such as {name}-{target}, because another repository has {target}"));
            screen.say("    The examples above do not have this prefix yet. Requests and rules need it.");
            choice.add_prefix(&format!("{name}-"));
            plan.layout = AccessLayout::Places(choice.taken().iter().map(|place| json!(place)).collect());
            advice = self.rehearse(&plan).await?;
        }
        if !advice.clashes.is_empty() {
            let why = format!("nothing was done, because another repository has the same targets, such as {}", advice.clashes.join(", "));
            return Err(Failure::new(Kind::No, why).then(&format!(
                "A revoke would change only that repository. In the file of the places, give each target a prefix, such as \
                 `target: \"{name}-{{target_key}}\"`, also in `except` and `requires`. Then run this command again."
            )));
        }
        if plan.requires_rules {
            screen.say(&format!("  rules: this Muster has rules, so the repository accepts no request until it has its own {FILE}"));
        }
        advice.warnings.retain(|warning| !plan.warnings.contains(warning));
        sentences("  Warning", &advice.warnings, screen);
        Ok(plan)
    }

    async fn rehearse(&self, plan: &Plan) -> Result<Advice, Failure> {
        let answer = calls::rehearse(self.client, plan).await?;
        // An answer with `before` is about a partition that another command has created meanwhile.
        if answer.before.is_some() {
            return Err(Failure::new(Kind::No, "nothing was done, because the partitions have changed; run this command again"));
        }
        if answer.after.is_none_or(|after| after.project_id.is_none()) {
            let why = format!("nothing was done, because the server cannot read {} on its forge", plan.project.path);
            return Err(Failure::new(Kind::Unavailable, why)
                .then(&format!("`muster doctor` shows whether the forge works. If it does, check the rights. {ONE_TOKEN}")));
        }
        Ok(answer.more)
    }

    async fn say_next_steps(&self, name: &str, plan: Option<&Plan>) -> Result<(), Failure> {
        let screen = self.screen;
        screen.say(&format!("\nMuster is set up for {}.", self.project.path));
        let sets = ask(self.client, &ListRules { partition: Some(name.to_owned()) }).await?.typed.rule_sets;
        if sets.iter().any(|set| set.commit_sha.is_empty()) {
            screen.say(&format!(
                "It accepts no request until {} has a valid {FILE}. Muster finds that file by itself.",
                self.project.target_branch
            ));
            if !self.remote.root.join(FILE).exists() {
                let command = match (&self.options.stack, self.forge) {
                    (Some(stack), _) => format!("muster setup --team --stack {}", shell::quoted(stack)),
                    (None, Some(_)) => "muster setup --team".to_owned(),
                    // `--team` needs the settings of the server.
                    (None, None) => "muster init --approver NAME".to_owned(),
                };
                screen.say(&format!("Write first rules, and commit them:\n  {command}"));
            }
        }
        let mut commands = self.start.clone();
        let grant_arguments = calls::grant_arguments(self.client, name).await?;
        // A grant creates an unknown target only in the partition `default`.
        if grant_arguments.is_none() && plan.is_some_and(|plan| matches!(plan.layout, AccessLayout::FileForEach(_))) {
            commands.push(format!("muster target set TARGET --partition {name} -m REASON"));
        }
        commands.extend(first_commands(plan, grant_arguments));
        screen.say(&format!("To send a request from this checkout:\n  {}", commands.join("\n  ")));
        Ok(())
    }
}

/// More rights do not help while the forge fails.
fn with_hint_at_rights(failure: Failure) -> Failure {
    if failure.kind() == Kind::Unavailable { failure } else { failure.then(ONE_TOKEN) }
}

/// The last name of the project, with a number if a partition has that name.
fn free_name(project: &str, all: &[PartitionView]) -> String {
    let last = project.rsplit('/').next().unwrap_or(project).to_lowercase();
    let words: Vec<&str> = last.split(|one: char| !one.is_ascii_alphanumeric()).filter(|word| !word.is_empty()).collect();
    let mut base = if words.is_empty() { "repository".to_owned() } else { words.join("-") };
    base.truncate(NAME_MAX);
    let mut name = base.clone();
    let mut number = 1;
    while name == calls::PARTITION || all.iter().any(|one| one.partition.eq_ignore_ascii_case(&name)) {
        number += 1;
        name = format!("{base}-{number}");
    }
    name
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_forge_that_fails_gives_no_hint_at_rights() {
        let has_hint = |kind| with_hint_at_rights(Failure::new(kind, "no")).message().contains(ONE_TOKEN);
        assert_eq!([Kind::Unavailable, Kind::Usage].map(has_hint), [false, true]);
    }

    #[test]
    fn a_new_partition_never_takes_the_name_of_another_one() {
        let all = ["Infra", "infra-2"].map(|name| PartitionView { partition: name.to_owned(), ..PartitionView::default() });
        for (project, name) in [("b/infra", "infra-3"), ("a/default", "default-2"), ("a/b/.Web.Site", "web-site"), ("a/_", "repository")] {
            assert_eq!(free_name(project, &all), name);
        }
    }
}
