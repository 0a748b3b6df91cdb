//! Sources of AWS credentials. One stand-in on this machine is STS, the SSO portal, SQS and Muster's API.

use std::sync::{Arc, Mutex};

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri};
use muster_tests::deadline::until;
use muster_tests::grant;
use muster_tests::journey::Journey;
use serde_json::json;
use tempfile::TempDir;

use crate::running::{Done, Server, muster, run};

const CONFIG: &str = "\
[profile keys]\naws_access_key_id = AKIDKEYS\naws_secret_access_key = secret\n\
[profile role]\nrole_arn = arn:aws:iam::111122223333:role/operator\nsource_profile = keys\nregion = eu-west-1\n\
[profile denied]\nrole_arn = arn:aws:iam::111122223333:role/denied\nsource_profile = keys\nregion = eu-west-1\n\
[profile portal]\nsso_session = team\nsso_account_id = 111122223333\nsso_role_name = operator\nregion = eu-west-1\n\
[sso-session team]\nsso_start_url = https://sso.example.com/start\nsso_region = eu-west-1\n";
/// The aws command names the file of a session by the SHA-1 of its name.
const SESSION_FILE: &str = ".aws/sso/cache/d25187dc137f35c88bc80ec8c3ffbdb17b5eb873.json";

/// For each call: its path, and the id of the key that signed it.
type Calls = Arc<Mutex<Vec<(String, String)>>>;

struct Account {
    url: String,
    home: TempDir,
    calls: Calls,
}

async fn answer(State(calls): State<Calls>, uri: Uri, headers: HeaderMap, body: String) -> (StatusCode, String) {
    let header = |name: &str| headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let key = header("authorization").split("Credential=").nth(1).and_then(|scope| scope.split('/').next()).unwrap_or_default();
    calls.lock().expect("no test panics while it holds this").push((uri.path().to_owned(), key.to_owned()));
    let assumed = |action: &str, key: &str| {
        format!(
            "<{action}Response><{action}Result><Credentials><AccessKeyId>{key}</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>\
             <SessionToken>session</SessionToken><Expiration>2099-01-01T00:00:00Z</Expiration></Credentials></{action}Result></{action}Response>"
        )
    };
    let text = if body.contains("Action=AssumeRole&") && body.contains("operator") {
        assumed("AssumeRole", "AKIDROLE")
    } else if body.contains("WebIdentityToken=token-of-the-pod") {
        assumed("AssumeRoleWithWebIdentity", "AKIDPOD")
    } else if header("x-amz-sso_bearer_token") == "token-of-the-portal" {
        let keys = json!({ "accessKeyId": "AKIDSSO", "secretAccessKey": "secret", "sessionToken": "session", "expiration": 4_070_908_800_000_u64 });
        json!({ "roleCredentials": keys }).to_string()
    } else if header("x-amz-security-token") == "session" && uri.path().ends_with("/repositories") {
        json!({ "partitions": [] }).to_string()
    } else if header("x-amz-security-token") == "session" {
        // There are two pages, so a command that reads all of them signs twice.
        json!({ "accesses": [], "next_cursor": (!uri.to_string().contains("cursor=")).then_some("2") }).to_string()
    } else {
        let denied = "<ErrorResponse><Error><Code>AccessDenied</Code><Message>not this role</Message></Error></ErrorResponse>";
        return (StatusCode::FORBIDDEN, denied.to_owned());
    };
    (StatusCode::OK, text)
}

impl Account {
    async fn start() -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let url = format!("http://{}", listener.local_addr().expect("its address"));
        let calls = Calls::default();
        let router = axum::Router::new().fallback(answer).with_state(Arc::clone(&calls));
        tokio::spawn(async move { axum::serve(listener, router).await });
        let account = Self { url, home: tempfile::tempdir().expect("a folder"), calls };
        std::fs::create_dir_all(account.path(".aws/sso/cache")).expect("a folder");
        let session = json!({ "accessToken": "token-of-the-portal", "expiresAt": "2099-01-01T00:00:00Z" }).to_string();
        let entry = |name: &str| format!("[profile.{name}]\nurl = '{}/stage'\naws = true\n", account.url);
        let profiles = format!("{}{}aws_profile = 'role'\n", entry("usual"), entry("named"));
        for (name, text) in [(".aws/config", CONFIG), (SESSION_FILE, &session), ("pod", "token-of-the-pod"), ("profiles.toml", &profiles)] {
            std::fs::write(account.path(name), text).expect("it can be written");
        }
        account
    }

    fn path(&self, name: &str) -> String {
        self.home.path().join(name).display().to_string()
    }

    /// These variables, and those that send every call of the SDK to the stand-in.
    fn environment(&self, variables: &[(&'static str, &str)]) -> Vec<(&'static str, String)> {
        let addresses = ["AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL_SSO", "AWS_ENDPOINT_URL_SSO_OIDC"];
        let files = [("HOME", self.path("")), ("MUSTER_PROFILES", self.path("profiles.toml"))];
        let given = variables.iter().map(|(name, value)| (*name, (*value).to_owned()));
        addresses.map(|name| (name, self.url.clone())).into_iter().chain(files).chain(given).collect()
    }

    async fn list_accesses(&self, profile: &str, variables: &[(&'static str, &str)]) -> Done {
        let mut command = muster(&["--profile", profile, "--json", "accesses"]);
        command.envs(self.environment(variables));
        run(command).await
    }

    fn take_calls(&self) -> Vec<(String, String)> {
        std::mem::take(&mut self.calls.lock().expect("no test panics while it holds this"))
    }
}

fn pod(token_file: &str) -> Vec<(&'static str, &str)> {
    vec![("AWS_WEB_IDENTITY_TOKEN_FILE", token_file), ("AWS_ROLE_ARN", "arn:aws:iam::111122223333:role/pod"), ("AWS_REGION", "eu-west-1")]
}

#[tokio::test]
async fn a_command_fetches_credentials_once_by_role_sso_or_web_identity() {
    let account = Account::start().await;
    let token_file = account.path("pod");
    let other_keys = vec![("AWS_ACCESS_KEY_ID", "AKIDOTHER"), ("AWS_SECRET_ACCESS_KEY", "secret")];
    for (profile, variables, fetch, key) in [
        ("usual", vec![("AWS_PROFILE", "role")], ("/", "AKIDKEYS"), "AKIDROLE"),
        ("named", other_keys, ("/", "AKIDKEYS"), "AKIDROLE"),
        ("usual", vec![("AWS_PROFILE", "portal")], ("/federation/credentials", ""), "AKIDSSO"),
        ("usual", pod(&token_file), ("/", ""), "AKIDPOD"),
    ] {
        let done = account.list_accesses(profile, &variables).await;
        assert_eq!(done.code, Some(0), "{variables:?}: {done:?}");
        let calls = [fetch, ("/stage/accesses", key), ("/stage/accesses", key), ("/stage/repositories", key)];
        assert_eq!(account.take_calls(), calls.map(|(path, key)| (path.to_owned(), key.to_owned())), "{variables:?}");
    }
    std::fs::remove_file(account.path(SESSION_FILE)).expect("it is there");
    for (profile, named) in [("denied", "not this role"), ("portal", "aws sso login")] {
        let refused = account.list_accesses("usual", &[("AWS_PROFILE", profile)]).await;
        assert!(refused.code == Some(3) && refused.err.contains(named), "{refused:?}");
    }
}

#[tokio::test]
async fn a_server_signs_its_calls_to_a_queue_by_web_identity() {
    let journey = Journey::new().await;
    let account = Account::start().await;
    journey.world.admitted(grant("ann", "db")).await;
    let mut settings = account.environment(&pod(&account.path("pod")));
    settings.push(("EVENTS_QUEUE_URL", format!("{}/111122223333/events", account.url)));
    settings.push(("RUST_LOG", "error".to_owned()));
    let _server = Server::start(&journey, &settings.iter().map(|(name, value)| (*name, value.as_str())).collect::<Vec<_>>()).await;
    until("a call with the pod's key", async || account.take_calls().into_iter().find(|(_, key)| key == "AKIDPOD")).await;
}
