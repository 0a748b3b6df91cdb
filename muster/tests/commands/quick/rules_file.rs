//! `muster rules check`, and the rules that `muster init` writes. Neither calls a server.

use std::path::Path;

use serde_json::json;

use crate::running::{Done, muster, run};

async fn command(folder: &Path, line: &str) -> Done {
    let mut command = muster(&line.split(' ').collect::<Vec<_>>());
    command.current_dir(folder);
    run(command).await
}

#[tokio::test]
async fn the_first_rules_grant_only_with_approval_and_replace_no_file() {
    let folder = tempfile::tempdir().expect("a folder");
    let folder = folder.path();
    let file = folder.join("muster-rules.yaml");
    let shown = command(folder, "init").await;
    assert!(shown.out.contains("name: give-up") && !file.exists(), "{shown:?}");
    assert!(command(folder, "init --yes").await.out.contains("muster rules on"));
    let code = async |request: &str| command(folder, &format!("rules check --target db {request}")).await.code;
    assert_eq!(code("--person ann --action revoke").await, Some(0));
    for refused in ["--person ann --for 1h", "--operator --subject ann --for 1h", "--person ann --action revoke --subject ben"] {
        assert_eq!(code(refused).await, Some(1), "{refused}");
    }

    let written = std::fs::read_to_string(&file).expect("the rules");
    let again = command(folder, "init --yes --force --approver bob --json").await.json();
    assert_eq!((&again["rules"], &again["proposals"], std::fs::read_to_string(&file).ok()), (&json!(null), &json!([]), Some(written)));

    std::fs::remove_file(&file).expect("it can be removed");
    assert_eq!(command(folder, "init --yes --approver token:dba").await.code, Some(2));
    assert_eq!(command(folder, "init --yes --approver bob --approver o'neil").await.code, Some(0));
    let answer = command(folder, "rules check --json --target db --person BOB --role admin --for 8h").await.json();
    let request = &answer["request"];
    assert_eq!([&answer["warnings"], &request["approvals"], &request["approvers"]], [&json!([]), &json!(1), &json!(["o'neil"])]);
}

#[tokio::test]
async fn the_first_rules_allow_deploys_but_no_change_of_a_list_of_persons() {
    let folder = tempfile::tempdir().expect("a folder");
    let folder = folder.path();
    for (path, text) in [
        ("envs/prod/shop.yaml", "image:\n  tag: v1\n"),
        ("envs/prod/pay.yaml", "podAnnotations: {owner: ann@x.org}\nimage: {tag: v1}\n"),
        ("envs/prod/proxy.yaml", "annotations: {owner: ann@x.org, allowed-users: ann@x.org}\n"),
        ("envs/teams/db.yaml", "members:\n  - ann@x.org\n  - bob@x.org\n"),
        ("envs/teams/web.yaml", "members:\n  - ann@x.org\n  - cy@x.org\n"),
    ] {
        std::fs::create_dir_all(folder.join(path).parent().expect("a folder")).expect("it can be made");
        std::fs::write(folder.join(path), text).expect("it can be written");
    }
    for words in [["init", "-q"], ["add", "."]] {
        assert!(std::process::Command::new("git").args(words).current_dir(folder).status().expect("git runs").success());
    }
    assert_eq!(command(folder, "init --yes --approver group:acme:leads --members-read-values").await.code, Some(0));
    for (caller, approvals) in [("--operator", 0), ("--token deploy-jobs", 0), ("--person ann", 1)] {
        let line = format!("rules check --json {caller} --key image.tag --path");
        for allowed in ["envs/prod/shop.yaml", "envs/prod/pay.yaml", "envs/new/values.yaml"] {
            let answer = command(folder, &format!("{line} {allowed}")).await.json();
            assert_eq!((&answer["warnings"], &answer["request"]["approvals"]), (&json!([]), &json!(approvals)), "{answer}");
        }
        for refused in ["envs/teams/db.yaml", "envs/teams/new.yml", "envs/prod/proxy.yaml"] {
            assert_eq!(command(folder, &format!("{line} {refused}")).await.code, Some(1), "{caller} {refused}");
        }
    }
}

fn checkout_with(files: &[(&str, &str)]) -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    for (path, text) in files {
        let file = folder.path().join(path);
        std::fs::create_dir_all(file.parent().expect("a folder")).expect("it can be made");
        std::fs::write(file, text).expect("it can be written");
    }
    for words in [["init", "-q"], ["add", "."]] {
        assert!(std::process::Command::new("git").args(words).current_dir(&folder).status().expect("git runs").success());
    }
    folder
}

#[tokio::test]
async fn the_first_rule_for_jobs_names_the_keys_of_the_versions() {
    let folder = checkout_with(&[
        ("apps/shop/values.yaml", "image: {tag: v1}\nreplicas: 2\n"),
        ("apps/web/deployment.yaml", "kind: Deployment\nspec:\n  containers: [{name: web, image: 'reg/web:v1'}]\n"),
        ("apps/pay/app.yaml", "helm:\n  parameters: [{name: image.tag, value: v1}, {name: admin, value: x}]\n"),
    ]);
    let folder = folder.path();
    assert_eq!(command(folder, "init --yes").await.code, Some(0));

    for (key, code) in [
        ("--key image.tag", 0),
        ("--key spec.containers[name=new].image.|tag", 0),
        ("--key helm.parameters[name=image.tag].value", 0),
        ("--key helm.parameters[name=admin].value", 1),
        ("--key spec.containers[name=web].image", 1),
        ("--key replicas", 1),
        ("--json", 1),
    ] {
        let done = command(folder, &format!("rules check --token deploy-jobs --path apps/new.yaml {key}")).await;
        assert_eq!(done.code, Some(code), "{key}: {done:?}");
    }
}

#[tokio::test]
async fn check_fails_for_a_slip_in_an_exception_or_a_place() {
    let folder = checkout_with(&[("apps/production/rbac.yaml", "kind: RoleBinding\n")]);
    let folder = folder.path();
    let write = |name: &str, text: &str| std::fs::write(folder.join(name), text).expect("it can be written");
    let line = "rules check --person ann --path apps/production/rbac.yaml";
    for (exception, words) in [
        ("apps/production/rbac.yml", "fits no file among its paths (did you mean apps/production/rbac.yaml?)"),
        ("apps/production/rbac.yaml apps/quota.yaml", "add the missing comma"),
        ("apps/production", "it has apps/production in except"),
    ] {
        write("muster-rules.yaml", &format!("rules: [{{name: a, callers: everyone, paths: apps/, except: [{exception}]}}]"));
        let done = command(folder, line).await;
        assert!(done.code == Some(1) && format!("{}{}", done.out, done.err).contains(words), "{exception}: {done:?}");
    }
    assert_eq!(command(folder, "rules check").await.code, Some(0));

    for (member, words) in [("except: [payroll vault]", "add the missing comma"), ("role: “admin”", "typographic quotes")] {
        write("muster-places.yaml", &format!("places: [{{path: 'teams/{{target_key}}.yaml', at: [members], {member}}}]"));
        let done = command(folder, "rules check").await;
        assert!(done.code == Some(2) && done.err.contains(words), "{member}: {done:?}");
    }
}

#[tokio::test]
async fn the_refusal_of_a_change_that_needs_two_rules_names_both() {
    let folder = tempfile::tempdir().expect("a folder");
    let rule = |name: &str, callers: &str| {
        format!("\n- {{name: {name}, actions: change, targets: '*', subjects: '*', paths: {name}/, callers: {callers}}}")
    };
    let rules = ["dev", "qa", "test", "staging", "prod"].map(|name| rule(name, "everyone")).concat() + &rule("vault", "operators");
    std::fs::write(folder.path().join("muster-rules.yaml"), format!("rules:{rules}\n")).expect("it can be written");
    let line = "rules check --target default --action change --person ann --path staging/a.yaml --path prod/a.yaml";
    let refused = command(folder.path(), line).await;
    let both = r#"the rule prod allows "prod/a.yaml", the rule staging allows "staging/a.yaml", but one rule must allow all files"#;
    assert!(refused.code == Some(1) && refused.err.contains(both), "{refused:?}");
    let hopeless = command(folder.path(), &format!("{line} --path vault/a.yaml")).await;
    assert!(hopeless.code == Some(1) && !hopeless.err.contains("one request for each rule"), "{hopeless:?}");
}

#[tokio::test]
async fn check_names_all_problems_and_explains_each_rule() {
    let folder = tempfile::tempdir().expect("a folder");
    let folder = folder.path();
    let file = folder.join("muster-rules.yaml");
    assert_eq!(command(folder, "rules check").await.code, Some(2), "there is no file");
    std::fs::write(&file, "rules:\n  - {name: a, actions: give, targets: db, callers: all}\n").expect("it can be written");
    let wrong = command(folder, "rules check --json").await;
    assert_eq!(
        (wrong.code, wrong.json()["problems"].as_array().map(Vec::len), wrong.err.matches("rule a: ").count()),
        (Some(1), Some(2), 2)
    );

    let page = std::fs::read_to_string(local::places::checkout().join("docs/reference/RULES.md")).expect("the reference");
    let example = page.split("```yaml\n").nth(1).and_then(|rest| rest.split("```").next()).expect("an example");
    let deploy =
        "  - {name: deploy, actions: change, targets: '*', subjects: '*', paths: apps/, callers: {claims: {iss: ci, project: 7}}}\n";
    std::fs::write(&file, format!("{example}{deploy}{}", deploy.replace("deploy", "hidden"))).expect("it can be written");
    let job = "--claim iss=ci --claim project=7 --action change --subject shop --path";
    for (request, code, words) in [
        ("--person ann --role reader --for 8h", 0, "production allows the request if 1 of these owners approves: bob@example.com, cy@"),
        ("--person ann --role reader --for 9h", 1, "The rule production needs an end within 8h.\nThe rule give-up is for other actions."),
        ("--token ci --subject ann --role reader --for 8h", 1, "The rule production is for everyone (everyone means each signed-in person"),
        (&format!("{job} apps/a/b.yaml"), 0, "The rule deploy allows the request without approval."),
        (&format!("{job} teams/a.yaml"), 1, "The rule deploy allows only the paths apps/**"),
    ] {
        let done = command(folder, &format!("rules check --target prod-db {request}")).await;
        assert!(done.code == Some(code) && done.out.contains(words), "{request}: {done:?}");
        assert!(done.out.contains("warning: the rule hidden never decides a change"), "{done:?}");
    }
    for incomplete in ["--person ann", "--target db", "--target db --token ci", "--target db --person ann --action change"] {
        assert_eq!(command(folder, &format!("rules check {incomplete}")).await.code, Some(2), "{incomplete}");
    }
}

#[tokio::test]
async fn each_reader_refuses_a_small_file_that_stands_for_too_much() {
    let folder = tempfile::tempdir().expect("a folder");
    let write = |name: &str, text: &str| std::fs::write(folder.path().join(name), text).expect("it can be written");
    let level = |number: usize| format!("x-{number}: &a{number} [{}]\n", format!("*a{}, ", number - 1).repeat(9));
    let repeating = format!("x-0: &a0 [ann]\n{}", (1..12).map(level).collect::<String>());
    let deep = format!("rules: {}", "[".repeat(100_000));
    for (text, cause) in [(repeating.as_str(), "with its aliases replaced"), ("a: &a [*a]\n", "as YAML"), (&deep, "as YAML")] {
        write("muster-rules.yaml", text);
        let done = command(folder.path(), "rules check").await;
        assert!(done.code == Some(1) && done.err.contains(cause), "{done:?}");
    }
    write("teams.yaml", &repeating);
    write("itself.yaml", "a: &a [*a]\n");
    write("inner.yaml", &json!({ "text": repeating }).to_string());
    let done = command(folder.path(), "init").await;
    assert!(done.code == Some(0) && done.out.contains("left out: ") && done.out.contains("with its aliases replaced"), "{done:?}");
    for text in [format!("a = {}", "[".repeat(100_000)), "#".repeat(5 << 20)] {
        write("muster.toml", &text);
        let done = command(folder.path(), "serve --config muster.toml").await;
        assert!(done.code != Some(0) && done.err.contains("muster.toml is not valid"), "{done:?}");
    }
}

#[tokio::test]
async fn check_compares_the_rules_with_the_places_of_the_checkout() {
    let folder = tempfile::tempdir().expect("a folder");
    let folder = folder.path();
    let write = |name: &str, text: &str| std::fs::write(folder.join(name), text).expect("it can be written");
    std::fs::create_dir(folder.join("teams")).expect("a folder");
    write("teams/billing.yaml", "members:\n  - ann@example.com\n  - bob@example.com\nadmins:\n  - ann@example.com\n  - cy@example.com\n");
    write("teams/wiki.yaml", "members:\n  - bob@example.com\n  - cy@example.com\nadmins:\n  - bob@example.com\n  - dee@example.com\n");
    write(
        "muster-rules.yaml",
        "rules:\n  - {name: billing, actions: [grant, revoke], targets: billing, callers: everyone, roles: reader}\n",
    );
    let valid = "muster-rules.yaml is valid, and has 1 rule.\n";
    assert_eq!(command(folder, "rules check").await.out, valid, "this is no checkout");

    std::fs::create_dir(folder.join(".git")).expect("a folder");
    let done = command(folder, "rules check").await;
    let has_all =
        ["the role reader for billing, which has no roles", "that `muster init` finds"].iter().all(|words| done.out.contains(words));
    assert!(done.code == Some(0) && has_all, "{done:?}");

    write("muster-places.yaml", "places:\n  - {path: 'teams/{target_key}.yaml', at: ['{role:reader|admin}']}\n");
    assert_eq!(command(folder, "rules check").await.out, valid);
    write("other.yaml", "- {path: teams/wiki.yaml, at: [members], target: wiki}\n");
    assert!(command(folder, "rules check --places other.yaml").await.out.contains("no place can have this target"));
}
