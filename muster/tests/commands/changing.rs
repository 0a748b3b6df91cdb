//! `muster set` and `muster submit`.

use std::path::Path;

use muster_tests::journey::Journey;
use serde_json::json;
use tempfile::TempDir;

use crate::running::{Done, Server, muster, run};

const SHOP: &str = "apps/production/shop.yaml";

pub fn git(folder: &Path, words: &[&str]) -> String {
    let mut git = std::process::Command::new("git");
    git.current_dir(folder).env_clear().env("PATH", local::environment::variable("PATH").unwrap_or_default());
    let done = git.args(["-c", "user.name=Ann", "-c", "user.email=ann@example.com"]).args(words).output().expect("Git runs");
    assert!(done.status.success(), "{done:?}");
    String::from_utf8(done.stdout).expect("text")
}

pub fn write(folder: &Path, path: &str, content: impl AsRef<[u8]>) {
    std::fs::create_dir_all(folder.join(path).parent().expect("a folder")).expect("a new folder");
    std::fs::write(folder.join(path), content).expect("a new file");
}

/// A repository with one commit of these files.
pub fn checkout(files: &[(&str, &str)]) -> TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    files.iter().for_each(|(path, content)| write(folder.path(), path, content));
    for words in [&["init"][..], &["add", "."], &["commit", "--message", "First"]] {
        git(folder.path(), words);
    }
    folder
}

async fn run_in(folder: &Path, words: &[&str]) -> Done {
    let mut command = muster(words);
    command.current_dir(folder);
    run(command).await
}

/// A server whose target branch has these files, and allows changes of `apps/`.
async fn serving(files: &[(&str, &str)]) -> (Journey, Server) {
    let journey = Journey::new().await;
    journey.world.sql(r#"UPDATE merge_partition SET allowed_prefixes = '["access/", "apps/"]'"#, ()).await;
    let files: Vec<_> = files.iter().map(|(path, content)| (*path, Some(*content))).collect();
    journey.forge.push_as("ann", "main", &files, "Add the applications").await.expect("a commit");
    let server = Server::start(&journey, &[]).await;
    (journey, server)
}

#[track_caller]
fn assert_fails(done: &Done, code: i32, cause: &str) {
    assert!(done.code == Some(code) && done.err.contains(cause), "{cause}: {done:?}");
}

#[tokio::test]
async fn texts_stay_texts_and_a_condition_is_checked() {
    let before = "a: x\nb: x\nc: x\nd: x\ne: 1\nlabels:\n  app.io/version: x\nimages:\n  - name: shop\n    newTag: x\n";
    let (journey, server) = serving(&[(SHOP, before)]).await;
    let outside = tempfile::tempdir().expect("a folder");
    let set = async |words: &[&str]| run_in(outside.path(), &[&["--url", &server.url, "set", SHOP, "--wait"], words].concat()).await;
    let values = ["a=1.10", "b=007", "c=true", "d=1e3", "e:=1.10", r#"labels."app.io/version"=v2"#, "images[name=shop].newTag=v2"];
    let done = set(&[&values[..], &["--was", "a=x", "--was", "e:=1"]].concat()).await;
    let head = journey.forge.git(&["rev-parse", "main"]).expect("a head");
    assert!(done.code == Some(0) && done.out.ends_with(&format!("Merge commit: {head}\n")), "{done:?}");
    let after =
        "a: \"1.10\"\nb: \"007\"\nc: \"true\"\nd: \"1e3\"\ne: 1.10\nlabels:\n  app.io/version: v2\nimages:\n  - name: shop\n    newTag: v2";
    assert_eq!(journey.file_on_main(SHOP).as_deref(), Some(after));
    assert_fails(&set(&["a=2", "--was", "x"]).await, 1, "the value is 1.10, not x");
}

#[tokio::test]
async fn a_number_and_a_boolean_keep_their_types_also_when_the_job_runs_again() {
    let (journey, server) = serving(&[(SHOP, "replicas: 2\nenabled: false\nports: [80]\nlabel: x\n")]).await;
    let outside = tempfile::tempdir().expect("a folder");
    let set = async |words: &[&str]| run_in(outside.path(), &[&["--url", &server.url, "set", SHOP, "--wait"], words].concat()).await;

    for _ in 0..2 {
        let done = set(&["replicas=3", "enabled=true", "ports[+]=443", "label=7", "--sequence", "1"]).await;
        assert_eq!(done.code, Some(0), "{done:?}");
        assert_eq!(journey.file_on_main(SHOP).as_deref(), Some("replicas: 3\nenabled: true\nports: [80, 443]\nlabel: \"7\""));
    }
    assert_eq!(journey.forge.merge_requests().len(), 1);

    assert_fails(&set(&[r#"replicas:="4""#, "--sequence", "2"]).await, 1, "the value is a number");
}

#[tokio::test]
async fn a_text_that_does_not_get_the_expected_type_is_refused() {
    let (journey, server) = serving(&[(SHOP, "replicas: 2\nenabled: false\nport: 81\nzip: 12345\nworkerCount: few\n")]).await;
    let outside = tempfile::tempdir().expect("a folder");
    let set = async |words: &[&str]| run_in(outside.path(), &[&["--url", &server.url, "set", SHOP], words].concat()).await;

    assert_fails(&set(&["replicas=three"]).await, 1, "is a text; send a JSON number (command line: KEY:=NUMBER)");
    assert_fails(&set(&["enabled=yes", "--sequence", "1", "--json"]).await, 1, "the value is a boolean");
    assert_eq!(journey.world.count("operation").await, 0);

    let clean = set(&["port=080", "replicas=03", "workerCount=many", "--wait"]).await;
    assert!(clean.code == Some(0) && !clean.err.contains("Warning"), "{clean:?}");
    assert_fails(&set(&["zip=01234"]).await, 1, "the new value begins with 0 or +, so you may mean a number or a text");
    assert_fails(&set(&["threads=3"]).await, 1, "KEY:=NUMBER); for a text, send \"insist\": true (command line: KEY:='\"TEXT\"')");
    assert_eq!(set(&[r#"zip:="01234""#, "--wait"]).await.code, Some(0));
    assert_eq!(set(&["threads:=3", "--wait"]).await.code, Some(0));
    let after = "replicas: 3\nenabled: false\nport: 80\nzip: \"01234\"\nworkerCount: many\nthreads: 3";
    assert_eq!(journey.file_on_main(SHOP).as_deref(), Some(after));
}

#[tokio::test]
async fn in_the_checkout_of_another_repository_a_path_starts_at_the_root() {
    let (journey, server) = serving(&[(SHOP, "tag: v1\n")]).await;
    let application = checkout(&[("services/cart/main.go", "")]);
    let below = application.path().join("services/cart");
    let command = async |words: &[&str]| run_in(&below, &[&["--url", &server.url], words].concat()).await;

    git(application.path(), &["remote", "add", "origin", "https://forge.test/acme/monorepo.git"]);
    let done = command(&["set", SHOP, "tag=v2", "--wait"]).await;
    assert_eq!((done.code, journey.file_on_main(SHOP).as_deref()), (Some(0), Some("tag: v2")), "{done:?}");
    for file in [SHOP.to_owned(), format!("../../{SHOP}")] {
        assert_eq!(command(&["get", &file, "tag"]).await.out, "v2\n", "{file}");
    }
    assert!(command(&["history", SHOP]).await.out.contains("v1\tv2"));

    let project: String = journey.world.scalar("SELECT project FROM merge_partition", ()).await;
    git(application.path(), &["remote", "set-url", "origin", &format!("https://forge.test/{project}.git")]);
    assert_fails(&command(&["set", SHOP, "tag=v3", "--dry-run"]).await, 2, &format!("services/cart/{SHOP}"));
}

#[tokio::test]
async fn a_job_lands_in_the_new_partition_after_a_split() {
    let (journey, server) = serving(&[(SHOP, "tag: v1\n")]).await;
    let split = server.run(&["partition", "split", "production", "--folder", "apps/production", "--reason", "reviews"]).await;
    assert!(
        split.code == Some(0) && split.out.contains("(without apps/production/)") && split.out.contains("not tested together"),
        "{split:?}"
    );
    assert!(!split.out.contains("Warning"), "{split:?}");
    let paused = server.run(&["pause", "--reason", "only the other folders wait"]).await;
    assert_eq!(paused.out, "Paused `default`. `production` still runs; `muster pause --all` stops all.\n", "{paused:?}");
    let outside = tempfile::tempdir().expect("a folder");
    let set = run_in(outside.path(), &["--url", &server.url, "set", SHOP, "tag=v2", "--wait"]).await;
    assert_eq!((set.code, journey.file_on_main(SHOP).as_deref()), (Some(0), Some("tag: v2")), "{set:?}");
}

#[tokio::test]
async fn a_superseded_request_is_followed_to_the_merge_commit() {
    let (journey, server) = serving(&[(SHOP, "shop: v1\ncart: v1\n")]).await;
    let outside = tempfile::tempdir().expect("a folder");
    assert_eq!(server.run(&["pause", "--reason", "both requests must wait"]).await.code, Some(0));
    let mut ids = Vec::new();
    // The other key of the file has its own build numbers.
    for (value, sequence) in [("shop=v2", "20"), ("shop=v3", "21"), ("cart=v2", "1")] {
        let sent = run_in(outside.path(), &["--url", &server.url, "--json", "set", SHOP, value, "--sequence", sequence]).await;
        assert_eq!(sent.code, Some(0), "{sent:?}");
        ids.push(sent.json()["operation_id"].as_str().unwrap_or_else(|| panic!("{sent:?}")).to_owned());
    }
    let shown = server.run(&["show", &ids[0]]).await.out;
    assert!(shown.contains(&format!("superseded by\t{}\n", ids[1])) && shown.contains("sequence\t20\n"), "{shown}");
    assert_eq!(server.run(&["resume", "--reason", "now"]).await.code, Some(0));
    let watched = server.run(&["--json", "watch", &ids[0]]).await;
    assert_fails(&watched, 0, &format!("is superseded by the newer request {}", ids[1]));
    let end = watched.json();
    let head = journey.forge.git(&["rev-parse", "main"]).expect("a head");
    assert_eq!(json!([end["operation_id"], end["followed_from"], end["merge_sha"]]), json!([ids[1], [ids[0]], head]));
    assert_eq!(journey.file_on_main(SHOP).as_deref(), Some("shop: v3\ncart: v2"));
}

#[tokio::test]
async fn set_shows_its_diff_and_explains_wrong_input_without_a_server() {
    let folder = checkout(&[(SHOP, "tag: v1\t# note\n"), ("apps/two.yaml", "tag: v1\n---\ntag: v1\n")]);
    let below = folder.path().join("apps/production");
    let set = async |words: &[&str]| run_in(&below, &[&["set", "--dry-run"], words].concat()).await;
    let diff = format!("--- a/{SHOP}\n+++ b/{SHOP}\n@@ -1 +1 @@\n-tag: v1\t# note\n+tag: v2\t# note\n");
    for file in ["shop.yaml", SHOP, "../production/./shop.yaml", below.join("shop.yaml").to_str().expect("Unicode")] {
        assert_eq!(set(&[file, "tag=v2", "--was", "v1"]).await.out, diff, "{file}");
    }
    assert!(set(&["../two.yaml", "tag=v2", "--document", "1"]).await.out.ends_with(" ---\n-tag: v1\n+tag: v2\n"));
    let absent = set(&["new.yaml", "b=1", "a:=1", "--create"]).await;
    assert_fails(&absent, 0, "is not in the working tree");
    assert_eq!(absent.out, "Nothing was sent. The command would ask for apps/production/new.yaml: b = 1, a = 1\n");
    let request = set(&["new.yaml", "b=1", "a:=1", "--create", "--json"]).await.json()["request"].take();
    assert_eq!([&request["subject_id"], &request["target_key"]], ["apps/production/new.yaml:a,b", "default"]);
    std::os::unix::fs::symlink("shop.yaml", below.join("eu.yaml")).expect("a link");
    std::os::unix::fs::symlink(".", below.join("eu")).expect("a link");
    std::fs::write(below.join("chart.yaml"), "tag: v1\n{{- range .Values.all }}\n- a\n{{- end }}\n").expect("a file");
    for (words, code, cause) in [
        (&["shop.yaml", "tag=v1"][..], 0, "already has these values"),
        (&["shop.yaml", "tag=v2"], 0, "Not checked, because Muster was not asked: the target branch"),
        (&["shop.yaml", "tag=v2", "--priority", "10"], 2, "outside the range"),
        (&["shop.yml", "tag=v2"], 0, "Did you mean apps/production/shop.yaml?"),
        (&["eu.yaml", "tag=v2"], 1, "is a symbolic link"),
        (&["eu/shop.yaml", "tag=v2"], 1, "is a symbolic link"),
        (&["chart.yaml", "tag=v2"], 1, "line 2 is part of a template"),
        (&["shop.yaml", "g++:=12"], 0, "would be added: apps/production/shop.yaml: g++"),
        (&["shop.yaml", "tag+=a"], 1, "command line: 'KEY[+]=TEXT'"),
        (&["shop.yaml", "all[+]=a", "all[-]=a"], 2, "set twice"),
        (&["shop.yaml", "all[+]=a", "--was", "b"], 2, "cannot have a condition"),
        (&["shop.yaml", "tag=v2", "--was", "v0"], 1, "the value is v1, not v0"),
        (&["shop.yaml", "image.tag=v2"], 1, "does not exist"),
        (&["shop.yaml", "a=1", "b=2", "--was", "0"], 2, "write --was KEY=VALUE"),
        (&["shop.yaml", "a=1", "--was", "b=0"], 2, "does not set b"),
        (&["shop.yaml", "a=1", "--was", "0", "--was", "a=2"], 2, "two conditions"),
        (&["shop.yaml", "tag", "v2"], 2, "write tag=VALUE"),
        (&["shop.yaml", "tag=v2", "cart.yaml"], 2, "no key follows cart.yaml"),
        (&["shop.yaml", "a=1", "a=2"], 2, "set twice"),
        (&["shop.yaml", "images[0].tag=v2"], 2, "position"),
        (&["apps/two.yaml", "tag=v2"], 2, "Write ../../apps/two.yaml for the existing one"),
        (&["./apps/two.yaml", "tag=v2"], 0, "apps/production/apps/two.yaml is not in the working tree"),
        (&["../../../shop.yaml", "tag=v2"], 2, "is outside"),
    ] {
        assert_fails(&set(words).await, code, cause);
    }
    for rest in [&["hunter3"][..], &["hunter3", "hunter3"], &["hunter3", "a=1"], &["/hunter3", "a=1"]] {
        let done = set(&[&["shop.yaml", "db.password=two"], rest].concat()).await;
        assert_fails(&done, 2, "after the value of db.password is not KEY=TEXT; put a value with spaces in quotes");
        assert!(!done.err.contains("hunter3"), "{done:?}");
    }
}

#[tokio::test]
async fn a_path_with_an_equals_sign_never_becomes_a_key() {
    let files = [SHOP, "apps/env=prod/v.yaml", "env=dev/v.yaml", "env=prod/v.yaml"].map(|path| (path, "tag: v1\n"));
    let (journey, server) = serving(&files).await;
    journey.world.sql(r#"UPDATE merge_partition SET allowed_prefixes = '[""]'"#, ()).await;
    let set = async |folder: &Path, words: &[&str]| run_in(folder, &[&["set", "--wait", "--url", &server.url], words].concat()).await;
    let tags = || [SHOP, "apps/env=prod/v.yaml"].map(|path| journey.file_on_main(path).expect("a file"));

    let outside = tempfile::tempdir().expect("a folder");
    assert_fails(&set(outside.path(), &[SHOP, "apps/env=prod/v.yaml", "tag=v2"]).await, 1, "write ./ before it");
    assert_fails(&set(outside.path(), &["env=dev/v.yaml", "env=prod/v.yaml", "tag=v2"]).await, 1, "write ./ before it");
    assert_eq!(tags(), ["tag: v1", "tag: v1"]);
    assert_eq!(set(outside.path(), &[SHOP, "./apps/env=prod/v.yaml", "tag=v2"]).await.code, Some(0));
    assert_eq!(tags(), ["tag: v2", "tag: v2"]);

    let inside = checkout(&files);
    let done = set(inside.path(), &[SHOP, "apps/env=prod/v.yaml#0", "apps/env=prod/new.yaml", "tag=v3", "--create"]).await;
    assert_eq!(done.code, Some(0), "{done:?}");
    assert_eq!(tags(), ["tag: v3", "tag: v3"]);
    assert_eq!(journey.file_on_main("apps/env=prod/new.yaml").as_deref(), Some("tag: v3"));
}

#[tokio::test]
async fn submit_lands_the_working_tree_of_a_checkout_with_autocrlf() {
    let files = [("apps/changed.txt", "a\nb\n"), ("apps/deleted.txt", "d\n"), ("apps/moved.txt", "m\n"), ("apps/same.txt", "s\n")];
    let (journey, server) = serving(&files).await;
    let folder = tempfile::tempdir().expect("a folder");
    let root = folder.path();
    git(root, &["clone", "--config", "core.autocrlf=true", journey.forge.repository().to_str().expect("Unicode"), "."]);
    write(root, "apps/changed.txt", "a\r\nc\r\n");
    write(root, "apps/new/ü 1.txt", "n\r\n");
    write(root, "notes.txt", "not for the repository");
    std::fs::remove_file(root.join("apps/deleted.txt")).expect("the file exists");
    git(root, &["mv", "apps/moved.txt", "apps/renamed.txt"]);
    let status = git(root, &["status", "--short"]);
    let submit = async |words: &[&str]| run_in(&root.join("apps"), &[&["--url", &server.url, "submit"], words].concat()).await;
    let diff = "--- a/apps/changed.txt\n+++ b/apps/changed.txt\n@@ -1,2 +1,2 @@\n a\n-b\n+c\n--- a/apps/moved.txt\n+++ /dev/null\n@@ -1 +0,0 @@\n-m\n";
    assert_eq!(submit(&["moved.txt", "changed.txt", "--dry-run"]).await.out, diff);
    let done = submit(&[".", "--sequence", "5", "--wait", "--json"]).await;
    assert_eq!(json!([done.code, done.json()["status"], done.json()["subject_id"]]), json!([0, "MERGED", "apps"]), "{done:?}");
    let landed = journey.forge.git(&["-c", "core.quotePath=false", "grep", "", "main", "--", "apps"]).expect("the files");
    let expected = ["changed.txt:a", "changed.txt:c", "new/ü 1.txt:n", "renamed.txt:m", "same.txt:s"];
    assert_eq!(landed, expected.map(|line| format!("main:apps/{line}")).join("\n"));
    assert_eq!(git(root, &["status", "--short"]), status, "the index has not changed");
    // The checkout is now behind the branch, so this change would undo the first one.
    write(root, "apps/changed.txt", "x\r\nb\r\n");
    assert_fails(&submit(&["changed.txt", "--wait"]).await, 1, "REJECTED");
    assert_eq!(journey.file_on_main("apps/changed.txt").as_deref(), Some("a\nc"));
}

#[tokio::test]
async fn submit_names_what_it_cannot_send() {
    let folder = checkout(&[("same.txt", "s\n"), ("script.sh", "true\n")]);
    let root = folder.path();
    let submit = async |words: &[&str]| run_in(root, &[&["submit", "--dry-run"], words].concat()).await;
    assert_fails(&submit(&[]).await, 1, "nothing to submit");
    assert_fails(&submit(&["--sequence", "1"]).await, 2, "give --subject");
    write(root, "binary", b"a\0b");
    write(root, "large", "x".repeat(300_000));
    write(root, "pointer", "version https://git-lfs.github.com/spec/v1\n");
    std::os::unix::fs::symlink("same.txt", root.join("link")).expect("a link");
    std::fs::set_permissions(root.join("script.sh"), std::os::unix::fs::PermissionsExt::from_mode(0o755)).expect("a mode");
    let all = submit(&[]).await;
    for cause in ["binary is binary", "large has 300000 bytes", "pointer is stored in Git LFS", "link is a symbolic link", "script.sh gets"]
    {
        assert_fails(&all, 2, cause);
    }
    (0..51).for_each(|number| write(root, &format!("many/{number}"), "x"));
    (0..2).for_each(|number| write(root, &format!("halves/{number}"), "x".repeat(150_000)));
    for (path, cause) in [("many", "51 files"), ("halves", "submit fewer files"), ("typo", "neither in the working tree nor in HEAD")] {
        assert_fails(&submit(&[path]).await, 2, cause);
    }
    let empty = tempfile::tempdir().expect("a folder");
    assert_fails(&run_in(empty.path(), &["submit", "--dry-run"]).await, 2, "not in a Git checkout");
    git(empty.path(), &["init"]);
    assert_fails(&run_in(empty.path(), &["submit", "--dry-run"]).await, 2, "has no commit");
}

#[tokio::test]
async fn a_split_refuses_a_pattern_and_warns_of_a_folder_without_files() {
    let (journey, server) = serving(&[(SHOP, "tag: v1\n"), ("apps/[id]/page.yaml", "tag: v1\n")]).await;
    let split = async |name: &str, folder: &str| server.run(&["partition", "split", name, "--folder", folder, "-m", "reviews"]).await;
    for pattern in ["apps/*/prod/", "apps/prod*", "apps/{production,staging}/"] {
        let refused = split("production", pattern).await;
        assert!(refused.code == Some(1) && refused.err.contains("is a pattern"), "{refused:?}");
    }
    assert_eq!(journey.world.count("merge_partition").await, 1);
    let mistyped = split("mistyped", "apps/prodution/").await;
    assert!(mistyped.code == Some(0) && mistyped.out.contains("Warning: main has no file in apps/prodution/ yet"), "{mistyped:?}");
    for (name, folder) in [("pages", "apps/[id]"), ("production", "apps/production/**")] {
        let done = split(name, folder).await;
        assert!(done.code == Some(0) && !done.out.contains("Warning"), "{done:?}");
    }
}
