//! Tests `muster login` and `muster logout`, and how later commands use the session.

use std::process::Stdio;

use muster_tests::deadline::within;
use muster_tests::journey::Journey;
use serde_json::json;
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;

use crate::issuer::{Issuer, PERSON};
use crate::running::{Done, Server, muster, run};

/// A user of one server, with a folder for the configuration.
struct User {
    home: TempDir,
    url: String,
}

impl User {
    fn of(server: &Server) -> Self {
        Self { home: tempfile::tempdir().expect("a folder"), url: server.url.clone() }
    }

    fn command(&self, words: &[&str]) -> Command {
        let mut command = muster(words);
        command.env("MUSTER_PROFILES", self.home.path().join("profiles.toml")).env("MUSTER_URL", &self.url).env("BROWSER", "true");
        command
    }

    async fn run(&self, words: &[&str]) -> Done {
        run(self.command(words)).await
    }

    /// Runs `muster login`, and opens the address that it prints. Before that, another page calls the command's port.
    async fn log_in(&self) -> String {
        let mut process = self.command(&["login"]).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary starts");
        let mut lines = BufReader::new(process.stderr.take().expect("a pipe")).lines();
        let first = within("the first line", lines.next_line()).await.expect("text");
        let address = within("the address", lines.next_line()).await.expect("text").unwrap_or_else(|| panic!("{first:?}"));
        let address = reqwest::Url::parse(&address).expect("an address");
        let back_to = address.query_pairs().find(|(name, _)| name == "redirect_uri").expect("an address for the answer").1.into_owned();
        let foreign = reqwest::get(format!("{back_to}?code=foreign&state=foreign")).await.expect("an answer");
        assert_eq!(foreign.status().as_u16(), 400);
        assert!(reqwest::get(address).await.expect("an answer").status().is_success());
        String::from_utf8(within("the login's end", process.wait_with_output()).await.expect("it is ours").stdout).expect("text")
    }
}

async fn start(journey: &Journey, issuer: &Issuer, more: &[(&str, &str)]) -> Server {
    let settings = [("JWT_ISSUER", issuer.url.as_str()), ("JWT_AUDIENCE", "muster"), ("PAGE_CLIENT_ID", "page"), ("PERSON_CLAIM", "email")];
    Server::start(journey, &[&settings, more].concat()).await
}

#[tokio::test]
async fn whoami_names_the_person_the_server_and_the_credentials() {
    let (journey, issuer) = tokio::join!(Journey::new(), Issuer::start());
    let server = start(&journey, &issuer, &[("PAGE_AUDIENCE", "muster"), ("OPERATOR_CLAIM", "sub"), ("OPERATOR_VALUE", "olga")]).await;
    let user = User::of(&server);
    let unknown = user.run(&["whoami"]).await;
    assert!(unknown.code == Some(3) && unknown.err.contains("`muster login`"), "{unknown:?}");

    user.log_in().await;
    let said = format!("You are {PERSON} at {}.\nYou are not an operator.\nCommands use your session from `muster login`.\n", server.url);
    assert_eq!(user.run(&["whoami"]).await.out, said);

    let mut as_operator = user.command(&["whoami", "--json"]);
    as_operator.env("MUSTER_TOKEN", issuer.sign(&json!({ "sub": "olga", "email": "olga@example.com" })));
    let me = run(as_operator).await.json();
    let expected = json!(["olga@example.com", true, server.url, "variable"]);
    assert_eq!(json!([me["person"], me["is_operator"], me["url"], me["credentials"]]), expected);
}

#[tokio::test]
async fn the_session_of_an_earlier_installation_does_not_hide_the_local_token() {
    let (journey, issuer) = tokio::join!(Journey::new(), Issuer::start());
    let server = start(&journey, &issuer, &[("PAGE_AUDIENCE", "muster")]).await;
    let user = User::of(&server);
    user.log_in().await;

    // A running server of `muster setup` keeps this file locked.
    let token = issuer.sign(&json!({ "sub": "olga", "email": "olga@example.com" }));
    crate::changing::write(user.home.path(), "muster/ours/server", format!("{} {token}", server.url));
    let announced = std::fs::File::open(user.home.path().join("muster/ours/server")).expect("the file");
    announced.lock().expect("a lock");
    let person = async || {
        let mut command = user.command(&["whoami", "--json"]);
        command.env("XDG_DATA_HOME", user.home.path());
        run(command).await.json()["person"].take()
    };
    assert_eq!(person().await, PERSON);

    for file in std::fs::read_dir(user.home.path().join("sessions")).expect("the sessions").flatten() {
        let session = std::fs::read_to_string(file.path()).expect("a file");
        std::fs::write(file.path(), session.replace("\"page\"", "\"tutorial\"")).expect("it can be written");
    }
    assert_eq!(person().await, "olga@example.com");
}

#[tokio::test]
async fn a_session_is_private_is_renewed_once_and_ends() {
    let (journey, issuer) = tokio::join!(Journey::new(), Issuer::start());
    let server = start(&journey, &issuer, &[("PAGE_AUDIENCE", "muster")]).await;
    let user = User::of(&server);
    let asks_for_login = |done: Done| assert!(done.code == Some(3) && done.err.contains("`muster login`"), "{done:?}");
    asks_for_login(user.run(&["status"]).await);

    issuer.records().is_brief = true;
    assert_eq!(user.log_in().await, format!("You are signed in to {} as {PERSON}.\n", server.url));
    assert_eq!(issuer.records().asked["scope"], "openid offline_access");
    #[cfg(unix)]
    {
        let files = std::fs::read_dir(user.home.path().join("sessions")).expect("a folder").map(|file| file.expect("a file").path());
        let sessions = files.filter(|path| path.extension().is_some_and(|ending| ending == "json"));
        let modes = sessions.map(|path| std::os::unix::fs::MetadataExt::mode(&path.metadata().expect("its mode")) & 0o777);
        assert_eq!(modes.collect::<Vec<_>>(), [0o600]);
    }
    // The server would accept the token at this address too, but the client cannot know that it is the same server.
    asks_for_login(user.run(&["status", "--url", &server.url.replace("127.0.0.1", "localhost")]).await);

    issuer.records().is_down = true;
    assert_eq!(user.run(&["status"]).await.code, Some(5), "an outage does not end the session");
    issuer.records().is_down = false;
    issuer.records().is_brief = false;
    let three: [Done; 3] = tokio::join!(user.run(&["status"]), user.run(&["status"]), user.run(&["status"])).into();
    assert!(three.iter().all(|done| done.code == Some(0)), "{three:?}");
    assert_eq!(issuer.records().issued, 2);

    assert_eq!(user.run(&["logout", "--json"]).await.json()["had_session"], true);
    assert_eq!(issuer.records().refresh_token, None);
    asks_for_login(user.run(&["status"]).await);

    issuer.records().is_brief = true;
    user.log_in().await;
    issuer.records().refuses_scopes = true;
    assert_eq!(user.run(&["status"]).await.code, Some(0));
    issuer.records().refresh_token = None;
    let ended = user.run(&["status"]).await;
    assert!(ended.err.contains("your session has ended"), "{ended:?}");
    asks_for_login(ended);
}

#[tokio::test]
async fn a_device_code_signs_in_with_the_token_that_the_server_names() {
    let (journey, issuer) = tokio::join!(Journey::new(), Issuer::start());
    let client = [("LOGIN_CLIENT_ID", "muster"), ("LOGIN_CLIENT_SECRET", "of-installed-programs")];
    let server = start(&journey, &issuer, &[&client[..], &[("PAGE_TOKEN", "id")]].concat()).await;
    let user = User::of(&server);
    let done = user.run(&["login", "--device", "--json"]).await;
    assert!(done.json()["person"] == PERSON && done.err.contains("/enter and enter the code WXYZ-1234"), "{done:?}");
    assert_eq!(issuer.records().asked["client_secret"], "of-installed-programs");
    assert_eq!(user.run(&["status"]).await.code, Some(0));

    // This server asks for the access token, which is not a JWT.
    let wrong = start(&journey, &issuer, &client).await;
    let user = User::of(&wrong);
    let refused = user.run(&["login", "--device"]).await;
    assert!(refused.code == Some(3) && refused.err.contains("PAGE_TOKEN"), "{refused:?}");
    assert_eq!(user.run(&["logout", "--json"]).await.json()["had_session"], false);
}

#[tokio::test]
async fn the_token_command_runs_once_more_after_its_token_has_ended() {
    let (journey, issuer) = tokio::join!(Journey::new(), Issuer::start());
    let server = start(&journey, &issuer, &[]).await;
    let user = User::of(&server);
    let ended = issuer.sign(&serde_json::json!({ "exp": 1 }));
    let runs = user.home.path().join("runs");
    for (later, code) in [(issuer.sign(&serde_json::json!({})), 0), (ended.clone(), 3)] {
        let script = format!("if test -s {0}; then echo {later}; else echo {ended}; fi; echo >> {0}", runs.display());
        let profile = format!("[profile.a]\nurl = '{}'\ntoken_command = '{script}'\n", server.url);
        std::fs::write(user.home.path().join("profiles.toml"), profile).expect("it can be written");
        std::fs::write(&runs, "").expect("it can be written");
        let mut command = user.command(&["--profile", "a", "status"]);
        command.env_remove("MUSTER_URL");
        let done = run(command).await;
        assert_eq!((done.code, std::fs::read_to_string(&runs).expect("a file").len()), (Some(code), 2), "{done:?}");
    }
}
