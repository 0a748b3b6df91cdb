//! A server with several repositories. The forge has only the second one, `acme/access`, so requests for the others wait.

use std::path::Path;

use model::ids::PartitionKey;
use model::rules::FILE;
use muster_tests::journey::Journey;
use muster_tests::rules::storing;
use serde_json::json;
use tempfile::TempDir;

use crate::changing::{checkout, git, write};
use crate::issuer::Issuer;
use crate::running::{Done, Server, muster, run};

const SHOP: &str = "apps/shop.yaml";
const FIRST: &str = "acme/team/gitops";
const SECOND: &str = "acme/access";

struct Two {
    journey: Journey,
    server: Server,
    /// Of the second repository.
    checkout: TempDir,
    token: Option<String>,
}

impl Two {
    async fn start() -> Self {
        let journey = Journey::new().await;
        let moved =
            r#"UPDATE merge_partition SET project = 'acme/team/gitops', project_id = NULL, allowed_prefixes = '["access/", "apps/"]'"#;
        journey.world.sql(moved, ()).await;
        let files = [(SHOP, "tag: v1\n"), ("access/vpn/ben.json", "{}\n")];
        journey.forge.push_as("ann", "main", &files.map(|(path, text)| (path, Some(text))), "Add files").await.expect("a commit");
        let two = Self { server: Server::start(&journey, &[]).await, journey, checkout: checkout(&files), token: None };
        git(two.checkout.path(), &["remote", "add", "origin", "git@localhost:Acme/Access.git"]);
        two.outside("pause -m absent", 0, "Paused `default`").await;
        let folders = "--allow access/ --allow apps/ --allow own/ --path-template access/{target_key}/{subject_id}.json";
        two.outside(&format!("partition set second --project {SECOND} --branch main {folders} -m new"), 0, "second").await;
        two
    }

    async fn run(&self, folder: &Path, line: &str, code: i32, words: &str) -> Done {
        let mut command = muster(&line.split(' ').chain(["--url", &self.server.url]).collect::<Vec<_>>());
        command.current_dir(folder).envs(self.token.iter().map(|token| ("MUSTER_TOKEN", token)));
        let done = run(command).await;
        assert!(done.code == Some(code) && format!("{}{}", done.out, done.err).contains(words), "{line}: {done:?}");
        done
    }

    async fn inside(&self, line: &str, code: i32, words: &str) -> Done {
        self.run(self.checkout.path(), line, code, words).await
    }

    async fn outside(&self, line: &str, code: i32, words: &str) -> Done {
        self.run(Path::new("/"), line, code, words).await
    }

    async fn chooses(&self, line: &str, repository: &str) {
        self.inside(&format!("{line} --dry-run"), 0, &format!("Repository: {repository}\n")).await;
    }
}

#[tokio::test]
async fn each_command_for_files_acts_on_the_repository_of_its_checkout() {
    let two = Two::start().await;
    two.inside("get apps/shop.yaml tag", 0, "v1\nRepository: acme/access").await;
    two.outside(&format!("set apps/shop.yaml tag=v9 --subject shop --sequence 9 --hold --repo {FIRST}"), 0, "in acme/team/gitops").await;
    let set = "set apps/shop.yaml tag=v2 --subject shop --sequence 2 --key build";
    assert_eq!(two.inside(&format!("{set} --wait --json"), 0, "MERGED").await.json()["repository"], SECOND);
    assert_eq!(two.journey.file_on_main(SHOP).as_deref(), Some("tag: v2"));
    two.outside(&format!("{set} --repo {SECOND}"), 0, "requested before").await;
    two.outside(&format!("{set} --repo {FIRST}"), 1, "a new key (command line: --key)").await;

    let id = two.inside("history apps/shop.yaml --json", 0, SECOND).await.json()[0]["operation_id"].as_str().expect("an id").to_owned();
    two.outside(&format!("why {id}"), 0, "Repository: acme/access").await;
    two.outside(&format!("show {id}"), 0, "repository\tacme/access").await;
    two.outside(&format!("rollback {id} --yes --repo {FIRST}"), 2, "belongs to acme/access").await;
    two.inside("release apps/shop.yaml", 4, "no hold of apps/shop.yaml in acme/access").await;
    two.inside("rollback apps/shop.yaml --yes --wait", 0, "muster release apps/shop.yaml --repo acme/access").await;
    assert_eq!(two.journey.file_on_main(SHOP).as_deref(), Some("tag: v1"));
    two.inside("release apps/shop.yaml", 0, "Released apps/shop.yaml in acme/access").await;
    two.inside("release apps/shop.yaml --reset-sequence -m again", 0, "of apps/shop.yaml in acme/access").await;
    two.outside("list", 0, "\tacme/access\n").await;
    two.inside("holds --json", 0, FIRST).await;
    two.inside("pause -m now", 0, "Paused `second`").await;
    write(two.checkout.path(), "apps/new.yaml", "tag: v1\n");
    two.inside("submit", 0, "apps/new.yaml in acme/access").await;
    let waits = two.inside("set apps/shop.yaml tag=v7 --json", 0, SECOND).await.json();
    let id = waits["operation_id"].as_str().expect("an id");
    two.outside(&format!("withdraw {id}"), 0, "Repository: acme/access").await;
    two.outside(&format!("watch {id}"), 1, "Repository: acme/access").await;
    for order in ["pause", "resume"] {
        two.inside(&format!("{order} -m now --dry-run"), 0, "Repository: acme/access").await;
    }
    assert_eq!(two.journey.world.count("operation WHERE partition_key = 'default'").await, 1);
}

#[tokio::test]
async fn options_remotes_and_files_choose_the_repository() {
    let mut two = Two::start().await;
    let root = two.checkout.path();
    let set = "set apps/shop.yaml tag=v2";
    // Release 0.2.0 refuses this form, but would create the target `default-in:second` in its first repository.
    two.inside(&format!("{set} --dry-run --json"), 0, r#""partition": "second""#).await;
    two.chooses(&format!("{set} --target default"), FIRST).await;
    two.chooses(&format!("{set} -R localhost:3000/ACME/team/gitops.git"), FIRST).await;
    two.chooses(&format!("{set} -R ACME/ACCESS.GIT"), SECOND).await;
    two.inside(&format!("{set} -R {FIRST} --dry-run"), 0, "the diff shows the local files").await;
    two.inside(&format!("{set} -R team/gitops"), 2, "--repo takes acme/access or acme/team/gitops").await;
    two.inside(&format!("{set} -R {SECOND} --target default"), 2, "belongs to acme/team/gitops").await;
    two.inside(&format!("{set} --target typo"), 2, "is new, and would belong to acme/team/gitops").await;
    two.inside("set docs/absent.yaml tag=v2 --dry-run", 2, "lacks docs/absent.yaml, so the command is for acme/team/gitops").await;
    two.chooses("set own/absent.yaml tag=v2 --create", SECOND).await;
    two.inside("set apps/absent.yaml tag=v2", 2, "two repositories take that path").await;
    two.inside("submit --delete apps/absent.yaml", 2, "two repositories take that path").await;

    let trace = root.join(".git/trace");
    let mut traced = muster(&["--url", &two.server.url, "set", "docs/absent.yaml", "tag=v2", "--dry-run"]);
    traced.current_dir(root).env("GIT_TRACE", &trace);
    assert_eq!(run(traced).await.code, Some(2));
    assert_eq!(std::fs::read_to_string(trace).expect("Git has run").matches("git remote --verbose").count(), 1);

    git(root, &["worktree", "add", "-b", "release", "tree"]);
    let mut without_git = muster(&["--url", &two.server.url, "get", "shop.yaml", "tag"]);
    without_git.current_dir(root.join("tree/apps")).env("PATH", "/nowhere");
    assert_eq!(run(without_git).await.out, "v1\n");
    std::fs::remove_file(root.join(SHOP)).expect("the file exists");
    git(root, &["remote", "set-url", "origin", "https://ann:secret@localhost/acme/access/"]);
    two.chooses(set, SECOND).await;
    git(root, &["remote", "set-url", "origin", "ssh://git@localhost:22/ann/gitops"]);
    two.inside(set, 2, "several repositories take apps/shop.yaml").await;
    for origin in ["https://localhost/other/acme/access", "https://localhost/ann/access"] {
        git(root, &["remote", "set-url", "origin", origin]);
        two.inside(set, 2, "may be a fork of acme/access").await;
        two.outside(&format!("{set} -R {origin}"), 2, "Muster has no repository").await;
    }
    let orders = ["pause -m now", "resume -m now", "rules off -m now", "adopt -m now", "target set lab -m new"];
    for line in orders.into_iter().chain(["grant ann lab", "revoke ann lab", "set apps/shop.yaml tag=v2 --target typo"]) {
        two.inside(line, 2, "may be a fork of acme/access").await;
    }
    two.inside("pause second -m now --dry-run", 0, "Repository: acme/access").await;
    git(root, &["remote", "set-url", "origin", "https://localhost/ann/gitops"]);
    two.inside("resume -m now --dry-run", 0, "Repository: acme/team/gitops").await;
    two.outside(&format!("{set} -R github.com/{SECOND}"), 2, "Muster has no repository").await;
    git(root, &["remote", "add", "upstream", "https://localhost/acme/access"]);
    two.chooses(set, SECOND).await;
    git(root, &["remote", "add", "other", "https://localhost/acme/team/gitops"]);
    two.inside(set, 2, "has remotes for").await;
    git(root, &["remote", "set-url", "origin", "https://localhost/acme/access"]);

    two.journey.forge.git(&["branch", "release", "main"]).expect("a branch");
    two.outside("partition set old --project acme/access --branch release --allow apps/ -m new", 0, "old").await;
    two.run(&root.join("tree"), &format!("{set} --dry-run"), 0, "acme/access (branch release)").await;
    two.outside(&format!("{set} -R {SECOND}"), 2, "add --repo acme/access --branch release").await;

    let in_folder = format!("{}/git", two.journey.forge.url());
    two.server = Server::start(&two.journey, &[("GITLAB_URL", &in_folder)]).await;
    two.chooses(&format!("{set} -R {in_folder}/{FIRST}.git"), FIRST).await;
    two.inside(&format!("{set} -R {in_folder}/other/{FIRST}.git"), 2, "Muster has no repository").await;
    assert_eq!(two.journey.world.count("operation").await, 0);
}

#[tokio::test]
async fn a_checkout_keeps_its_branch_also_after_a_rename_and_a_removal() {
    let two = Two::start().await;
    let root = two.checkout.path();
    let set = "set apps/shop.yaml tag=v2";
    let staging = "acme/access (branch staging)";
    two.journey.forge.git(&["branch", "staging", "main"]).expect("a branch");
    two.outside("partition set staging --project acme/access --branch staging --allow apps/ -m new", 0, "staging").await;
    git(root, &["update-ref", "refs/remotes/origin/main", "HEAD"]);
    git(root, &["update-ref", "refs/remotes/origin/staging", "HEAD"]);
    git(root, &["checkout", "--detach"]);
    two.inside("rules off -m now", 2, "add --partition staging").await;
    for (commit, code) in [(std::fs::read_to_string(root.join(".git/HEAD")).expect("a commit").trim(), 0), ("another", 2)] {
        let mut job = muster(&["--url", &two.server.url, "get", SHOP, "tag"]);
        job.current_dir(root).env("PATH", "/nowhere").env("CI_COMMIT_BRANCH", "staging").env("CI_COMMIT_SHA", commit);
        let done = run(job).await;
        assert!(done.code == Some(code) && done.err.contains(staging), "{done:?}");
    }
    let mut job = muster(&["--url", &two.server.url, "get", SHOP, "tag", "--repo", SECOND]);
    job.current_dir("/").env("CI_PROJECT_URL", "https://localhost/acme/access").env("CI_COMMIT_BRANCH", "staging");
    assert_eq!(run(job).await.err, format!("Repository: {staging}\n"));
    git(root, &["commit", "--allow-empty", "--message", "Only on staging"]);
    git(root, &["update-ref", "refs/remotes/origin/staging", "HEAD"]);
    two.chooses(set, staging).await;
    git(root, &["checkout", "-b", "fix", "--track", "origin/staging"]);
    two.chooses("rules off -m now", staging).await;
    git(root, &["symbolic-ref", "refs/remotes/origin/HEAD", "refs/remotes/origin/main"]);
    git(root, &["remote", "set-url", "origin", "/mirrors/access.git"]);
    two.inside("pause -m now", 2, "add --partition staging").await;
    git(root, &["remote", "set-url", "origin", "https://localhost/acme/access"]);

    two.journey.world.sql("UPDATE merge_partition SET project = 'acme/old' WHERE partition_key <> 'default'", ()).await;
    two.inside(set, 2, "After a rename").await;
    two.outside("partition set second --project acme/access -m renamed", 0, "Changed").await;
    two.outside(&format!("{set} --repo acme/old --branch staging --dry-run"), 0, staging).await;

    two.outside("partition remove staging -m over", 2, "add --yes").await;
    two.outside("partition remove staging -m over --yes", 0, "Removed the partition `staging`").await;
    two.journey.world.sql("UPDATE merge_partition SET project = 'acme/older' WHERE partition_key = 'staging'", ()).await;
    two.inside(set, 2, "has removed the partition staging").await;
    two.outside("partition remove default -m deleted --yes", 0, "Removed").await;
    two.outside(set, 2, "add --repo acme/access").await;
    two.outside(&format!("{set} --repo acme/old --wait"), 0, "acme/access (branch main)").await;
    two.outside("offboard ben -m left --dry-run", 0, "vpn").await;
    two.outside("partition remove second -m over --yes", 0, "Removed").await;
    two.outside("drift", 0, "nothing to compare").await;
}

#[tokio::test]
async fn a_change_that_fits_several_repositories_must_name_one() {
    let two = Two::start().await;
    let set = "set apps/shop.yaml tag=v2 --sequence 2";
    for line in [set, "set apps/shop.yaml tag=v2 --branch main", "rollback apps/shop.yaml --yes", "promote shop --from a --to b --yes"] {
        let refused = two.outside(line, 2, "For acme/access, add --repo acme/access").await;
        assert!(refused.err.contains("For acme/team/gitops, add --repo acme/team/gitops"), "{refused:?}");
    }

    let post = async |key: &str, path: &str, more: serde_json::Value| {
        let mut body = more;
        body["action"] = json!("change");
        body["change"] = json!({ "edits": [{ "path": path, "at": ["tag"], "set": format!("v-{key}") }] });
        let call = reqwest::Client::new().post(format!("{}/requests", two.server.url)).header("Idempotency-Key", key);
        let answer = call.header("Content-Type", "application/json").body(body.to_string()).send().await.expect("an answer");
        (answer.status().as_u16(), answer.text().await.expect("a body").replace('\\', ""))
    };
    let (status, problem) = post("unnamed", SHOP, json!({})).await;
    let cures = r#""target_key": "default" for main of acme/team/gitops, or "partition": "second" for main of acme/access"#;
    assert!(status == 400 && problem.contains(cures), "{status} {problem}");
    assert_eq!(two.journey.world.count("operation").await, 0);

    assert_eq!(post("first", SHOP, json!({ "target_key": "default" })).await.0, 201);
    assert_eq!(post("second", SHOP, json!({ "partition": "second" })).await.0, 201);
    assert_eq!(two.journey.world.count("operation WHERE partition_key = 'second'").await, 1);

    // Only one repository takes this folder.
    two.journey
        .world
        .sql(r#"UPDATE merge_partition SET allowed_prefixes = '["access/", "docs/"]' WHERE partition_key = 'default'"#, ())
        .await;
    assert_eq!(post("docs", "docs/site.yaml", json!({})).await.0, 201);
    two.outside("set docs/other.yaml tag=v2", 0, "in acme/team/gitops").await;
}

#[tokio::test]
async fn an_access_never_goes_to_another_repository_unasked() {
    let two = Two::start().await;
    two.inside("grant ann lab", 2, "is new, and would belong to acme/team/gitops").await;
    two.inside("grant ann db -R acme/team/gitops", 0, "db in acme/team/gitops").await;
    two.inside("revoke ann db", 2, "but this is a checkout of acme/access").await;
    two.outside("revoke ann db -R acme/access", 2, "belongs to acme/team/gitops").await;
    let drift = two.outside("drift --json", 1, "").await.json();
    assert_eq!(json!([drift["partitions"][0]["repository"], drift["partitions"][1]["without_access"]["count"]]), json!([FIRST, 1]));
    two.inside("adopt -m first", 0, "Adopted 1 access").await;
    two.outside("drift -R acme/access", 0, "none differs").await;
    // The branch of the first repository cannot be read, so the exit code is 1.
    two.outside("offboard ben -m left --dry-run", 1, "Repository of the partition second: acme/access, with vpn").await;
    two.inside("target set lab -m new", 0, "in the partition `second`").await;
    write(two.checkout.path(), "rows.csv", "person,target\ncy,db\ncy,vpn\n");
    let rows = two.inside("import rows.csv --action grant --json", 1, "").await.json()["rows"].take();
    assert_eq!(json!([rows[0]["result"], rows[1]["repository"]]), json!(["failed", SECOND]));
}

#[tokio::test]
async fn the_first_change_of_a_repository_follows_its_own_rules() {
    let mut two = Two::start().await;
    let rules =
        "rules: [{name: deploy, actions: change, targets: default, callers: everyone, subjects: '*', paths: apps/, approvers: bob@x.org}]";
    two.journey.forge.push_as("dora", "main", &[(FILE, Some(rules))], "Add rules").await.expect("a push");
    let version = two.journey.world.scalar("SELECT version FROM merge_partition WHERE partition_key = 'second'", ()).await;
    let mut stored = storing(rules, version, None);
    stored.partition = PartitionKey::parse("second").expect("a key");
    let _ = two.journey.world.run(&stored).await;
    two.inside("rules off -m try --dry-run", 0, "`second`").await;
    let issuer = Issuer::start().await;
    let sign_in = [("JWT_ISSUER", issuer.url.as_str()), ("JWT_AUDIENCE", "muster"), ("PERSON_CLAIM", "email")];
    std::mem::replace(&mut two.server, Server::start(&two.journey, &sign_in).await).end().await;
    let token = |name: &str| Some(issuer.sign(&json!({ "sub": name, "email": format!("{name}@x.org") })));
    two.token = token("ann");
    two.inside("set own/new.yaml tag=v2 --create", 3, "no rule allows this change by").await;
    let id = two.inside("set apps/shop.yaml tag=v2 --json", 0, SECOND).await.json()["proposal_id"].as_str().expect("a proposal").to_owned();
    two.token = token("bob");
    two.outside(&format!("approve {id} --yes"), 0, "repository\tacme/access").await;
    two.outside(&format!("watch {id}"), 0, "Repository: acme/access").await;
    assert_eq!(two.journey.file_on_main(SHOP).as_deref(), Some("tag: v2"));
}
