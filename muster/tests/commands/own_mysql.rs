//! The MySQL that `muster setup` keeps: its sources, its version and its backup. And the token that a running server takes.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::time::Duration;

use local::gitlab::PipelinePlan;
use muster_tests::deadline::until;
use muster_tests::forge::{GitLabServer, TOKEN};
use tempfile::TempDir;
use tokio::process::Command;

use crate::running::{Done, Server, muster, run};

const SHOP: &str = "apps/shop.yaml";

struct Machine {
    forge: GitLabServer,
    home: TempDir,
}

impl Machine {
    async fn new() -> Self {
        let forge = GitLabServer::start(PipelinePlan::pass(Duration::from_millis(50))).await;
        let files = [(SHOP, Some("tag: v1\n")), (".gitlab-ci.yml", Some("test: {script: 'true'}\n"))];
        forge.push_as("ann", "main", &files, "Add files").await.expect("a commit");
        let machine = Self { forge, home: tempfile::tempdir().expect("a folder") };
        let clone = r#"git clone --quiet "$1" checkout && git -C checkout remote set-url origin "$2/acme/access.git" && mkdir bin"#;
        let mut shell = Command::new("sh");
        shell.current_dir(machine.home.path()).args(["-c", clone, "sh"]).arg(machine.forge.repository()).arg(machine.forge.url());
        assert_eq!(run(shell).await.code, Some(0));
        machine
    }

    fn command(&self, words: &[&str]) -> Command {
        let mut command = muster(words);
        let path = format!("{}/bin:{}", self.home.path().display(), local::environment::variable("PATH").unwrap_or_default());
        command.current_dir(self.home.path().join("checkout")).env("HOME", self.home.path()).env("PATH", path);
        command.env("MUSTER_CACHE", local::places::muster().expect("a folder")).env("SWEEP_EVERY_S", "1");
        // A download of MySQL needs the root certificates of the machine.
        command.env_remove("SSL_CERT_FILE");
        command
    }

    async fn run(&self, words: &[&str]) -> Done {
        run(self.command(words)).await
    }

    async fn done(&self, words: &[&str]) -> String {
        let done = self.run(words).await;
        assert_eq!(done.code, Some(0), "{words:?}: {done:?}");
        done.out
    }

    async fn setup(&self) -> Done {
        let mut command = self.command(&["setup", "--yes"]);
        command.env("FORGE_TOKEN", TOKEN);
        let done = run(command).await;
        assert!(done.out.contains("Muster is set up") || done.out.contains("The new token works"), "{done:?}");
        done
    }

    async fn serve(&self) -> Server {
        Server::of(self.command(&["serve"])).await
    }

    fn folder(&self) -> PathBuf {
        fs::read_dir(self.home.path().join(".local/share/muster")).expect("a folder").flatten().next().expect("an installation").path()
    }

    /// Puts a `mysqld` on PATH that names this version, and fails to start.
    fn install_broken_mysql(&self, version: &str) {
        let path = self.home.path().join("bin/mysqld");
        let script =
            format!("#!/bin/sh\n[ \"$1\" = --version ] && echo 'mysqld  Ver {version} for Linux' && exit\necho 'no right' >&2\nexit 1\n");
        // Another thread of this process could hold the file open for writing, and then it could not be started.
        let written = std::process::Command::new("sh").args(["-c", "printf %s \"$1\" >\"$2\"", "sh", &script]).arg(&path).status();
        assert!(written.expect("a shell").success());
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).expect("its mode");
    }
}

#[tokio::test]
async fn the_data_stay_with_their_version_of_mysql() {
    let machine = Machine::new().await;
    machine.install_broken_mysql("8.0.40");
    let done = machine.setup().await;
    assert!(done.err.contains("bin/mysqld cannot start a server, so Muster tries the next source"), "{done:?}");
    let data = machine.folder().join("mysql");
    let record = machine.folder().join("mysql/muster-server");
    let version = fs::read_to_string(&record).expect("the record").lines().next().expect("a version").to_owned();

    // Release 0.1.0 has kept no record.
    fs::remove_file(&record).expect("the record");
    machine.install_broken_mysql("99.0.1");
    assert_eq!(machine.serve().await.end().await, Some(0), "the later version on PATH does not get the data");

    // Other versions on this machine, such as the oldest one of the tests, are not later.
    let failed = machine.run(&["serve", "--upgrade-mysql"]).await;
    let copy = machine.folder().join(format!("mysql-{version}"));
    assert!(failed.code == Some(1) && failed.err.contains(&format!("replace {} by {}", data.display(), copy.display())), "{failed:?}");
    fs::remove_dir_all(&data).and_then(|()| fs::rename(&copy, &data)).expect("the way back");
    // Release 0.2.0 has recorded a server of the same version that may not use the folder.
    machine.install_broken_mysql(&version);
    let working = fs::read_to_string(&record).expect("the record");
    fs::write(&record, format!("{version}\n{}/bin/mysqld\n", machine.home.path().display())).expect("the record");
    let server = machine.serve().await;
    assert!(machine.done(&["status"]).await.contains("default"));
    assert!(machine.run(&["doctor", "--json"]).await.out.contains("server.disk"));
    assert_eq!(server.end().await, Some(0));
    assert_eq!(fs::read_to_string(&record).expect("the record"), working);

    fs::remove_dir_all(&data).expect("the data");
    for words in [&["setup", "--yes"][..], &["serve"]] {
        let refused = machine.run(words).await;
        assert!(
            refused.code == Some(2) && refused.err.contains("database of this installation is missing") && !data.exists(),
            "{refused:?}"
        );
    }
}

async fn assert_that_the_sql_loads_once(machine: &Machine) {
    machine.done(&["backup", "--sql", "../muster.sql"]).await;
    let sql = fs::read_to_string(machine.home.path().join("muster.sql")).expect("the file");
    let world = muster_tests::World::empty().await;
    world.load(&sql).await.expect("an empty database takes the rows");
    assert!(world.load(&sql).await.is_err_and(|error| error.to_string().contains("the_database_must_be_empty")));
    assert_eq!(world.count("operation WHERE sequence = 41").await, 1);
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_backup_of_the_running_server_is_restored_and_names_what_it_lacks() {
    let machine = Machine::new().await;
    machine.setup().await;
    let server = machine.serve().await;
    machine.done(&["set", SHOP, "tag=v41", "--sequence", "41", "--wait"]).await;
    machine.done(&["backup", "../monday"]).await;
    assert_that_the_sql_loads_once(&machine).await;
    let again = machine.run(&["backup", "../monday"]).await;
    assert!(again.code == Some(2) && again.err.contains("exists already"), "{again:?}");
    machine.done(&["set", SHOP, "tag=v60", "--sequence", "60", "--wait"]).await;
    assert_eq!(server.end().await, Some(0));
    machine.done(&["backup", "../stopped"]).await;

    let folder = machine.folder();
    let restore = |name: &str| fs::remove_dir_all(&folder).and_then(|()| fs::rename(machine.home.path().join(name), &folder));
    restore("monday").expect("the copy");
    assert_eq!(folder.metadata().expect("the folder").permissions().mode() & 0o777, 0o700);
    let server = machine.serve().await;
    until("the pause", async || machine.done(&["status"]).await.contains("the database has lost").then_some(())).await;
    let examined = machine.run(&["doctor"]).await;
    assert!(examined.code == Some(1) && examined.out.contains("v60") && !examined.out.contains("v41"), "{examined:?}");
    assert_eq!(machine.run(&["set", SHOP, "tag=v40", "--sequence", "40"]).await.code, Some(7), "the copy knows build 41");
    machine.done(&["resume", "--reason", "checked"]).await;
    assert_eq!(machine.run(&["set", SHOP, "tag=v50", "--sequence", "50"]).await.code, Some(7), "the lost commit has build 60");
    machine.done(&["set", SHOP, "tag=v61", "--sequence", "61", "--wait"]).await;
    assert_eq!(server.end().await, Some(0));

    restore("stopped").and_then(|()| fs::rename(&folder, folder.with_file_name("any name"))).expect("the copy");
    let _server = machine.serve().await;
    assert_eq!(machine.run(&["set", SHOP, "tag=v50", "--sequence", "50"]).await.code, Some(7), "the copy knows build 60");
}

#[tokio::test]
async fn a_running_server_takes_a_new_token() {
    let machine = Machine::new().await;
    machine.setup().await;
    let settings = machine.folder().join("muster.toml");
    let ended = fs::read_to_string(&settings).expect("the settings").replace(TOKEN, "a-token-that-has-ended");
    fs::write(&settings, ended).expect("the settings");
    let _server = machine.serve().await;
    assert_ne!(machine.run(&["get", SHOP, "tag"]).await.code, Some(0));
    let sent: serde_json::Value = serde_json::from_str(&machine.done(&["set", SHOP, "tag=v2", "--json"]).await).expect("JSON");

    let done = machine.setup().await;
    assert!(done.code == Some(0) && done.out.contains("The new token works") && !done.out.contains("refuses Muster's token"), "{done:?}");
    machine.done(&["watch", sent["operation_id"].as_str().expect("an id")]).await;
    assert_eq!(machine.done(&["get", SHOP, "tag"]).await, "v2\n");
}

#[tokio::test]
async fn a_repeated_first_setup_applies_the_plan_that_it_shows() {
    let machine = Machine::new().await;
    machine.setup().await;
    // The settings are written last, so an interrupted run leaves none.
    fs::remove_file(machine.folder().join("muster.toml")).expect("the settings");
    let mut command = machine.command(&["setup", "--yes", "--allow", "charts/"]);
    command.env("FORGE_TOKEN", TOKEN);
    let done = run(command).await;
    assert!(done.out.contains("may change: charts/\n") && !done.out.contains("stays as it is"), "{done:?}");
    let _server = machine.serve().await;
    let listed: serde_json::Value = serde_json::from_str(&machine.done(&["partition", "list", "--json"]).await).expect("JSON");
    assert_eq!(listed["partitions"][0]["allowed_prefixes"], serde_json::json!(["charts/"]));
}
