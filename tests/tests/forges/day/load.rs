//! The changes that arrive in a run, and the files that they change.

use std::collections::{BTreeMap, BTreeSet};

use local::gitea::{Repository, TARGET_BRANCH};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

/// The copies of a change arrive within this time after it.
pub const COPIES_WITHIN_S: usize = 600;
pub const BAD_PERCENT: usize = 2;
/// The end of a tag that does not exist.
const BAD: &str = "-missing";

/// The build number in each file, by path.
pub type Builds = BTreeMap<String, usize>;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    Day,
    Burst,
    TenfoldDay,
    RoughDay,
    ReviewedDay,
}

impl Kind {
    pub fn name(self) -> &'static str {
        match self {
            Self::Day => "The clean day",
            Self::Burst => "The burst",
            Self::TenfoldDay => "Ten times the day",
            Self::RoughDay => "The rough day",
            Self::ReviewedDay => "The reviewed day",
        }
    }
}

/// A number from 0 to 1 that looks random, and is the same in every run.
pub fn chance(seed: u64, what: &str, number: usize) -> f64 {
    let hash = Sha256::digest(format!("{seed} {what} {number}"));
    f64::from(u32::from_be_bytes([hash[0], hash[1], hash[2], hash[3]])) / f64::from(u32::MAX)
}

/// A deploy job that sets the image tag of one application in one environment.
#[derive(Debug, Clone)]
pub struct Change {
    pub second: f64,
    pub environment: String,
    pub application: String,
    /// Counted from 1, in the order of arrival.
    pub build: usize,
    pub is_bad: bool,
}

impl Change {
    pub fn path(&self) -> String {
        format!("apps/{}/{}.yaml", self.environment, self.application)
    }

    pub fn tag(&self) -> String {
        format!("v{}{}", self.build, if self.is_bad { BAD } else { "" })
    }
}

pub fn content(tag: &str) -> String {
    format!("image:\n  tag: {tag}\n")
}

#[derive(Clone)]
pub struct Load {
    pub kind: Kind,
    /// Only a rough day has one.
    pub seed: Option<u64>,
    /// In the order of arrival.
    pub changes: Vec<Change>,
}

impl Load {
    fn new(kind: Kind, mut changes: Vec<Change>) -> Self {
        changes.sort_by(|one, other| one.second.total_cmp(&other.second));
        changes.iter_mut().zip(1..).for_each(|(change, build)| change.build = build);
        Self { kind, seed: None, changes }
    }

    /// The first `count` changes of the day.
    pub fn day(count: usize) -> Self {
        let rows = include_str!("busy-day.csv").lines().filter(|line| !line.starts_with('#')).skip(1).take(count);
        let change = |row: &str| {
            let [second, environment, application] = row.split(',').collect::<Vec<_>>()[..] else { panic!("{row:?} has not three cells") };
            Change {
                second: second.parse().expect("seconds"),
                environment: environment.into(),
                application: application.into(),
                build: 0,
                is_bad: false,
            }
        };
        Self::new(Kind::Day, rows.map(change).collect())
    }

    /// Changes of different files in the same second.
    pub fn burst(count: usize) -> Self {
        let change = |number| Change {
            second: 0.0,
            environment: "production".into(),
            application: format!("app-{number}"),
            build: 0,
            is_bad: false,
        };
        Self::new(Kind::Burst, (1..=count).map(change).collect())
    }

    /// Each change, and nine later builds for its file. Two primes spread them, in the same way in every run.
    pub fn tenfold(&self) -> Self {
        let copy = |change: &Change, number: usize| {
            let later_s = number * (change.build * 7_919 + 67) % COPIES_WITHIN_S;
            Change { second: change.second + later_s as f64, ..change.clone() }
        };
        Self::new(Kind::TenfoldDay, self.changes.iter().flat_map(|change| (0..10).map(move |number| copy(change, number))).collect())
    }

    /// The same arrivals, of which the seed makes some bad.
    pub fn rough(&self, seed: u64) -> Self {
        let mut changes = self.changes.clone();
        let mut drawn: Vec<&mut Change> = changes.iter_mut().collect();
        drawn.sort_by(|one, other| chance(seed, "bad", one.build).total_cmp(&chance(seed, "bad", other.build)));
        drawn.into_iter().take((self.changes.len() * BAD_PERCENT).div_ceil(100)).for_each(|change| change.is_bad = true);
        Self { kind: Kind::RoughDay, seed: Some(seed), changes }
    }

    pub fn good(&self) -> impl Iterator<Item = &Change> {
        self.changes.iter().filter(|change| !change.is_bad)
    }

    /// The newest good build of each file.
    pub fn newest(&self) -> Builds {
        self.good().map(|change| (change.path(), change.build)).collect()
    }

    /// The newest good builds that this state of the branch does not have.
    pub fn missing_in(&self, branch: &Builds) -> Vec<usize> {
        self.newest().into_iter().filter(|(path, build)| branch.get(path) != Some(build)).map(|(_, build)| build).collect()
    }

    /// Calls `create` with the files before the first change.
    pub async fn with_first_files<T>(&self, create: impl AsyncFnOnce(&[(&str, &str)]) -> T) -> T {
        let paths: BTreeSet<String> = self.changes.iter().map(Change::path).collect();
        let first = content("v0");
        create(&paths.iter().map(|path| (path.as_str(), first.as_str())).collect::<Vec<_>>()).await
    }
}

/// The path and the tag of each file of a revision, read with Git. The tag is without its `v`.
async fn tags_in(repository: &Repository, revision: &str) -> Vec<(String, String)> {
    let found = repository.git(&["grep", "tag: v", revision, "--", "apps"]).await.expect("Git finds the tags");
    let tag = |line: &str| line.split_once(':')?.1.split_once(":  tag: v").map(|(path, tag)| (path.to_owned(), tag.to_owned()));
    found.lines().map(|line| tag(line).unwrap_or_else(|| panic!("{line:?} is no tag"))).collect()
}

/// Reads the target branch.
pub async fn builds_in(repository: &Repository) -> Builds {
    let build = |(path, tag): (String, String)| (path, tag.trim_end_matches(BAD).parse().expect("the number of a build"));
    tags_in(repository, TARGET_BRANCH).await.into_iter().map(build).collect()
}

pub async fn bad_files_in(repository: &Repository, commit: &str) -> Vec<String> {
    tags_in(repository, commit).await.into_iter().filter(|(_, tag)| tag.ends_with(BAD)).map(|(path, _)| path).collect()
}

/// The changes whose tags a commit sets.
pub async fn changes_in<'l>(repository: &Repository, commit: &str, load: &'l Load) -> Vec<&'l Change> {
    let patch = repository.git(&["show", "--format=", commit]).await.expect("a commit");
    let tags: BTreeSet<&str> = patch.lines().filter_map(|line| line.strip_prefix("+  tag: ")).collect();
    load.changes.iter().filter(|change| tags.contains(change.tag().as_str())).collect()
}

/// How many bad tags the history of the target branch contains.
pub async fn bad_merged_in(repository: &Repository) -> usize {
    let history = repository.git(&["log", "--patch", "--format=", TARGET_BRANCH]).await.expect("a history");
    history.lines().filter(|line| line.starts_with('+') && line.ends_with(BAD)).count()
}
