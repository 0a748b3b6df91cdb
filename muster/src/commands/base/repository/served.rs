//! The repositories of the server.

use std::collections::BTreeMap;

use api::StatusView;
use api::ops::orders::ListPartitions;
use api::repositories::{Repositories, RepositoryPart, TargetHome};
use model::ids::TargetKey;
use model::no_target::NO_TARGET;
use serde_json::Value;

use super::{DEFAULT_PARTITION, Label, wrong};
use crate::client::failure::Failure;
use crate::client::{Call, Client};
use crate::commands::base::send_order::ask;
use crate::remote;

#[derive(Default)]
pub struct Served(pub(super) Repositories);

impl Served {
    /// It is empty for a caller whose IAM policy allows only requests.
    pub async fn read(client: &Client, target: Option<&str>) -> Result<Self, Failure> {
        let failure = match Self::by_api(client, target).await {
            Ok(served) => return Ok(served),
            Err(failure) => failure,
        };
        if failure.name().is_empty()
            && client.invokes_functions().await
            && let Ok(served) = Self::for_operator(client).await
        {
            return Ok(served);
        }
        if failure.is_denied_by_gateway() { Ok(Self::default()) } else { Err(failure) }
    }

    /// A command that already has its answer does not fail for the name of a repository.
    pub async fn for_labels(client: &Client) -> Self {
        Self::by_api(client, None).await.unwrap_or_default()
    }

    async fn by_api(client: &Client, target: Option<&str>) -> Result<Self, Failure> {
        // The request itself reports an invalid target.
        let valid = target.filter(|target| TargetKey::parse(*target).is_ok());
        let query = Vec::from_iter(valid.map(|target| ("target", target.to_owned())));
        match client.read::<Repositories>(Call { query, ..Call::get("/repositories") }).await {
            Err(failure) if failure.is_denied_by_gateway() => {}
            answer => return Ok(Self(answer?.typed)),
        }
        let status = client.read::<StatusView>(Call::get("/status")).await?.typed;
        Ok(Self::without_targets(
            None,
            status.partitions.into_iter().map(|one| RepositoryPart {
                partition: one.partition,
                repository: one.project,
                branch: one.target_branch,
                folders: vec![String::new()],
                ..RepositoryPart::default()
            }),
        ))
    }

    /// Also works for an operator who has only AWS rights.
    pub async fn for_operator(client: &Client) -> Result<Self, Failure> {
        let listed = ask(client, &ListPartitions {}).await?.typed;
        let removed = listed.removed.into_iter().map(|one| (one, true));
        Ok(Self::without_targets(
            Some(listed.forge_url),
            listed.partitions.into_iter().map(|one| (one, false)).chain(removed).map(|(one, is_removed)| RepositoryPart {
                is_removed,
                former_names: one.former_projects,
                has_accesses: one.path_template.is_some() || one.places.is_some() || one.entry_template.is_some(),
                folders: if one.closed_at.is_some() { Vec::new() } else { one.allowed_prefixes },
                partition: one.partition,
                repository: one.project,
                branch: one.target_branch,
                target_key: None,
            }),
        ))
    }

    /// Only the branch of the partition `default` is known to take changes without a target.
    fn without_targets(forge_url: Option<String>, parts: impl Iterator<Item = RepositoryPart>) -> Self {
        let mut partitions: Vec<RepositoryPart> = parts.collect();
        let default = partitions.iter().find(|part| part.partition == DEFAULT_PARTITION).map(branch_of);
        for part in &mut partitions {
            if Some(branch_of(part)) == default {
                part.target_key = Some(NO_TARGET.to_owned());
            }
        }
        Self(Repositories { partitions, forge_url, target: None })
    }

    pub fn has_several_branches(&self) -> bool {
        self.0.partitions.windows(2).any(|pair| branch_of(&pair[0]) != branch_of(&pair[1]))
    }

    /// One target for each open branch.
    pub fn branch_targets(&self) -> Vec<&str> {
        let open = self.0.partitions.iter().filter(|part| is_open(part));
        let targets: BTreeMap<_, &str> = open.filter_map(|part| Some((branch_of(part), part.target_key.as_deref()?))).collect();
        targets.into_values().collect()
    }

    /// The open partitions on the branch of this one.
    pub fn on_branch_of(&self, partition: &str) -> Vec<String> {
        let branch = self.part(partition).map(branch_of);
        let open = self.0.partitions.iter().filter(|part| is_open(part));
        open.filter(|part| Some(branch_of(part)) == branch).map(|part| part.partition.clone()).collect()
    }

    pub(super) fn names(&self) -> Vec<&str> {
        let mut names: Vec<&str> = self.0.partitions.iter().filter(|part| !part.is_removed).map(|part| part.repository.as_str()).collect();
        names.sort_by_key(|name| name.to_lowercase());
        names.dedup_by_key(|name| name.to_lowercase());
        names
    }

    /// The repository for `OWNER/NAME`, `HOST/OWNER/NAME` or an address.
    pub(super) fn find(&self, typed: &str) -> Result<&str, Failure> {
        let path = remote::bare_path(typed);
        let has_host = path.split_once('/').is_some_and(|(first, _)| first.contains(['.', ':']));
        let mut found = self.with_path(path);
        if found.is_none() && has_host {
            found = self.at_address(typed).or_else(|| self.at_address(&format!("https://{path}")));
        }
        found.ok_or_else(|| match &self.names()[..] {
            [] => wrong(format!("Muster lists no repository, so it cannot find {typed}; on AWS, you need the stack's CallerPolicy")),
            names => wrong(format!("Muster has no repository {typed:?}; --repo takes {}", names.join(" or "))),
        })
    }

    /// A present name counts before a former one, because a new repository can take the old name of another.
    fn with_path(&self, path: &str) -> Option<&str> {
        let is_path = |name: &String| remote::bare_path(name).eq_ignore_ascii_case(path);
        let mut parts: Parts<'_> =
            self.0.partitions.iter().filter(|part| is_path(&part.repository) || part.former_names.iter().any(is_path)).collect();
        prefer(&mut parts, |part| !part.is_removed);
        prefer(&mut parts, |part| is_path(&part.repository));
        let name = parts.first()?.repository.as_str();
        parts.iter().all(|part| part.repository.eq_ignore_ascii_case(name)).then_some(name)
    }

    pub(super) fn at_address(&self, address: &str) -> Option<&str> {
        self.with_path(&remote::repository_at(self.0.forge_url.as_deref(), address)?)
    }

    pub(super) fn part(&self, partition: &str) -> Option<&RepositoryPart> {
        self.0.partitions.iter().find(|part| part.partition == partition)
    }

    pub(super) fn parts_of<'s>(&'s self, repository: &'s str) -> impl Iterator<Item = &'s RepositoryPart> {
        self.0.partitions.iter().filter(move |part| part.repository.eq_ignore_ascii_case(repository))
    }

    pub(super) fn target(&self) -> Option<&TargetHome> {
        self.0.target.as_ref()
    }

    /// The partition of the target that [`Self::read`] has asked for.
    pub(super) fn home(&self) -> Option<&str> {
        self.target().map(|home| home.partition.as_str())
    }

    pub(super) fn has_other_branch(&self, part: &RepositoryPart) -> bool {
        self.parts_of(&part.repository).any(|other| other.branch != part.branch)
    }

    /// As [`Label::words`], also if the server has only one branch.
    pub(super) fn words(&self, part: &RepositoryPart) -> String {
        self.label(Some(&part.partition)).words().unwrap_or_else(|| part.repository.clone())
    }

    /// The options that select the branch of this partition from any folder.
    pub(super) fn options(&self, part: &RepositoryPart) -> String {
        let branch = if self.has_other_branch(part) { format!(" --branch {}", part.branch) } else { String::new() };
        format!("--repo {}{branch}", part.repository)
    }

    pub fn label(&self, partition: Option<&str>) -> Label {
        match partition.and_then(|key| self.part(key)) {
            Some(part) if self.has_several_branches() => {
                Label { repository: Some(part.repository.clone()), branch: self.has_other_branch(part).then(|| part.branch.clone()) }
            }
            _ => Label::default(),
        }
    }

    /// Adds the repository to an answer that has the member `partition`.
    pub fn add_label(&self, document: &mut Value) {
        let label = self.label(document.get("partition").and_then(Value::as_str));
        label.add_to(document);
    }
}

pub(super) fn branch_of(part: &RepositoryPart) -> (String, String) {
    (part.repository.to_lowercase(), part.branch.clone())
}

pub(super) type Parts<'s> = Vec<&'s RepositoryPart>;

/// Whether its branch gets the changes that name no repository.
pub(super) fn is_default(part: &RepositoryPart) -> bool {
    part.target_key.as_deref() == Some(NO_TARGET)
}

pub(super) fn is_open(part: &RepositoryPart) -> bool {
    !part.folders.is_empty()
}

pub(super) fn keeps_accesses(part: &RepositoryPart) -> bool {
    part.has_accesses && is_open(part)
}

/// Keeps only the partitions that fit, if any does.
pub(super) fn prefer(parts: &mut Parts<'_>, fits: impl Fn(&RepositoryPart) -> bool) {
    if parts.iter().any(|part| fits(part)) {
        parts.retain(|part| fits(part));
    }
}
