use super::*;

/// Real output of yamllint 1.38, check-jsonschema 0.35, Helm 4.2 and kustomize 5.8. Only the folder of the checkout is replaced. Each
/// log has the changed file of each folder, and a part of the error about `apps/production/kiosk`.
const REAL: [(&str, &str, &str); 12] = [
    (include_str!("logs/yamllint.txt"), "values.yaml", "duplication of key"),
    (include_str!("logs/yamllint-colored.txt"), "values.yaml", "error    duplication of key"),
    (include_str!("logs/yamllint-github.txt"), "values.yaml", "duplication of key"),
    (include_str!("logs/yamllint-parsable.txt"), "values.yaml", "duplication of key"),
    (include_str!("logs/check-jsonschema.txt"), "values.yaml", "'latest' does not match"),
    (include_str!("logs/check-jsonschema-json.txt"), "values.yaml", "'latest' does not match"),
    (include_str!("logs/helm-lint.txt"), "values.yaml", "'latest' does not match"),
    (include_str!("logs/helm-schema.txt"), "values.yaml", "'latest' does not match"),
    (include_str!("logs/helm-template.txt"), "values.yaml", "did not find expected"),
    (include_str!("logs/kustomize-field.txt"), "kustomization.yaml", "cannot unmarshal number"),
    (include_str!("logs/kustomize-nested.txt"), "kustomization.yaml", "cannot unmarshal number"),
    (include_str!("logs/kustomize-resource.txt"), "deployment.yaml", "did not find expected"),
];
const FOLDERS: [&str; 4] = ["apps/staging/kiosk", "apps/production/kiosk", "apps/production/ledger", "apps/staging/ledger"];

fn job(log: &str) -> JobOutput {
    JobOutput { name: "lint".into(), log: log.into(), ..JobOutput::default() }
}

/// Each path is the file of one member.
fn named(job: JobOutput, paths: &[&str]) -> Vec<usize> {
    let members: Vec<_> = paths.iter().map(|path| (OperationId::new(), vec![*path])).collect();
    let named = findings(&[job], &members, 10).named;
    (0..paths.len()).filter(|at| named.contains(&members[*at].0)).collect()
}

fn shown(job: JobOutput, path: &str, lines_max: usize) -> FailedJob {
    findings(&[job], &[(OperationId::new(), vec![path])], lines_max).job.expect("a job")
}

/// The log alone, and as the runners of GitLab and of Actions write it, after a list of all changed files.
fn in_runners(log: &str, paths: &[&str]) -> [String; 3] {
    let list = paths.join("\n");
    let gitlab = format!(
        "section_start:1:step_script\r\x1b[0K\x1b[32;1m$ git diff --name-only\x1b[0;m\n{list}\n\x1b[32;1m$ make check\x1b[0;m\n{log}\
         \x1b[31;1mERROR: Job failed: exit code 1\x1b[0;m"
    );
    let actions = format!("{list}\n##[group]Run make check\n##[endgroup]\n{log}##[error]Process completed with exit code 1.");
    let stamped = |log: &str, stamp: &str| log.lines().map(|line| [stamp, line, "\r\n"].concat()).collect();
    [log.to_owned(), stamped(&gitlab, "2027-01-31T09:00:00.123456Z 01O "), stamped(&actions, "2027-01-31T09:00:00.1234567Z ")]
}

#[test]
fn real_tools_name_the_bad_file_and_no_other() {
    for (log, file, error) in REAL {
        let paths = FOLDERS.map(|folder| format!("{folder}/{file}"));
        let paths: Vec<&str> = paths.iter().map(String::as_str).collect();
        // kustomize names a broken resource without its folder, so it fits all four members.
        let expected = if file == "deployment.yaml" { vec![] } else { vec![1] };
        for log in in_runners(log, &paths) {
            assert_eq!(named(job(&log), &paths), expected, "{log}");
            assert_eq!(named(job(&log), &["README.md", paths[1]]), [1], "{log}");
            let lines = shown(job(&log), paths[1], 10).lines;
            let is_foreign =
                |line: &String| ["staging", "ledger", "exit code", "2027", "\x1b", "::error"].iter().any(|part| line.contains(part));
            assert!(lines.iter().any(|line| line.contains(error)) && !lines.iter().any(is_foreign), "{lines:#?} of {log}");
        }
    }
}

#[test]
fn only_an_error_names_a_file() {
    let paths = ["a/error/one.yaml", "a/two.yaml", "my docs/three.yaml", "four.yaml"];
    for (log, expected) in [
        ("OK a/error/one.yaml\na/two.yaml: the tag is too long\nfour.yaml: OK", vec![1]),
        ("Checking a/error/one.yaml\nChecking a/two.yaml\nERROR: Job failed: exit code 1", vec![]),
        ("a/two.yaml: 0 errors\nfour.yaml: 2 errors", vec![3]),
        ("a/error/one.yaml\na/two.yaml\nError: the registry does not answer", vec![]),
        ("diff --git a/a/two.yaml b/a/two.yaml\n+++ b/a/two.yaml\n@@ -1 +1 @@\n+level: error\nError: no network", vec![]),
        ("Checking a/two.yaml\nfour.yaml is invalid.\nChecking a/error/one.yaml\n1 check failed", vec![3]),
        ("Checking a/two.yaml\nerror in b/two.yaml\nerror in b/four.yaml\nerror in a/two.yaml.bak", vec![]),
        ("FAIL \"my docs/three.yaml\"\nFAIL D:\\work\\a\\two.yaml\nFAIL /builds/four.yaml", vec![1, 2, 3]),
        ("FAIL a/error/one.yaml a/two.yaml my docs/three.yaml four.yaml", vec![]),
        // A log that misleads is believed. The request then passes alone.
        ("Error: connection reset while reading a/two.yaml", vec![1]),
    ] {
        assert_eq!(named(job(log), &paths), expected, "{log}");
    }
    assert_eq!(named(JobOutput { messages: "See a/two.yaml".into(), ..job("") }, &paths), [1]);
}

#[test]
fn a_requester_gets_a_few_plain_lines_about_the_own_file() {
    let log = format!(
        "access/bob.json: error: bob is too old\n\x1b]8;;http://a\x07access/ann.json\x1b]8;;\x1b\\:\terror\u{202e}\0: same key as access/bob.json\n\
         access/ann.json: error {}\naccess/ann.json: a third error",
        "é".repeat(500)
    );
    let output = JobOutput { name: "\x1b[1mlint\n".into(), url: Some("javascript:alert(1)".into()), ..job(&log) };
    let lines = vec!["access/ann.json: error: same key as [another file]".to_owned(), "access/ann.json: error …".to_owned()];
    assert_eq!(shown(output.clone(), "access/ann.json", 2), FailedJob { name: "lint".into(), url: None, lines, names_file: true });
    assert!(!shown(job("error: the token has expired"), "access/ann.json", 2).names_file);
    assert_eq!(shown(output.clone(), "access/ann.json", 0).lines, [""; 0]);
    let both = ["access/ann.json", "access/eve.json"].map(|path| (OperationId::new(), vec![path]));
    assert_eq!(findings(&[output], &both, 10).job, None, "it could quote the other member");
}

#[test]
fn a_requester_reads_nothing_of_another_file_that_is_named_without_its_folder() {
    let log = "ann.json: error: same key as bob.json\neve.json: error: eve is too old";
    assert_eq!(shown(job(log), "access/ann.json", 10).lines, ["ann.json: error: same key as [another file]"]);
}

#[test]
fn a_request_that_failed_alone_shows_the_last_errors_although_they_name_no_file() {
    let path = "apps/shop/values.yaml";
    let helm = "Error: execution error at (shop/templates/deployment.yaml:9:18): the tag latest is not allowed";
    let schema = "Error: values don't meet the schema of:\nshop:\n- at '/tag': 'latest' does not match";
    for (log, expected) in [
        (format!("{helm}\n\nUse --debug to see more\n"), helm.replace("shop/templates/deployment.yaml", "[another file]")),
        (format!("{schema}\nCleaning up\n"), schema.to_owned()),
        ("Checking the images\nno such manifest: shop:v9\n".to_owned(), "no such manifest: shop:v9".to_owned()),
        ("error: 1\nerror: 2\nerror: 3\napps/bank/values.yaml: error: 4\nerror: 5\n".to_owned(), "error: 2\nerror: 3\nerror: 5".to_owned()),
        ("##[group]Run check\ncheck || echo failed\n##[endgroup]\nError: too old\n".to_owned(), "Error: too old".to_owned()),
    ] {
        for log in in_runners(&log, &[path]) {
            assert_eq!(shown(job(&log), path, 3).lines.join("\n"), expected, "{log}");
        }
    }
    assert_eq!(shown(JobOutput { messages: "The image is absent".into(), ..job("") }, path, 3).lines, ["The image is absent"]);
}

#[test]
fn a_requester_reads_no_credential() {
    let token = |start: &str| format!("{start}{}", "A1b2".repeat(6));
    for (said, expected) in [
        ("cannot reach https://deploy:hunter2@vault.example/v1", "cannot reach https://[secret]@vault.example/v1"),
        ("mysql://root:hu/nt@er2@db:3306 and https://hunter2@git/a", "mysql://[secret]@db:3306 and https://[secret]@git/a"),
        ("DB_PASSWORD=hunter2 login --api-key hunter2 ended", "DB_PASSWORD=[secret] login --api-key [secret] ended"),
        (r#"sent {"clientSecret": "hunter 2", "user": "ci"}"#, r#"sent {"clientSecret": "[secret]", "user": "ci"}"#),
        ("GET https://store/a?sv=1&sig=hunter2 gave 403", "GET https://store/a?sv=1&sig=[secret] gave 403"),
        ("-H 'Authorization: Basic hunter2' or Bearer hunter2", "-H 'Authorization: [secret]' or Bearer [secret]"),
        (format!("{} ({}) {}", token("ghp_"), token("glpat-"), token("eyJ")).as_str(), "[secret] ([secret]) [secret]"),
        ("-----BEGIN RSA PRIVATE KEY----- hunter2", "-----BEGIN RSA PRIVATE KEY-----[secret]"),
    ] {
        for heading in ["Checking apps/shop.yaml", "Deploying"] {
            assert_eq!(shown(job(&format!("{heading}\nError: {said}")), "apps/shop.yaml", 10).lines, [format!("Error: {expected}")]);
        }
    }
    let harmless = "Error: oci://registry:5000/shop@sha256:12ab lacks the secret \"db\" of user:ann@example.com, é";
    assert_eq!(shown(job(harmless), "apps/shop.yaml", 10).lines, [harmless]);
    let linked = JobOutput { url: Some("https://ci.example/1?token=hunter2".into()), ..job("") };
    assert_eq!(shown(linked, "apps/shop.yaml", 10).url, None);
}
