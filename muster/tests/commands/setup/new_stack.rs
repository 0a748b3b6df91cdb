//! `muster setup --stack` for a stack that does not exist. `make stack-install` deploys what it prints.

use axum::Router;
use axum::http::StatusCode;
use axum::routing::{get, post};
use serde_json::json;
use tempfile::TempDir;
use tokio::process::Command;

use super::ON_TERMINAL;
use crate::cloud::KEYS;
use crate::running::{Done, command_of, muster, run};

const NEW: &str = "--stack muster --alarm-email ops@example.com";

/// A stand-in for AWS, and a checkout of GitHub, which Muster recognizes without a call.
struct Account {
    url: String,
    checkout: TempDir,
}

fn template(path: &str) -> serde_json::Value {
    serde_saphyr::from_str(&std::fs::read_to_string(local::places::checkout().join(path)).expect("a template")).expect("YAML")
}

/// `kind`: `Parameter` or `Output`.
fn stack(name: &str, status: &str, kind: &str, pairs: &[(&str, String)]) -> String {
    let member = |(key, value): &(&str, String)| format!("<member><{kind}Key>{key}</{kind}Key><{kind}Value>{value}</{kind}Value></member>");
    let members: String = pairs.iter().map(member).collect();
    format!("<member><StackName>{name}</StackName><StackStatus>{status}</StackStatus><{kind}s>{members}</{kind}s></member>")
}

fn network(name: &str) -> String {
    let template = template("templates/network.yaml");
    let keys = template["Outputs"].as_object().expect("outputs").keys().map(String::as_str);
    stack(name, "CREATE_COMPLETE", "Output", &Vec::from_iter(keys.map(|key| (key, name.to_owned()))))
}

/// A page of the list has one stack.
fn describe(stacks: &[String], form: &str) -> (StatusCode, String) {
    let page =
        |stack: &str, next: &str| (StatusCode::OK, format!("<Result><Stacks>{stack}</Stacks><NextToken>{next}</NextToken></Result>"));
    if let Some((_, name)) = form.split_once("StackName=") {
        return match stacks.iter().find(|stack| stack.contains(&format!("<StackName>{name}<"))) {
            Some(stack) => page(stack, ""),
            None => (StatusCode::BAD_REQUEST, format!("<Error><Message>Stack with id {name} does not exist</Message></Error>")),
        };
    }
    let at: usize = form.split_once("NextToken=").map_or(0, |(_, token)| token.parse().expect("our token"));
    stacks.get(at).map_or_else(|| page("", ""), |stack| page(stack, &(at + 1).to_string()))
}

impl Account {
    /// Without a number of free executions, Lambda refuses the caller.
    async fn with(stacks: Vec<String>, executions: Option<u32>) -> Self {
        let status = if executions.is_some() { StatusCode::OK } else { StatusCode::FORBIDDEN };
        let limits = json!({ "AccountLimit": { "UnreservedConcurrentExecutions": executions } }).to_string();
        let router = Router::new()
            .route("/", post(move |form: String| std::future::ready(describe(&stacks, &form))))
            .route("/2016-08-19/account-settings", get((status, limits)));
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let url = format!("http://{}", listener.local_addr().expect("its address"));
        tokio::spawn(async move { axum::serve(listener, router).await });
        let account = Self { url, checkout: tempfile::tempdir().expect("a folder") };
        let git = command_of("sh", &["-c", "git init && git remote add origin https://github.com/acme/access.git"]);
        assert_eq!(run(account.inside(git)).await.code, Some(0));
        account
    }

    fn inside(&self, mut command: Command) -> Command {
        command.current_dir(self.checkout.path()).env("AWS_ENDPOINT_URL", &self.url).envs(KEYS);
        command
    }

    async fn setup(&self, line: &str) -> Done {
        run(self.inside(muster(&Vec::from_iter(format!("setup {line}").split(' '))))).await
    }
}

#[tokio::test]
async fn one_answer_gives_the_whole_command() {
    let account = Account::with(vec![stack("shop", "CREATE_COMPLETE", "Output", &[]), network("net")], Some(1000)).await;
    let command = "sam deploy --stack-name muster --region eu-west-1 --resolve-s3 --capabilities CAPABILITY_IAM --parameter-overrides \
        AlarmEmail=ops@example.com CallersSignInWith=tokens DatabaseAdminSecret=net DatabaseHost=net DatabaseInstance=net DatabaseName=net \
        DatabasePort=net DatabaseSecurityGroup=net Forge=github ForgeUrl='https://github.com' ReserveConcurrency=true SubnetIds=net VpcId=net";
    let done = account.setup(NEW).await;
    assert_eq!((done.code, done.out.trim()), (Some(4), command), "{done:?}");
    let done = account.setup(&format!("{NEW} --json --profile prod")).await;
    assert_eq!((done.code, &done.json()["command"]), (Some(4), &json!(command)), "{done:?}");
    assert!(done.err.contains("AWS_PROFILE=prod") && done.err.contains("--stack muster --profile prod"), "{done:?}");
    assert!(account.setup(&format!("{NEW} --network none")).await.out.contains("DatabaseHost=FILL_IN"));
}

#[tokio::test]
async fn a_person_answers_four_questions_at_most() {
    let account = Account::with(vec![network("one"), network("two")], Some(1000)).await;
    let script = "printf 'Ireland\\neu-north-1\\ntwo\\n4711\\nnone\\n' | python3 -c \"$0\" \"$@\"";
    let mut command =
        account.inside(command_of("sh", &["-c", script, ON_TERMINAL, env!("CARGO_BIN_EXE_muster"), "setup", "--stack", "new"]));
    command.env_remove("AWS_REGION");
    let done = run(command).await;
    for said in ["give a region", "--region eu-north-1", "VpcId=two", "ForgeAppId=4711", "overrides CallersSignInWith"] {
        assert!(done.out.contains(said), "{said}: {done:?}");
    }
}

#[tokio::test]
async fn the_stack_reserves_executions_only_if_the_account_has_room() {
    let template = template("template.yaml");
    let description = template["Parameters"]["ReserveConcurrency"]["Description"].as_str().expect("a text");
    let reserved: u32 = description.split(" in all").next().and_then(|start| start.rsplit(' ').next()?.parse().ok()).expect("the sum");
    for (free, reserves) in [(Some(reserved + 100), true), (Some(reserved + 99), false), (None, false)] {
        let done = Account::with(vec![network("net")], free).await.setup(NEW).await;
        assert!(done.out.contains(&format!("ReserveConcurrency={reserves}")) && done.err.contains("Warning") != reserves, "{done:?}");
    }
}

#[tokio::test]
async fn a_stack_gets_another_database_only_if_the_usual_one_is_taken() {
    for (taken, expected) in [("net", "DatabaseName=muster_eu_test "), ("other", "DatabaseName=net ")] {
        let first = stack("first", "CREATE_COMPLETE", "Parameter", &[("DatabaseHost", "net".into()), ("DatabaseName", taken.into())]);
        let done = Account::with(vec![network("net"), first], Some(1000)).await.setup("--stack EU-test --alarm-email none").await;
        assert!(done.out.contains(expected), "{done:?}");
    }
}

#[tokio::test]
async fn a_mistake_gets_its_cause_and_no_command() {
    let account =
        Account::with(vec![network("one"), network("two"), stack("failed", "ROLLBACK_COMPLETE", "Output", &[])], Some(1000)).await;
    for (line, code, cause) in [
        ("--stack mustr", 4, "AWS_REGION"),
        ("--stack mustr --yes --dry-run", 4, "AWS_REGION"),
        ("--stack mustr --team", 4, "AWS_REGION"),
        ("--stack mustr --callers callers.toml", 4, "AWS_REGION"),
        ("--stack failed", 1, "sam delete --stack-name failed"),
        (NEW, 2, "--network is missing"),
        ("--stack muster --network three", 4, "three does not exist"),
        ("--stack muster --network failed", 2, "has no output DatabaseHost"),
        ("--stack muster --network one", 2, "--alarm-email is missing"),
        ("--stack muster --network one --alarm-email a@example.com,b@example.com", 2, "give one address"),
        ("--stack my_stack --network one", 2, "letters, digits and hyphens"),
        ("--stack one", 2, "give --stack another name"),
        ("--stack muster --network one --forge github --forge-url https://github.com/acme/access.git", 2, "is the repository"),
        ("--stack muster --network one --forge gitea", 2, "is github, and not gitea"),
        ("--stack muster --network one --forge gitlab --forge-url github.com", 2, "is github, and not gitlab"),
        ("--network one", 2, "--stack"),
    ] {
        let done = account.setup(line).await;
        assert!(done.code == Some(code) && done.err.contains(cause) && done.out.is_empty(), "{line}: {done:?}");
    }
    let done = Account::with(Vec::new(), Some(1000)).await.setup(NEW).await;
    assert!(done.code == Some(4) && done.err.contains("templates/network.yaml") && done.out.is_empty(), "{done:?}");
}
