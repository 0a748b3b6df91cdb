//! `muster setup` on the stand-in for GitLab, with a given database. The tests on Gitea cover its own MySQL.

mod new_stack;
mod plans;
mod rights;
mod team;

use std::path::PathBuf;

use muster_tests::World;
use muster_tests::forge::TOKEN;
use muster_tests::journey::Journey;
use tempfile::TempDir;
use tokio::process::Command;

use crate::running::{Done, command_of, muster, run};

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
    refused(TOKEN, &["--yes", "--url", &url], "muster setup --stack NAME").await;
    refused(TOKEN, &["--yes", "--profile", "prod"], "muster setup --stack NAME").await;
    checkout.journey.forge.git(&["branch", "muster", "main"]).expect("a branch");
    let dry = checkout.setup(TOKEN, &["--dry-run"]).await;
    assert!(dry.code == Some(0) && dry.out.contains("Plan\n") && dry.out.contains("has a branch `muster`"), "{dry:?}");
    refused(TOKEN, &["--yes", "--forge", "gitea"], "is gitlab, and not gitea").await;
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
    let world = &checkout.journey.world;
    let url = checkout.journey.forge.url();
    checkout.journey.forge.set_knobs(|knobs| knobs.project.pipelines_must_succeed = false);
    checkout.git(&["remote", "set-url", "origin", "git@localhost:acme/access.git"]).await;
    checkout.git(&["checkout", "--detach"]).await;
    // `doctor` reports that the database of the tests is not durable, so the exit code is 1.
    let done = checkout.setup(TOKEN, &["--yes", "--forge-url", &url]).await;
    for said in [
        "main of acme/access at once, until the repository gets a CI",
        "may change: apps/\n",
        "muster set apps/shop/values.yaml image.tag=NEW_VALUE --wait",
        "Muster is set up",
    ] {
        assert!(done.out.contains(said), "{said}: {done:?}");
    }
    assert_eq!(world.count(r#"merge_partition WHERE JSON_LENGTH(allowed_prefixes) = 1 AND allowed_prefixes LIKE '%"apps/"%'"#).await, 1);

    let path = checkout.configuration();
    let edited = std::fs::read_to_string(&path).expect("the file") + "# Ours.\nstrict_targets = true\n";
    std::fs::write(&path, &edited).expect("it can be written");
    for (token, words, said) in [
        ("", &[][..], "stays as it is"),
        ("", &["--url", &url], "stays as it is"),
        ("", &["--url", &format!("{url}/_aws/execute-api/id/$default")], "muster setup --stack NAME"),
        ("", &["--dry-run", "--yes"], "This is a dry run"),
        ("wrong", &["--yes"], "refuses Muster's token"),
        ("", &["--yes", "--forge", "gitlab", "--forge-url", &format!("{url}/other")], "set FORGE_TOKEN to a token"),
    ] {
        let done = checkout.setup(token, words).await;
        assert!(done.out.contains(said) || done.err.contains(said), "{said}: {done:?}");
        assert_eq!(std::fs::read_to_string(&path).expect("the file"), edited);
    }
}

/// Runs a command on a terminal, and types the standard input into it.
const ON_TERMINAL: &str = "import pty, sys; pty.spawn(sys.argv[1:])";

#[tokio::test]
async fn setup_asks_for_each_place_and_keeps_their_file() {
    let files = [
        ("teams/core.yaml", Some("members: [ann, ben, cy]\n")),
        ("teams/web.yaml", Some("members: [ben, cy]\n")),
        ("votes/roll.yaml", Some("voters: [ann, ben, cy]\n")),
    ];
    let checkout = Checkout::with(&files).await;
    let world = &checkout.journey.world;
    checkout.git(&["remote", "set-url", "origin", &format!("{}/acme/access.git", checkout.journey.forge.url())]).await;
    let script = "printf 'y\\nn\\ny\\n' | python3 -c \"$0\" \"$@\"";
    let mut command = command_of("sh", &["-c", script, ON_TERMINAL, env!("CARGO_BIN_EXE_muster"), "setup", "--database", world.url()]);
    command.current_dir(checkout.root()).env("XDG_DATA_HOME", checkout.data()).env("FORGE_TOKEN", TOKEN);
    let done = run(command).await;
    assert!(done.out.matches("Use this place?").count() == 2 && done.out.contains("example: ann has core"), "{done:?}");
    assert!(done.out.contains("muster grant PERSON core --wait"), "{done:?}");
    assert_eq!(world.rows::<String>("SELECT DISTINCT target_key FROM binding ORDER BY 1", ()).await, ["core", "web"], "{done:?}");
    let file = std::fs::read_to_string(checkout.root().join("muster-places.yaml")).expect("the file");
    assert!(file.contains("\n  - path: \"teams/") && file.contains("\n#  - path: \"votes/"), "{file}");
}

#[tokio::test]
async fn setup_takes_the_places_file_of_the_checkout() {
    let places = "places: [{path: 'crews/{target_key}.yaml', at: [hands, '{subject_id}'], value: '{role}'}]\nno_access: [teams/]\n";
    let files =
        [("muster-places.yaml", Some(places)), ("crews/a.yaml", Some("hands: {ann: cook}\n")), ("teams/b.yaml", Some("members: [ben]\n"))];
    let checkout = Checkout::with(&files).await;
    let world = &checkout.journey.world;
    checkout.git(&["remote", "set-url", "origin", &format!("{}/acme/access.git", checkout.journey.forge.url())]).await;
    let done = checkout.setup(TOKEN, &["--yes"]).await;
    assert_eq!(world.rows::<String>("SELECT subject_id FROM binding", ()).await, ["ann"], "{done:?}");
    assert!(done.out.contains("muster grant PERSON a --role ROLE --wait"), "{done:?}");
    assert_eq!(world.scalar::<String>("SELECT no_access FROM merge_partition", ()).await, r#"["teams/"]"#);
    assert_eq!(std::fs::read_to_string(checkout.root().join("muster-places.yaml")).expect("the file"), places);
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
    says("", &["--dry-run"], "The repository has a new name").await;
    assert!(says("", &["--yes"], "The repository has a new name").await.contains("stays as it is"));
    assert!(!says("", &[], "stays as it is").await.contains("new name"));
    let entries = std::fs::read_dir(checkout.data().join("muster")).expect("a folder").flatten();
    assert_eq!(entries.filter(|entry| entry.path().is_dir()).count(), 1);

    name("acme/third").await;
    std::fs::write(&number, "8").expect("the number of another repository");
    let other = says(TOKEN, &["--separate"], "Plan\n").await;
    assert!(!other.contains("new name") && !other.contains("joins"), "{other}");
    std::fs::remove_file(&number).expect("the folder of an older release");
    says(TOKEN, &[], "The partition default exists").await;
}

#[tokio::test]
async fn no_folder_of_the_ci_is_proposed() {
    let job = Some("test:\n  image: alpine\n  script: [make]\n");
    let rollout = Some("apiVersion: argoproj.io/v1alpha1\nimage: shop\nsteps: [pause]\n");
    let checkout = Checkout::with(&[
        (".gitlab-ci.yml", Some("include:\n  - local: /shared/*.yml\ntest:\n  script: helm lint apps/shop.yaml\n")),
        ("shared/variables.yml", Some("variables:\n  VERSION: 3\n")),
        ("ci/jobs.yml", job),
        ("ci/versions.yml", Some("version: 3\n")),
        ("atlantis.yaml", Some("version: 3\n")),
        ("apps/shop.yaml", rollout),
        ("apps/checks/job.yml", job),
    ])
    .await;
    checkout.git(&["remote", "set-url", "origin", &format!("{}/acme/access.git", checkout.journey.forge.url())]).await;
    let given = checkout.setup(TOKEN, &["--allow", "ci/"]).await;
    assert!(given.out.contains("can change files of the CI") && given.out.contains("--allow '!ci/jobs.yml'"), "{given:?}");
    assert!(given.out.contains("add --check atlantis/apply"), "{given:?}");
    let done = checkout.setup(TOKEN, &["--yes"]).await;
    assert!(done.out.contains("may change: apps/, except apps/checks/\n") && done.out.contains("Muster is set up"), "{done:?}");
    assert_eq!(checkout.journey.world.count("merge_partition WHERE allowed_prefixes LIKE '%!apps/checks/%'").await, 1);
}

#[tokio::test]
async fn a_repository_that_checks_titles_gets_a_template() {
    let conventional = Some("chore: {changes}");
    for (path, text, template) in [
        (".commitlintrc.json", "{}\n", conventional),
        (".gitlab-ci.yml", "titles:\n  script: npx commitlint --last\n", conventional),
        (".gitlab-ci.yml", "test:\n  script: make # no commitlint yet\n", None),
    ] {
        let checkout = Checkout::with(&[(path, Some(text)), ("notes.md", Some("Try commitlint.\n"))]).await;
        checkout.git(&["remote", "set-url", "origin", &format!("{}/acme/access.git", checkout.journey.forge.url())]).await;

        let done = checkout.setup(TOKEN, &["--yes"]).await;

        let stored: Option<String> = checkout.journey.world.scalar("SELECT message_template FROM merge_partition", ()).await;
        assert_eq!((stored.as_deref(), done.out.contains(&format!("because {path} asks"))), (template, template.is_some()), "{done:?}");
    }
}

#[tokio::test]
async fn generated_files_are_proposed_for_bots_and_not_for_requests() {
    let rendered = Some("# Code generated by render. DO NOT EDIT.\nimage: shop\n");
    let checkout = Checkout::with(&[
        ("apps/shop/values.yaml", Some("# Generated by helm create\ntag: v1\n")),
        ("apps/shop/all.yaml", rendered),
        ("rendered/prod/shop.yaml", rendered),
        ("rendered/README.md", Some("Made by a bot\n")),
        ("teams/all.yaml", rendered),
        ("teams/web.yaml", Some("members: [ann]\n")),
        ("muster-places.yaml", Some("places: [{path: 'teams/{target_key}.yaml', at: [members]}]\n")),
    ])
    .await;
    checkout.git(&["remote", "set-url", "origin", &format!("{}/acme/access.git", checkout.journey.forge.url())]).await;
    let done = checkout.setup(TOKEN, &["--yes"]).await;
    assert!(done.out.contains("may change: apps/, teams/, except apps/shop/all.yaml\n"), "{done:?}");
    let stored = checkout.journey.world.scalar::<String>("SELECT generated_paths FROM merge_partition", ()).await;
    assert_eq!(stored.replace(' ', ""), r#"["rendered/","apps/shop/all.yaml"]"#);
}

#[tokio::test]
async fn the_checks_stay_on_if_a_file_or_the_forge_shows_a_ci() {
    let checkout = Checkout::with(&[("apps/shop.yaml", Some("tag: v1\n"))]).await;
    let github = local::github::StandIn::start().await.expect("the stand-in starts");
    github.world().await.rules.clear();
    checkout.git(&["remote", "set-url", "origin", &format!("{}/{}.git", github.url(), local::github::PROJECT)]).await;
    let is_without_checks = async || {
        let done = checkout.setup(local::github::TOKEN, &[]).await;
        assert_ne!(done.out.contains("until the repository gets a CI"), done.err.contains("requires no status check"), "{done:?}");
        done.out.contains("until the repository gets a CI")
    };
    assert!(is_without_checks().await);
    std::fs::write(checkout.root().join("azure-pipelines.yml"), "trigger: [main]\n").expect("a file");
    checkout.git(&["add", "."]).await;
    assert!(!is_without_checks().await);
    checkout.git(&["reset", "--hard"]).await;
    let mut world = github.world().await;
    let head = world.git(&["rev-parse", "main"]).await.expect("Git runs");
    world.report_job(head.trim(), "buildkite", Some("SUCCESS"));
    drop(world);
    assert!(!is_without_checks().await);
}

#[tokio::test]
async fn an_alias_of_ssh_is_resolved_and_an_unknown_host_gets_no_token() {
    let checkout = Checkout::with(&[("apps/shop.yaml", Some("tag: v1\n"))]).await;
    // SSH reads its configuration from the account's home, so a script stands for it.
    let script = r#"printf '#!/bin/sh\necho hostname real.localhost\n' >"$1/ssh" && chmod +x "$1/ssh""#;
    let mut shell = Command::new("sh");
    shell.args(["-c", script, "sh"]).arg(checkout.temporary.path());
    assert_eq!(run(shell).await.code, Some(0));
    checkout.git(&["remote", "set-url", "origin", "git@alias.localhost:acme/access.git"]).await;
    // Each call goes to this proxy of the test, which refuses it.
    let proxy = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let mut command = muster(&["setup", "--yes", "--forge", "github"]);
    command.env("HTTPS_PROXY", format!("http://{}", proxy.local_addr().expect("an address")));
    tokio::spawn(async move { while proxy.accept().await.is_ok() {} });
    let path = format!("{}:{}", checkout.temporary.path().display(), local::environment::variable("PATH").unwrap_or_default());
    command.current_dir(checkout.root()).env("XDG_DATA_HOME", checkout.data()).env("FORGE_TOKEN", TOKEN).env("PATH", path);
    let done = run(command).await;
    assert!(done.code == Some(2) && done.err.contains("no forge was recognized at https://real.localhost"), "{done:?}");
}

#[tokio::test]
async fn a_plain_token_replaces_the_key_of_an_app() {
    let checkout = Checkout::with(&[("apps/shop.yaml", Some("tag: v1\n"))]).await;
    let github = local::github::StandIn::start().await.expect("the stand-in starts");
    checkout.git(&["remote", "set-url", "origin", &format!("{}/{}.git", github.url(), local::github::PROJECT)]).await;
    let mut command = muster(&["setup", "--yes", "--database", checkout.journey.world.url()]);
    let key = github.world().await.new_app_key().expect("a key");
    command.current_dir(checkout.root()).env("XDG_DATA_HOME", checkout.data()).env("FORGE_TOKEN", key);
    command.env("FORGE_APP_ID", local::github::APP_ID.to_string());
    assert!(run(command).await.out.contains("Muster is set up"));
    let done = checkout.setup(local::github::TOKEN, &["--yes"]).await;
    let settings = std::fs::read_to_string(checkout.configuration()).expect("the settings");
    assert!(done.code == Some(0) && !settings.contains("forge_app_id") && settings.contains(local::github::TOKEN), "{done:?}");
}
