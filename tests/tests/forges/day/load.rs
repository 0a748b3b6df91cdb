//! The changes that arrive in a run, and the files that they change.

use std::collections::{BTreeMap, BTreeSet};

use local::gitea::{Repository, TARGET_BRANCH};
use serde::{Deserialize, Serialize};

/// The copies of a change arrive within this time after it.
pub const COPIES_WITHIN_S: usize = 600;

/// The build number in each file, by path.
pub type Builds = BTreeMap<String, usize>;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    Day,
    Burst,
    TenfoldDay,
}

/// A deploy job that sets the image tag of one application in one environment.
#[derive(Debug, Clone)]
pub struct Change {
    pub second: f64,
    pub environment: String,
    pub application: String,
    /// Counted from 1, in the order of arrival.
    pub build: usize,
}

impl Change {
    pub fn path(&self) -> String {
        format!("apps/{}/{}.yaml", self.environment, self.application)
    }
}

pub fn content(build: usize) -> String {
    format!("image:\n  tag: v{build}\n")
}

pub struct Load {
    pub kind: Kind,
    /// In the order of arrival.
    pub changes: Vec<Change>,
}

impl Load {
    fn new(kind: Kind, mut changes: Vec<Change>) -> Self {
        changes.sort_by(|one, other| one.second.total_cmp(&other.second));
        changes.iter_mut().zip(1..).for_each(|(change, build)| change.build = build);
        Self { kind, changes }
    }

    /// The first `count` changes of the day.
    pub fn day(count: usize) -> Self {
        let rows = include_str!("busy-day.csv").lines().filter(|line| !line.starts_with('#')).skip(1).take(count);
        let change = |row: &str| {
            let [second, environment, application] = row.split(',').collect::<Vec<_>>()[..] else { panic!("{row:?} has not three cells") };
            Change { second: second.parse().expect("seconds"), environment: environment.into(), application: application.into(), build: 0 }
        };
        Self::new(Kind::Day, rows.map(change).collect())
    }

    /// Changes of different files in the same second.
    pub fn burst(count: usize) -> Self {
        let change = |number| Change { second: 0.0, environment: "production".into(), application: format!("app-{number}"), build: 0 };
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

    /// The newest build of each file.
    pub fn newest(&self) -> Builds {
        self.changes.iter().map(|change| (change.path(), change.build)).collect()
    }

    /// Calls `create` with the files before the first change.
    pub async fn with_first_files<T>(&self, create: impl AsyncFnOnce(&[(&str, &str)]) -> T) -> T {
        let (paths, first): (BTreeSet<String>, _) = (self.changes.iter().map(Change::path).collect(), content(0));
        create(&paths.iter().map(|path| (path.as_str(), first.as_str())).collect::<Vec<_>>()).await
    }
}

/// Reads the target branch with Git.
pub async fn builds_in(repository: &Repository) -> Builds {
    let found = repository.git(&["grep", "tag: v", TARGET_BRANCH, "--", "apps"]).await.expect("Git finds the tags");
    let build = |line: &str| {
        let (path, build) = line.split_once(':')?.1.split_once(":  tag: v")?;
        Some((path.to_owned(), build.parse().ok()?))
    };
    found.lines().map(|line| build(line).unwrap_or_else(|| panic!("{line:?} is no tag of a build"))).collect()
}
