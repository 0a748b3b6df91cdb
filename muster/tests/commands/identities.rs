//! Tests who a server takes the bearer of a JWT for: a person, a job, or no caller.

use muster_tests::journey::Journey;
use serde_json::{Value, json};

use crate::issuer::{Issuer, PERSON, REQUEST_TOKEN};
use crate::running::{Server, muster, run};

async fn me(server: &Server, token: &str) -> Value {
    let answer = reqwest::Client::new().get(format!("{}/me", server.url)).bearer_auth(token).send().await;
    answer.expect("an answer").json().await.expect("JSON")
}

#[tokio::test]
async fn nested_claims_name_persons_and_operators_and_an_overage_is_explained() {
    let (journey, issuer) = tokio::join!(Journey::new(), Issuer::start());
    let settings = [
        ("JWT_ISSUER", issuer.url.as_str()),
        ("JWT_AUDIENCE", "muster"),
        ("PERSON_CLAIM", "https://example.com/user.email"),
        ("OPERATOR_CLAIM", "realm_access.roles"),
        ("OPERATOR_VALUE", "ops"),
    ];
    let server = Server::start(&journey, &settings).await;
    let operator = issuer.sign(&json!({ "https://example.com/user": { "email": PERSON }, "realm_access": { "roles": ["dev", "ops"] } }));
    let found = me(&server, &operator).await;
    assert_eq!([&found["name"], &found["person"], &found["is_operator"]], [&json!("00ueve"), &json!(PERSON), &json!(true)]);

    let overage = issuer.sign(&json!({ "_claim_names": { "groups": "src1" } }));
    assert!(me(&server, &overage).await["warnings"].to_string().contains("groups overage"));
    let mut pause = muster(&["--url", &server.url, "pause", "--reason", "x"]);
    pause.env("MUSTER_TOKEN", &overage);
    let refused = run(pause).await;
    assert!(refused.code == Some(3) && refused.err.contains("groups overage"), "{refused:?}");
    let login = server.run(&["login"]).await;
    assert!(login.code == Some(2) && login.err.contains("PAGE_CLIENT_ID"), "{login:?}");
}

#[tokio::test]
async fn a_job_needs_the_required_claims_and_is_never_a_person_or_an_operator() {
    let (journey, company, public) = tokio::join!(Journey::new(), Issuer::start(), Issuer::start());
    let entry = |name: &str, url: &str, owner: &str| {
        format!("[[job_issuer]]\nname = '{name}'\nurl = '{url}'\naudience = 'jobs'\nclaims = {{ repository_owner = '{owner}' }}\n")
    };
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("muster.toml");
    let entries = [entry("labs", &public.url, "labs"), entry("acme", &public.url, "acme"), entry("own", &company.url, "acme")];
    std::fs::write(&file, format!("member_claims = {{ groups = ['dev', 'ops'] }}\n{}", entries.concat())).expect("it can be written");
    let settings = [
        ("MUSTER_CONFIG", file.to_str().expect("text")),
        ("JWT_ISSUER", &company.url),
        ("JWT_AUDIENCE", "muster"),
        ("PERSON_CLAIM", "email"),
        ("OPERATOR_CLAIM", "groups"),
        ("OPERATOR_VALUE", "ops"),
    ];
    let server = Server::start(&journey, &settings).await;
    let claims = |audience: Value, owner: &str| json!({ "aud": audience, "repository_owner": owner, "email": PERSON, "groups": ["ops"] });
    for (issuer, audience, name, is_person) in [
        (&company, json!("muster"), "00ueve", true),
        (&public, json!("jobs"), "job:acme:00ueve", false),
        (&company, json!(["muster", "jobs"]), "job:own:00ueve", false),
    ] {
        let found = me(&server, &issuer.sign(&claims(audience, "acme"))).await;
        assert!(found["name"] == name && found["person"].is_string() == is_person && found["is_operator"] == is_person, "{found}");
    }
    for (token, cause) in [
        (public.sign(&claims(json!("jobs"), "stranger")), "the claim repository_owner"),
        (company.sign(&claims(json!(["muster", "jobs"]), "stranger")), "the claim repository_owner"),
        (public.sign(&claims(json!("muster"), "acme")), "not for jobs"),
        (public.sign(&json!({ "iss": company.url })), "signature is wrong"),
        (company.sign(&json!({ "iss": public.url, "aud": "jobs", "repository_owner": "acme" })), "signature is wrong"),
        (company.sign(&json!({ "sub": "job:acme:00ueve", "groups": "dev" })), "reserved for jobs"),
        (company.sign(&json!({ "groups": ["guests"] })), "only members"),
    ] {
        let refusal = me(&server, &token).await;
        assert!(refusal["status"] == 401 && refusal["detail"].to_string().contains(cause), "{refusal} instead of {cause:?}");
    }

    let in_actions = |words: &[&str]| {
        let mut command = muster(&[&["--url", &server.url], words].concat());
        command.env("ACTIONS_ID_TOKEN_REQUEST_URL", format!("{}/job-token?api-version=2.0", public.url));
        command.env("ACTIONS_ID_TOKEN_REQUEST_TOKEN", REQUEST_TOKEN).env("MUSTER_AUDIENCE", "jobs");
        run(command)
    };
    assert_eq!(in_actions(&["status"]).await.code, Some(0));
    let without_rules = in_actions(&["grant", PERSON, "billing-db", "--json"]).await;
    assert_eq!(without_rules.json()["type"], "/problems/not-allowed", "{without_rules:?}");
}

#[tokio::test]
async fn an_offboarded_operator_can_neither_order_nor_read_metrics_until_unlock() {
    let (journey, issuer) = tokio::join!(Journey::new(), Issuer::start());
    let sign_in = [("JWT_ISSUER", issuer.url.as_str()), ("JWT_AUDIENCE", "muster"), ("PERSON_CLAIM", "email")];
    let more = [("OPERATOR_CLAIM", "groups"), ("OPERATOR_VALUE", "ops"), ("ASSUME_EMAIL_VERIFIED", "true")];
    let server = Server::start(&journey, &[sign_in, more].concat()).await;
    let token = |sub: &str| issuer.sign(&json!({ "sub": sub, "email": format!("{sub}@x.org"), "email_verified": null, "groups": ["ops"] }));
    let bind = format!("bind cy@x.org --issuer {} --sub 7 -m new", issuer.url);
    for (sub, line, code, words) in [
        ("ann", "offboard bob@x.org -m left --dry-run", 0, "would be locked out. "),
        ("ann", "offboard ann@x.org -m left", 1, "another operator"),
        ("ann", "offboard bob@x.org -m left", 0, "is locked out"),
        ("bob", "unlock bob@x.org -m back", 3, "locked out"),
        ("bob", "round", 3, "locked out"),
        ("ann", "unlock Bob@x.org -m back", 0, "may use Muster again"),
        ("bob", bind.as_str(), 0, "cy@x.org"),
        ("bob", "offboard ann@x.org -m left", 0, "with the account ann"),
    ] {
        let mut command = muster(&line.split(' ').chain(["--url", &server.url]).collect::<Vec<_>>());
        command.env("MUSTER_TOKEN", token(sub));
        let done = run(command).await;
        assert!(done.code == Some(code) && format!("{}{}", done.out, done.err).contains(words), "{sub}: {line}: {done:?}");
    }
    for (sub, status) in [("ann", 403), ("bob", 200)] {
        let answer = reqwest::Client::new().get(format!("{}/metrics", server.url)).bearer_auth(token(sub)).send().await;
        assert_eq!(answer.expect("an answer").status().as_u16(), status);
    }
}

#[tokio::test]
async fn an_operator_links_names_one_by_one_or_from_a_file_and_a_claim_links_a_login() {
    let (journey, issuer) = tokio::join!(Journey::new(), Issuer::start());
    let sign_in = [("JWT_ISSUER", issuer.url.as_str()), ("JWT_AUDIENCE", "muster"), ("PERSON_CLAIM", "email")];
    let more = [("OPERATOR_CLAIM", "groups"), ("OPERATOR_VALUE", "ops"), ("NAMES_CLAIM", "login")];
    let server = Server::start(&journey, &[sign_in, more].concat()).await;
    let token = issuer.sign(&json!({ "sub": "1", "email": "ann@x.org", "login": "ann-gh", "groups": ["ops"] }));
    let folder = tempfile::tempdir().expect("a folder");
    let rows = "address,login\nbob@x.org,bob-gh\nann@x.org,ann-gl\ncy@x.org,cy-gh\n";
    std::fs::write(folder.path().join("names.csv"), rows).expect("a file");
    for (line, code, words) in [
        ("whoami", 0, "Your other names: ann-gh."),
        ("link bob@x.org bob-gh -m login", 0, "bob@x.org is now linked to bob-gh."),
        ("link chne@x.org chen-gh -m login", 0, "Warning: Muster has no request, access or account of chne@x.org."),
        ("link dan@x.org eve@x.org -m new", 1, "look like two persons"),
        ("link dan@x.org eve@x.org -m new --yes", 0, "is now linked to eve@x.org."),
        ("review --all", 0, "No rule asks for reviews."),
        ("link cy@x.org BOB-gh -m login", 1, "BOB-gh is already linked to bob@x.org"),
        ("link cy@x.org .. -m login", 2, "reserved name"),
        ("link --file names.csv -m logins --dry-run", 1, "Row 4: cy@x.org would be linked to cy-gh.\nNothing was changed."),
        (
            "link --file names.csv -m logins",
            1,
            "Linked the names in 1 row.\nThe names in 1 row were already linked.\nRow 3 is refused: you cannot",
        ),
        ("offboard cy@x.org -m left --dry-run", 0, "linked names: cy-gh."),
        ("unlink ann-gh -m mistake", 1, "ask another operator"),
        ("unlink bob-gh -m mistake", 0, "bob-gh is no longer linked to bob@x.org."),
        ("unlink bob-gh -m mistake", 0, "bob-gh is not linked"),
    ] {
        let mut command = muster(&line.split(' ').chain(["--url", &server.url]).collect::<Vec<_>>());
        command.env("MUSTER_TOKEN", &token).current_dir(folder.path());
        let done = run(command).await;
        assert!(done.code == Some(code) && format!("{}{}", done.out, done.err).contains(words), "{line}: {done:?}");
    }
}

#[tokio::test]
async fn offboard_fails_for_a_probable_login_until_it_is_linked_or_dismissed() {
    let (journey, issuer) = tokio::join!(Journey::new(), Issuer::start());
    let files = ["access/db/cy.json", "access/db/octo7.json", "access/db/cy-gh.json", "access/db/cyd.json"];
    journey.forge.push_as("dora", "main", &files.map(|path| (path, Some("{}\n"))), "By hand").await.expect("a push");
    let sign_in = [("JWT_ISSUER", issuer.url.as_str()), ("JWT_AUDIENCE", "muster"), ("PERSON_CLAIM", "email")];
    let server = Server::start(&journey, &[&sign_in[..], &[("OPERATOR_CLAIM", "groups"), ("OPERATOR_VALUE", "ops")]].concat()).await;
    me(&server, &issuer.sign(&json!({ "sub": "2", "email": "cy@x.org", "preferred_username": "Octo7" }))).await;
    let token = issuer.sign(&json!({ "sub": "1", "email": "ann@x.org", "groups": ["ops"] }));
    let command = |line: &str| {
        let mut command = muster(&line.split(' ').chain(["--url", &server.url]).collect::<Vec<_>>());
        command.env("MUSTER_TOKEN", &token);
        run(command)
    };
    command("adopt -m first").await;
    assert!(command("doctor").await.out.contains("octo7 (cy@x.org)"));
    for (line, code, words) in [
        ("link cyrus@x.org cy-gh -m login", 0, "is now linked"),
        ("offboard cy@x.org -m left", 1, "2 entries are under a login that is not linked"),
        ("offboard cy@x.org -m left --not CY", 1, "`muster link cy@x.org octo7 -m REASON`"),
        ("link cy@x.org octo7 -m login", 0, "`muster offboard cy@x.org` removes their entries"),
        ("offboard cy@x.org -m left --not cy", 0, "has no access any more"),
    ] {
        let done = command(line).await;
        assert!(done.code == Some(code) && format!("{}{}", done.out, done.err).contains(words), "{line}: {done:?}");
    }
    assert_eq!(files.map(|path| journey.file_on_main(path).is_some()), [true, false, true, true]);
}

#[tokio::test]
async fn with_gitea_the_start_and_doctor_warn_of_a_group_that_is_no_team() {
    let (journey, issuer) = tokio::join!(Journey::new(), Issuer::start());
    journey
        .world
        .set_rules("readers: ['group:auditors', 'group:acme:auditors']\nrules: [{name: a, actions: revoke, targets: a, callers: everyone}]")
        .await;
    let forge = [("FORGE", "gitea"), ("FORGE_URL", &issuer.url), ("FORGE_TOKEN", "token"), ("GITLAB_URL", ""), ("GITLAB_TOKEN", "")];
    let sign_in =
        [("JWT_ISSUER", issuer.url.as_str()), ("JWT_AUDIENCE", "muster"), ("OPERATOR_CLAIM", "groups"), ("OPERATOR_VALUE", "ops")];
    let mut server = Server::start(&journey, &[&forge[..], &sign_in[..]].concat()).await;
    let mut doctor = muster(&["--url", &server.url, "doctor", "--json"]);
    doctor.env("MUSTER_TOKEN", issuer.sign(&json!({ "groups": ["ops"] })));
    let doctor = run(doctor).await.out;
    for group in ["auditors", "ops"] {
        let words = format!("can join the group {group} ");
        let line = server.next_line().await;
        assert!(line.contains(&words) && doctor.contains(&words), "{line}\n{doctor}");
    }
    assert!(!doctor.contains("acme:auditors"), "{doctor}");
}
