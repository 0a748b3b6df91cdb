//! The first three commands of INSTALL.md on a new repository, with the MySQL that `muster serve` starts itself.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};
use std::time::Instant;

use local::gitea::{Ci, Gitea, TARGET_BRANCH, User};
use muster_tests::deadline::within;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::net::TcpSocket;
use tokio::process::{Child, Command};

use crate::serve::muster;
use crate::site::{LIMIT, until};

struct Machine {
    home: PathBuf,
    checkout: PathBuf,
}

impl Machine {
    /// Runs in a subfolder. The variables are those of another program, and must have no effect.
    fn command(&self, line: &str) -> Command {
        let mut command = muster(&line.split_whitespace().skip(1).collect::<Vec<_>>());
        command
            .current_dir(self.checkout.join("teams"))
            .env("HOME", &self.home)
            .env("MUSTER_CACHE", local::places::muster().expect("a folder"));
        command.env("PATH", local::environment::variable("PATH").unwrap_or_default());
        command.env("DATABASE_URL", "postgres:///shop").env("FORGE_URL", "not an address");
        command
    }

    async fn run(&self, line: &str) -> Output {
        tokio::time::timeout(LIMIT, self.command(line).output()).await.expect("the command ends").expect("it starts")
    }

    async fn says(&self, line: &str, code: i32, words: &str) {
        says(self.command(line), code, words).await;
    }

    /// Returns the server with its address.
    async fn serve(&self, line: &str) -> (Child, String) {
        let mut server = self.command(line).stdout(Stdio::piped()).spawn().expect("muster starts");
        let mut lines = BufReader::new(server.stdout.take().expect("a pipe")).lines();
        loop {
            let line = within("the server's address", lines.next_line()).await.expect("text").expect("the server runs");
            if let Some(url) = line.strip_prefix("Muster serves ") {
                tokio::spawn(async move { while let Ok(Some(_)) = lines.next_line().await {} });
                return (server, url.to_owned());
            }
        }
    }

    async fn has_both_accesses(&self) -> bool {
        let listed = String::from_utf8_lossy(&self.run("muster accesses").await.stdout).into_owned();
        ["ann@example.com", "dana@example.com"]
            .iter()
            .all(|name| listed.lines().any(|line| line.contains(name) && line.contains("billing")))
    }
}

async fn says(mut command: Command, code: i32, words: &str) {
    let done = tokio::time::timeout(LIMIT, command.output()).await.expect("the command ends").expect("it starts");
    let printed = String::from_utf8_lossy(&[done.stdout, done.stderr].concat()).into_owned();
    assert!(done.status.code() == Some(code) && printed.contains(words), "{words}: {}: {printed}", done.status);
}

fn first_commands_of_guide() -> [String; 3] {
    let guide = std::fs::read_to_string(local::places::checkout().join("docs/guides/INSTALL.md")).expect("the guide");
    let lines = guide.lines().filter(|line| line.starts_with("muster ")).take(3).map(str::to_owned);
    lines.collect::<Vec<_>>().try_into().expect("three commands")
}

/// The processes whose parent has this id.
async fn children(parent: &str) -> Vec<String> {
    let listed = Command::new("ps").args(["-A", "-o", "ppid=,pid="]).output().await.expect("ps runs").stdout;
    let listed = String::from_utf8_lossy(&listed).into_owned();
    listed
        .lines()
        .filter_map(|line| line.trim().split_once(' '))
        .filter(|(own, _)| *own == parent)
        .map(|(_, id)| id.trim().into())
        .collect()
}

/// The ids of a server's MySQL, and of the two shells that would stop it after the server's end.
async fn database_of(server: &Child) -> (String, Vec<String>) {
    let mut shells = children(&server.id().expect("it runs").to_string()).await;
    let mut mysql = None;
    for id in children(&shells[0]).await {
        let name = Command::new("ps").args(["-o", "comm=", "-p", &id]).output().await.expect("ps runs").stdout;
        if String::from_utf8_lossy(&name).trim().ends_with("sh") { shells.push(id) } else { mysql = Some(id) }
    }
    (mysql.expect("MySQL runs"), shells)
}

async fn kill(ids: &[String]) {
    assert!(Command::new("sh").args(["-c", "kill -9 \"$@\"", "sh"]).args(ids).status().await.expect("a shell").success());
}

async fn git(folder: &Path, words: &[&str]) -> String {
    let done = Command::new("git").current_dir(folder).args(["-c", "http.proxy="]).args(words).output().await.expect("Git runs");
    assert!(done.status.success(), "{done:?}");
    String::from_utf8_lossy(&done.stdout).into_owned()
}

#[tokio::test]
async fn three_commands_merge_an_access_that_survives_a_kill() {
    let gitea = Gitea::from_environment().expect("a Gitea");
    let teams = [("teams/billing.yaml", "members:\n  - dana@example.com\n"), ("teams/shop.yaml", "members:\n  - eve@example.com\n")];
    let repository = gitea.repository(&teams).await.expect("a repository");
    let _ci = Ci::new(&repository).in_background();
    let temporary = tempfile::tempdir().expect("a folder");
    git(temporary.path(), &["clone", &repository.url(), "checkout"]).await;
    // The path of the database's socket is longer than the system allows.
    let machine = Machine { home: temporary.path().join("home-".repeat(10)), checkout: temporary.path().join("checkout") };
    let name = repository.url().replace("http://", "").replace('/', "+").replace(':', "_");
    let folder = machine.home.join(".local/share/muster").join(name);
    // An earlier setup was interrupted.
    std::fs::create_dir_all(folder.join("mysql")).and_then(|()| std::fs::write(folder.join("mysql.unfinished"), "")).expect("new files");
    let [setup, serve, grant] = first_commands_of_guide();

    let started = Instant::now();
    let token = format!("{}\n", gitea.token(User::Muster));
    let done = machine.command(&setup).arg("--yes").env("FORGE_TOKEN", &token).output().await.expect("it starts");
    assert!(done.status.success() && !format!("{done:?}").contains(token.trim()), "{done:?}");
    let set_up = started.elapsed();
    let (mut server, url) = machine.serve(&serve).await;
    let done = machine.run(&grant).await;
    assert!(done.status.success(), "{done:?}");
    let merged = started.elapsed();
    let file = repository.file(TARGET_BRANCH, "teams/billing.yaml").await.expect("a tree").expect("the file");
    assert!(file.contains("ann@example.com"), "{file}");

    let stranger = machine.command("muster status").args(["--url", &url]).env("HOME", temporary.path()).output().await.expect("it starts");
    assert_eq!(stranger.status.code(), Some(3), "{stranger:?}");
    assert_eq!(folder.metadata().expect("the folder").permissions().mode() & 0o777, 0o700);
    assert_eq!(git(&machine.checkout, &["status", "--porcelain", "--ignored"]).await, "?? muster-places.yaml\n");
    let second = machine.run(&serve).await;
    assert!(second.status.code() == Some(1) && String::from_utf8_lossy(&second.stderr).contains("stop it first"), "{second:?}");
    let state = async || (std::fs::read(folder.join("muster.toml")).expect("the file"), machine.run("muster log").await.stdout);
    let before = state().await;
    let again = machine.run(&setup).await;
    assert!(again.status.success() && state().await == before, "{again:?}");

    assert!(machine.run("muster pause --reason restart").await.status.success());
    let mut job = machine.command("muster grant bob@example.com shop --wait").stdout(Stdio::piped()).spawn().expect("muster starts");
    let mut printed = BufReader::new(job.stdout.take().expect("a pipe")).lines();
    within("the admission", printed.next_line()).await.expect("text").expect("the job runs");
    // Without its shells, MySQL lives on.
    kill(&database_of(&server).await.1).await;
    server.kill().await.expect("SIGKILL");
    // This socket does not listen. It keeps other tests away from the port, unless one of them was faster.
    let reserved = TcpSocket::new_v4().expect("a socket");
    let address = url.trim_start_matches("http://").parse().expect("an address");
    let is_reserved = reserved.set_reuseaddr(true).and_then(|()| reserved.bind(address)).is_ok();
    assert_eq!(machine.run("muster accesses").await.status.code(), Some(5));
    let killed = Instant::now();
    let (server, new_url) = machine.serve(&serve).await;
    assert!(machine.has_both_accesses().await);
    let found = killed.elapsed();
    assert!(machine.run("muster resume --reason restarted").await.status.success());
    if is_reserved {
        assert_eq!(new_url, url);
        assert!(within("the job's end", job.wait()).await.expect("it is ours").success(), "the job takes the new token");
    }

    kill(&[database_of(&server).await.0]).await;
    until("the accesses after the kill of MySQL", async || machine.has_both_accesses().await).await;
    println!("setup took {set_up:.0?}, and the access merged after {merged:.0?} in all. It was found {found:.0?} after the kill");
}

#[tokio::test]
async fn more_repositories_join_a_stopped_and_a_distant_server() {
    let gitea = Gitea::from_environment().expect("a Gitea");
    let temporary = tempfile::tempdir().expect("a folder");
    let teams = [("teams/web.yaml", "members:\n  - dana\n"), ("teams/shop.yaml", "members:\n  - eve\n")];
    let clone = async |home: &str, name: &str| {
        let repository = gitea.repository(&teams).await.expect("a repository");
        git(temporary.path(), &["clone", &repository.url(), name]).await;
        (repository, Machine { home: temporary.path().join(home), checkout: temporary.path().join(name) })
    };
    let ((gitops, first), (infra, second), (_, third)) = tokio::join!(clone("home", "1"), clone("home", "2"), clone("laptop", "3"));
    let mut setup = first.command("muster setup --yes");
    setup.env("FORGE_TOKEN", gitea.token(User::Muster));
    says(setup, 0, "Muster is set up").await;

    let name = infra.project().trim_start_matches("acme/");
    second.says("muster setup --yes", 0, &format!("get the prefix {name}-")).await;
    let (_server, url) = second.serve("muster serve").await;
    first.says("muster accesses", 0, &format!("{name}-web")).await;
    let mut again = second.command("muster setup --yes");
    again.env("FORGE_TOKEN", gitea.token(User::Admin));
    says(again, 0, &format!("change forge_token in muster.toml.\nThe partition {name} exists")).await;
    second.says("muster setup --yes --separate", 2, "has joined").await;
    let places = || std::fs::read_to_string(second.checkout.join("muster-places.yaml")).expect("the places");
    let before = places();
    second.says("muster init .. --output ../muster-places.yaml --yes --approver bob", 0, "stays as it is").await;
    second.says("muster init .. --output ../muster-places.yaml --yes --force", 0, &format!("example: dana has {name}-web")).await;
    assert_eq!(places(), before);

    let rules = std::fs::read_to_string(second.checkout.join("muster-rules.yaml")).expect("the rules");
    gitops.push(TARGET_BRANCH, "Add rules", &[("muster-rules.yaml", Some(rules.as_str()))]).await.expect("a push");
    first.says("muster rules on -m team", 0, "Rules are on").await;
    let folder = gitops.url().replace("http://", "").replace('/', "+").replace(':', "_");
    let announced = std::fs::read_to_string(first.home.join(".local/share/muster").join(folder).join("server")).expect("the file");
    let as_operator = |line: &str| {
        let mut command = third.command(line);
        command.args(["--url", &url]).env("MUSTER_TOKEN", announced.split_once(' ').expect("a token").1);
        command
    };
    third.says(&format!("muster setup --yes --url {url}"), 2, "cannot join").await;
    says(as_operator(&format!("muster setup --yes --forge-url {url}")), 2, "works with").await;
    says(as_operator("muster setup --yes --project acme/hidden"), 1, "member of the project").await;
    let write_places = |target: &str| {
        let text = format!("places: [{{path: 'teams/{{team}}.yaml', at: [members], target: '{target}'}}]");
        std::fs::write(third.checkout.join("muster-places.yaml"), text).expect("it can be written");
    };
    write_places("{team}");
    says(as_operator("muster setup --yes"), 1, "the same targets, such as shop, web").await;
    write_places("third-{team}");
    says(as_operator("muster setup --yes"), 0, "It accepts no request until").await;
    says(as_operator("muster grant ann third-web"), 3, "has no rules yet").await;
}
