//! `muster setup --team` with the small provider of the tests. The journey runs it with Gitea, and for a stack.

use model::rules::FILE;
use muster_tests::deadline::until;
use muster_tests::forge::TOKEN;
use muster_tests::port::ClosedPort;
use serde_json::{Value, json};
use tokio::process::Command;

use super::{Checkout, ON_TERMINAL};
use crate::issuer::Issuer;
use crate::running::{Done, Server, command_of, muster, run};

/// One person with a running server. The public address and the chat do not answer.
struct Olga {
    checkout: Checkout,
    public_url: String,
    _port: ClosedPort,
}

impl Olga {
    async fn with_list(members: &str) -> (Self, Server) {
        let places = "places: [{path: 'teams/{target_key}.yaml', at: [members]}]\n";
        let files =
            [("muster-places.yaml", Some(places)), ("teams/core.yaml", Some(members)), ("apps/shop.yaml", Some("image:\n  tag: v1\n"))];
        let checkout = Checkout::with(&files).await;
        checkout.git(&["remote", "set-url", "origin", &format!("{}/acme/access.git", checkout.journey.forge.url())]).await;
        let done = checkout.setup(TOKEN, &["--yes"]).await;
        assert!(done.out.contains("muster setup --team"), "{done:?}");
        let port = ClosedPort::reserve();
        let olga = Self { checkout, public_url: format!("https://{}", port.address()), _port: port };
        let server = olga.serve().await;
        (olga, server)
    }

    fn command(&self, line: &str) -> Command {
        let mut command = muster(&line.split(' ').collect::<Vec<_>>());
        command.current_dir(self.checkout.root()).env("XDG_DATA_HOME", self.checkout.data());
        command.env("SWEEP_EVERY_S", "1").env("ROUND_EVERY_S", "1");
        command
    }

    async fn serve(&self) -> Server {
        Server::of(self.command("serve --listen 127.0.0.1:0")).await
    }

    async fn says(&self, line: &str, code: i32, words: &str) {
        expect(&run(self.command(line)).await, code, words);
    }

    fn team(&self, issuer: &Issuer, more: &str) -> String {
        format!("setup --team --yes --public-url {} --issuer {} {more}", self.public_url, issuer.url)
    }

    fn settings(&self) -> String {
        std::fs::read_to_string(self.checkout.configuration()).expect("the settings")
    }

    fn write_settings(&self, text: &str) {
        std::fs::write(self.checkout.configuration(), text).expect("it can be written");
    }

    fn rules(&self) -> Option<String> {
        std::fs::read_to_string(self.checkout.root().join(FILE)).ok()
    }

    /// The checks of the sign-in that fail.
    async fn missing(&self) -> String {
        let answer = run(self.command("doctor --json")).await.json();
        let failed = answer["doctor"]["checks"].as_array().expect("checks").iter().filter(|check| check["ok"] == false);
        failed.filter_map(|check| check["name"].as_str()?.strip_prefix("sign_in.")).collect::<Vec<_>>().join(" ")
    }
}

#[track_caller]
fn expect(done: &Done, code: i32, words: &str) {
    assert!(done.code == Some(code) && (done.out.contains(words) || done.err.contains(words)), "{code}, {words}: {done:?}");
    assert!(!format!("{done:?}").contains("hunter2"), "{done:?}");
}

async fn with_token(server: &Server, token: &str, line: &str) -> Done {
    let mut command = muster(&line.split(' ').collect::<Vec<_>>());
    command.current_dir("/").env("MUSTER_URL", &server.url).env("MUSTER_TOKEN", token);
    run(command).await
}

#[tokio::test]
async fn a_colleague_gets_an_approved_access_and_none_before_the_rules() {
    let (olga, server) = Olga::with_list("members: [ben, cy] # ask help@example.com\n").await;
    let journey = &olga.checkout.journey;
    let issuer = Issuer::start().await;
    olga.write_settings(&format!("{}\n{}", olga.settings(), admit::bearer::tokens::Token::of("ci", "of-the-job").to_toml()));
    let line = olga.team(&issuer, "--provider dex --client-id page --members acme:dev --operators acme:ops --chat slack");
    let binding = "apiVersion: v1\nkind: ClusterRoleBinding\nsubjects: [{kind: User, name: zed}]\n";
    for (path, text) in [("apps/rbac.yaml", binding), ("apps/wiki.yaml", "superuser: ben\n")] {
        std::fs::write(olga.checkout.root().join(path), text).expect("it can be written");
    }
    let before = olga.settings();
    olga.says(&line.replace("--chat slack", "--dry-run"), 0, "This is a dry run").await;
    assert_eq!((olga.settings(), olga.rules(), journey.world.count("rule_set").await), (before, None, 0));
    let mut first = olga.command(&line);
    first.env("NOTIFY_URL", format!("{}/hunter2", olga.public_url));
    let done = run(first).await;
    for said in ["ACCEPTS NO REQUEST", "logins as names", "(CORS)", "API tokens that may deploy: ci.", "Restart `muster serve`"] {
        expect(&done, 0, said);
    }
    for said in ["add --login-client-id", "no deploy may change apps/rbac.yaml", "no deploy may change apps/wiki.yaml"] {
        expect(&done, 0, said);
    }
    assert_eq!(olga.missing().await, "settings");
    let settings = olga.settings();
    let rules = olga.rules().expect("the first rules") + "# Ours.\n";
    std::fs::write(olga.checkout.root().join(FILE), &rules).expect("it can be written");
    olga.says(&line, 0, "The settings stay as they are").await;
    olga.says("setup --team", 0, "Restart `muster serve`").await;
    assert!(olga.settings() == settings && settings.contains("hunter2") && olga.rules().as_ref() == Some(&rules));

    olga.says("setup --team --yes --chat none", 0, "notify_url = (removed)").await;
    server.end().await;
    let server = olga.serve().await;
    let token =
        |name: &str, group: &str| issuer.sign(&json!({ "aud": "page", "sub": name, "preferred_username": name, "groups": [group] }));
    let ann = token("ann", "acme:dev");
    expect(&with_token(&server, &token("eve", "other"), "whoami").await, 3, "only members");
    expect(&with_token(&server, &ann, "grant ann core --for 7d").await, 3, "has no rules yet");
    assert_eq!(olga.missing().await, "cors address");
    issuer.records().allowed_origin.clone_from(&olga.public_url);
    assert_eq!(olga.missing().await, "address");

    journey.forge.push_as("olga", "main", &[(FILE, Some(rules.as_str()))], "Add rules").await.expect("a commit");
    until("the rules", async || (journey.world.count("rule_set WHERE commit_sha <> ''").await == 1).then_some(())).await;
    let asked = with_token(&server, &ann, "grant ann core --for 7d --json").await.json();
    let id = asked["proposal_id"].as_str().unwrap_or_else(|| panic!("{asked}"));
    expect(&with_token(&server, &token("otto", "acme:ops"), &format!("approve {id} --yes")).await, 0, "");
    until("the access", async || journey.file_on_main("teams/core.yaml").filter(|list| list.contains("ann"))).await;
    expect(&with_token(&server, "of-the-job", "set apps/shop.yaml image.tag=v2").await, 0, "Request");
    olga.says("set apps/shop.yaml image.tag=v3", 0, "Request").await;
    expect(&with_token(&server, "of-the-job", "set apps/rbac.yaml kind=x").await, 3, "has apps/rbac.yaml in except");
    expect(&with_token(&server, &ann, "get apps/shop.yaml image.tag").await, 3, "may not read");
    olga.says("setup --team --yes --members-read-values", 2, "remove the #").await;
    olga.says("partition set default --secret tag -m hidden", 0, "secret values: none → tag").await;
    olga.says("set apps/shop.yaml image.tag=hunter2", 0, "tag = (not shown)").await;

    let own = [("member_claims", "tenant=t1,"), ("jwt_audience", "portal,"), ("page_scope", "more "), ("operator_claim", "own_")];
    for (name, start) in own {
        olga.write_settings(&olga.settings().replace(&format!("{name} = \""), &format!("{name} = \"{start}")));
    }
    olga.says("setup --team --yes --provider dex --members qa", 0, "member_claims = groups=qa,tenant=t1 (before: tenant=t1,").await;
    let settings = olga.settings();
    assert!(["page,portal", "more openid", "own_groups"].iter().all(|kept| settings.contains(kept)), "{settings}");
    server.end().await;
}

#[tokio::test]
async fn the_first_rules_limit_a_job_to_versions_and_need_another_approver() {
    let (olga, server) = Olga::with_list("members: [ben, cy]\n").await;
    let journey = &olga.checkout.journey;
    let issuer = Issuer::start().await;
    let carts = [("apps/staging/cart.yaml", "image:\n  tag: v8\n"), ("apps/prod/cart.yaml", "image:\n  tag: v7\n")];
    olga.write_settings(&format!("{}\n{}", olga.settings(), admit::bearer::tokens::Token::of("ci", "of-the-job").to_toml()));
    let line = olga.team(&issuer, "--provider dex --client-id page --members acme:dev --operators acme:ops");
    olga.says(&line, 0, "deploy jobs may set only these keys there: image.tag\n").await;
    server.end().await;
    let server = olga.serve().await;

    // A person commits the role binding after the setup, so no exception names it.
    let rules = olga.rules().expect("the first rules");
    let binding = "kind: ClusterRoleBinding\nsubjects: [{kind: User, name: zed}]\n";
    let files = [(FILE, rules.as_str()), ("apps/rbac.yaml", binding), carts[0], carts[1]].map(|(path, text)| (path, Some(text)));
    journey.forge.push_as("olga", "main", &files, "Add rules").await.expect("a commit");
    until("the rules", async || (journey.world.count("rule_set WHERE commit_sha <> ''").await == 1).then_some(())).await;

    let job = async |line: &str, code: i32, words: &str| expect(&with_token(&server, "of-the-job", line).await, code, words);
    for misuse in [
        r#"set apps/rbac.yaml subjects[+]:={"kind":"User","name":"mallory"}"#,
        "set apps/rbac.yaml subjects[name=zed].name=mallory",
        "set apps/shop.yaml image.tag=v2 image.repository=other",
        "submit --delete apps/rbac.yaml",
    ] {
        job(misuse, 3, "allows only single values of its keys (image.tag)").await;
    }
    job("set apps/shop.yaml image.tag=v2 --sequence 2 --wait", 0, "MERGED").await;
    job("set apps/staging/cart.yaml image.tag=v9 --wait", 0, "MERGED").await;
    job("promote cart --from staging --to prod --yes --wait", 0, "MERGED").await;
    olga.says("rollback apps/shop.yaml image.tag --reason broken --yes --wait", 0, "MERGED").await;
    let texts = ["apps/shop.yaml", "apps/prod/cart.yaml", "apps/rbac.yaml"].map(|path| journey.file_on_main(path).unwrap_or_default());
    assert_eq!(texts, ["image:\n  tag: v1", "image:\n  tag: v9", binding.trim_end()]);

    olga.says("grant ann core", 3, "sign in with `muster login`").await;
    let operator = |name: &str| issuer.sign(&json!({ "aud": "page", "sub": name, "preferred_username": name, "groups": ["acme:ops"] }));
    let asked = with_token(&server, &operator("olga"), "grant ann core --json").await.json();
    let approve = format!("approve {} --yes", asked["proposal_id"].as_str().unwrap_or_else(|| panic!("{asked}")));
    assert_eq!(with_token(&server, &operator("olga"), &approve).await.code, Some(3));
    expect(&with_token(&server, &operator("otto"), &approve).await, 0, "APPROVED");
    server.end().await;
}

#[tokio::test]
async fn a_team_that_cannot_work_is_refused_before_anything_changes() {
    let (olga, server) = Olga::with_list("members: [ben]\n").await;
    let issuer = Issuer::start().await;
    let before = olga.settings();
    let right = olga.team(&issuer, "--provider gitea --client-id page --members acme --operators acme:ops");
    for (part, replacement, cause) in [
        (" --team", "", "--team"),
        ("--yes", "--allow apps/", "cannot be used with"),
        (" --yes", "", "add --yes"),
        ("https://127.0.0.1", "http://muster.localhost", "needs https"),
        (" --provider", "/wiki --provider", "no provider of sign-in answers"),
        (" --members acme", "", "--members is missing"),
        ("--members acme", "--members acme,", "not one name"),
        ("acme:ops", "ops", "ORG:TEAM"),
        ("gitea", "google", "in the domain of the members"),
        // Only the forge gets the forge's token, so Muster does not register itself here.
        ("gitea --client-id page", "gitlab", "--client-id is missing"),
        ("--yes", "--yes --chat teams", "set NOTIFY_URL"),
    ] {
        olga.says(&right.replace(part, replacement), 2, cause).await;
    }
    olga.says(&format!("{right} --url {}", issuer.url), 2, "would not change the server").await;
    assert_eq!((olga.settings(), olga.rules(), olga.checkout.journey.world.count("rule_set").await), (before, None, 0));
    server.end().await;
}

#[tokio::test]
async fn the_questions_keep_existing_rules_and_close_a_branch_without_any() {
    let (olga, server) = Olga::with_list("members: [ben@example.com]\n").await;
    let journey = &olga.checkout.journey;
    let issuer = Issuer::start().await;
    olga.checkout.git(&["-C", &journey.forge.repository().to_string_lossy(), "branch", "release", "main"]).await;
    olga.says("partition set release --project acme/access --branch release --allow apps/ -m second", 0, "").await;
    let rules = "rules: [{name: ours, actions: [revoke], targets: ['*'], callers: [everyone]}]\n";
    journey.forge.push_as("olga", "main", &[(FILE, Some(rules))], "Add rules").await.expect("a commit");
    // The provider plays GitLab for the command. The running server keeps its forge.
    let before = olga.settings().replace(&journey.forge.url(), &issuer.url);
    olga.write_settings(&before);

    let script = format!("printf 'ftp://localhost\\n{}\\n\\n\\nacme/ops\\n\\ny\\n' | python3 -c \"$0\" \"$@\"", olga.public_url);
    let mut command = command_of("sh", &["-c", &script, ON_TERMINAL, env!("CARGO_BIN_EXE_muster"), "setup", "--team"]);
    command.current_dir(olga.checkout.root()).env("XDG_DATA_HOME", olga.checkout.data());
    let done = run(command).await;
    for said in ["needs https", "addresses as names", "groups_direct=acme,groups_direct=acme/ops", "Commit rules to release of acme/access"]
    {
        expect(&done, 0, said);
    }
    let sets = journey.world.rows::<String>("SELECT CONCAT(partition_key, ' ', commit_sha <> '') FROM rule_set ORDER BY 1", ()).await;
    assert!(sets == ["default 1", "release 0"] && olga.rules().is_none(), "{sets:?}");

    // The first run was interrupted before it stored the settings.
    let stored = olga.settings();
    olga.write_settings(&before);
    olga.says(&olga.team(&issuer, "--operators acme/ops"), 0, "page_client_id = registered").await;
    assert_eq!((olga.settings(), issuer.records().applications.len()), (stored, 1));
    server.end().await;
}

#[tokio::test]
async fn the_server_accepts_an_operator_with_the_settings_of_each_provider() {
    let (olga, mut server) = Olga::with_list("members: [ben]\n").await;
    let url = olga.public_url.as_str();
    let address = "otto@example.com";
    let providers: [(&str, Value); 5] = [
        ("keycloak", json!({ "aud": "page", "preferred_username": "otto", "realm_access": { "roles": ["ops"] } })),
        ("google", json!({ "aud": "unknown", "email": address, "hd": "example.com" })),
        ("entra", json!({ "aud": "page", "upn": "otto@entra.example", "groups": ["ops"] })),
        ("auth0", json!({ "aud": url, "https://muster/email": "otto@auth0.example", "https://muster/groups": ["ops"] })),
        ("okta", json!({ "aud": url, "email": "otto@okta.example", "groups": ["ops"] })),
    ];
    for (provider, claims) in providers {
        let issuer = Issuer::start().await;
        let operators = if provider == "google" { address } else { "ops" };
        let more =
            format!("--provider {provider} --client-id page --login-client-id unknown --members example.com --operators {operators}");
        let mut command = olga.command(&olga.team(&issuer, &more));
        command.env("LOGIN_CLIENT_SECRET", "public");
        expect(&run(command).await, 0, "Restart");
        server.end().await;
        server = olga.serve().await;
        let me = with_token(&server, &issuer.sign(&claims), "whoami --json").await.json();
        assert!(me["is_operator"] == true && me["person"].is_string(), "{provider}: {me}");
    }
    assert_eq!(olga.missing().await, "client cors address");
    server.end().await;
}
