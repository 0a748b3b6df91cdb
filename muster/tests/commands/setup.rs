//! `muster setup` on the stand-in for GitLab, with a given database. The tests on Gitea cover its own MySQL.

use std::path::PathBuf;

use muster_tests::World;
use muster_tests::forge::TOKEN;
use muster_tests::journey::Journey;
use tempfile::TempDir;
use tokio::process::Command;

use crate::running::{Done, muster, run};

struct Checkout {
    journey: Journey,
    temporary: TempDir,
}

impl Checkout {
    async fn with(files: &[(&str, Option<&str>)]) -> Self {
        let journey = Journey::with_world(World::empty().await).await;
        journey.forge.push_as("ann", "main", files, "Add files").await.expect("a commit");
        let checkout = Self { journey, temporary: tempfile::tempdir().expect("a folder") };
        std::fs::create_dir(checkout.root()).expect("a folder");
        checkout.git(&["clone", &checkout.journey.forge.repository().to_string_lossy(), "."]).await;
        checkout
    }

    fn root(&self) -> PathBuf {
        self.temporary.path().join("checkout")
    }

    fn data(&self) -> PathBuf {
        self.temporary.path().join("data")
    }

    async fn git(&self, words: &[&str]) {
        let mut git = Command::new("git");
        git.current_dir(self.root()).args(words);
        let done = run(git).await;
        assert_eq!(done.code, Some(0), "{done:?}");
    }

    async fn setup(&self, token: &str, words: &[&str]) -> Done {
        let mut command = muster(&[&["setup", "--database", self.journey.world.url()], words].concat());
        command.current_dir(self.root()).env("XDG_DATA_HOME", self.data()).env("FORGE_TOKEN", token);
        run(command).await
    }

    fn configuration(&self) -> PathBuf {
        std::fs::read_dir(self.data().join("muster")).expect("a folder").flatten().next().expect("an entry").path().join("muster.toml")
    }
}

#[tokio::test]
async fn a_setup_that_cannot_work_names_the_cause_and_writes_nothing() {
    let checkout = Checkout::with(&[("notes.txt", Some("mine\n"))]).await;
    let url = checkout.journey.forge.url();
    let refused = async |token: &str, words: &[&str], cause: &str| {
        let done = checkout.setup(token, words).await;
        assert!(done.code == Some(2) && done.err.contains(cause) && !format!("{done:?}").contains("hunter2"), "{cause}: {done:?}");
        assert!(!checkout.data().exists(), "{cause}");
    };
    refused(TOKEN, &["--yes"], "git remote set-url origin").await;
    checkout.git(&["remote", "set-url", "origin", &format!("{}/acme/access.git", url.replace("://", "://ann:hunter2@"))]).await;
    refused("", &["--yes"], "set FORGE_TOKEN").await;
    refused("hunter2 x", &["--yes"], "contains a space").await;
    refused("hunter2", &["--yes"], "refuses Muster's token").await;
    refused(TOKEN, &[], "add --yes").await;
    refused(TOKEN, &["--yes", "--project", "acme/other"], "--project").await;
    refused(TOKEN, &["--yes", "--branch", "other"], "no branch other").await;
    refused(TOKEN, &["--yes", "--forge-url", &format!("{url}/wiki")], "no forge was recognized").await;
    checkout.git(&["remote", "set-url", "origin", &format!("{url}/acme/team/access")]).await;
    refused(TOKEN, &["--yes"], "acme/team/access").await;
    let github = local::github::StandIn::start().await.expect("the stand-in starts");
    checkout.git(&["remote", "set-url", "origin", &format!("{}/{}.git", github.url(), local::github::PROJECT)]).await;
    refused("", &[], "the scope repo").await;
    refused(local::github::TOKEN, &[], "add --yes").await;
    checkout.git(&["remote", "remove", "origin"]).await;
    refused(TOKEN, &["--yes"], "git remote add origin").await;
}

#[tokio::test]
async fn deploy_folders_are_proposed_and_a_later_run_keeps_the_settings() {
    let files = [("apps/shop/values.yaml", Some("image:\n  tag: v1\n")), ("docs/site.yaml", Some("title: Shop\n"))];
    let checkout = Checkout::with(&files).await;
    let (world, url) = (&checkout.journey.world, checkout.journey.forge.url());
    checkout.journey.forge.set_knobs(|knobs| knobs.project.pipelines_must_succeed = false);
    checkout.git(&["remote", "set-url", "origin", "git@localhost:acme/access.git"]).await;
    checkout.git(&["checkout", "--detach"]).await;
    // `doctor` reports that the database of the tests is not durable, so the exit code is 1.
    let done = checkout.setup(TOKEN, &["--yes", "--forge-url", &url]).await;
    for said in ["main of acme/access WITHOUT A CHECK", "may change: apps/\n", "ok\tforge.default", "Muster is set up"] {
        assert!(done.out.contains(said), "{said}: {done:?}");
    }
    assert_eq!(world.count(r#"merge_partition WHERE JSON_LENGTH(allowed_prefixes) = 1 AND allowed_prefixes LIKE '%"apps/"%'"#).await, 1);

    let path = checkout.configuration();
    let edited = std::fs::read_to_string(&path).expect("the file") + "# Ours.\nstrict_targets = true\n";
    std::fs::write(&path, &edited).expect("it can be written");
    for (token, words, said) in [
        ("", &[][..], "stays as it is"),
        ("wrong", &["--yes"], "refuses Muster's token"),
        ("", &["--yes", "--forge", "gitlab", "--forge-url", &format!("{url}/other")], "set FORGE_TOKEN to a token"),
    ] {
        let done = checkout.setup(token, words).await;
        assert!(done.out.contains(said) || done.err.contains(said), "{said}: {done:?}");
        assert_eq!(std::fs::read_to_string(&path).expect("the file"), edited);
    }
}

#[tokio::test]
async fn a_renamed_repository_keeps_its_installation() {
    let checkout = Checkout::with(&[("apps/shop/values.yaml", Some("image:\n  tag: v1\n"))]).await;
    let forge = &checkout.journey.forge;
    let name = async |project: &str| {
        forge.set_knobs(|knobs| knobs.moved_to = Some(project.to_owned()));
        checkout.git(&["remote", "set-url", "origin", &format!("{}/{project}.git", forge.url())]).await;
    };
    let says = async |token: &str, words: &[&str], said: &str| {
        let done = checkout.setup(token, words).await;
        assert!(done.out.contains(said), "{said}: {done:?}");
        done.out
    };
    name("acme/access").await;
    says(TOKEN, &["--yes"], "Muster is set up").await;
    let number = checkout.configuration().with_file_name("project-id");

    name("acme/deploy").await;
    assert!(says("", &["--yes"], "The repository has a new name").await.contains("stays as it is"));
    assert!(!says("", &[], "stays as it is").await.contains("new name"));
    let entries = std::fs::read_dir(checkout.data().join("muster")).expect("a folder").flatten();
    assert_eq!(entries.filter(|entry| entry.path().is_dir()).count(), 1);

    name("acme/third").await;
    std::fs::write(&number, "8").expect("the number of another repository");
    let other = says(TOKEN, &[], "Partition default").await;
    assert!(!other.contains("new name") && !other.contains("new installation"), "{other}");
    std::fs::remove_file(&number).expect("the folder of an older release");
    says(TOKEN, &[], "+acme+access is for the same repository, stop and rename it").await;
}
