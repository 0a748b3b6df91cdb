use super::*;

const CLEAN: &str = r#"
readers: ["group:auditors"]
rules:
  - name: production
    actions: [grant, revoke]
    targets: ["prod-*", "42"]
    callers: [everyone, "group:dba"]
    subjects: [self]
    attributes: {team: ["*"]}
    longest: 8h
    approvers: [bob@example.com, cy@example.com]
    approvals: 2
  - name: deploy
    actions: [change]
    targets: ["prod-*", "42"]
    callers: [{claims: {iss: "https://ci.example.com", project_id: "7", ref_protected: "true"}}]
    subjects: ["*"]
    paths: ["apps/shop/**"]
"#;

const TYPED: &str = r#"---
x-dba: &dba [" bob@example.com "]
.targets: &targets {targets: [prod-*, 42], subjects: SELF}
.base: &base {<<: *targets, actions: Change}
readers:
  - group: auditors
rules:
  - <<: *base
    name: production   # with a comment
    actions: [Grant, revoke]
    callers: [Everyone, "Group: dba"]
    attributes: {team: "*"}
    longest: 8 hours
    approvers: [*dba, "person:cy@example.com"]
    approvals: "2"
    break_glass: no
  - <<: [*base]
    name: deploy
    callers:
      claims: {iss: "https://ci.example.com", project_id: 7, ref_protected: true}
    subjects: "*"
    paths: /apps/shop/
"#;

/// The problems of a valid rule after these members were added or replaced.
fn problems(members: &str) -> Vec<String> {
    let base = "x-base: &base {name: a, actions: grant, targets: db, callers: 'group:dba'}";
    Rules::parse(&format!("{base}\nrules: [{{<<: *base, {members}}}]")).err().unwrap_or_default()
}

#[test]
fn a_file_as_people_type_it_gives_the_same_rules_as_a_clean_one() {
    let clean = Rules::parse(CLEAN).expect("valid");
    assert_eq!(clean, serde_saphyr::from_str(CLEAN).expect("the stored form"));
    assert_eq!(Rules::parse(&format!("\u{feff}{}", TYPED.replace('\n', "\r\n"))), Ok(clean.clone()));
    assert_eq!(Rules::parse(&serde_json::to_string(&clean).expect("JSON")), Ok(clean));
}

#[test]
fn each_mistake_in_a_rule_is_one_problem_with_its_cause() {
    assert_eq!(problems("approvals: 3, approvers: [{group: dba}, 'Group: Platform Admins']"), [""; 0]);
    assert_eq!(problems("break_glass: true, longest: 24h, approvers: bob"), [""; 0]);
    for (members, cause) in [
        ("aprovers: bob", "\"aprovers\" is unknown"),
        ("actions: [grant, delete]", "\"delete\" is not an action"),
        ("actions: change", "needs paths"),
        ("actions: change, paths: ../x", "matches no file"),
        ("approvers: [bob@x.org cy@x.org]", "has several addresses"),
        ("subjects: [everyone]", "only for callers"),
        ("targets: [“db”]", "typographic quotes"),
        ("targets: []", "targets: the list is empty"),
        ("targets: [' ']", "a text is empty"),
        ("roles: 1.10", "put it in quotes"),
        ("attributes: {role: admin}", "key roles"),
        ("callers: ann@example.com", "names no callers"),
        ("callers: 'group:team-*'", "exact name"),
        ("callers: {claims: {repository: a/b}}", "claims needs iss"),
        ("callers: {claims: {iss: x}}", "claims needs iss"),
        ("callers: {claims: {iss: x, repository: '*'}}", "claims needs iss"),
        ("callers: {claims: {iss: 'https://*', repository: a/b}}", "claims needs iss"),
        ("longest: 8", "not a duration"),
        ("approvers: null", "approvers: it has no value"),
        ("approvers: 'bob, cy', approvals: 2", "write a list"),
        ("approvers: 'group:db*'", "by name"),
        ("approvers: 'group:'", "by name"),
        ("approvers: 'person:group:dba'", "by name"),
        ("approvers: '*@example.com'", "by name"),
        ("approvals: 1", "no approvers"),
        ("approvals: 2, approvers: [bob, BOB]", "different approvers is 1"),
        ("approvals: 4, approvers: [a, b, c, d]", "from 0 to 3"),
        ("break_glass: maybe", "neither true nor false"),
        ("break_glass: true", "needs longest"),
        ("break_glass: true, longest: 25h", "at most 24h"),
        ("break_glass: true, longest: 1h, approvers: bob, approvals: 1", "remove approvals"),
        ("break_glass: true, longest: 1h, callers: everyone", "must list its callers"),
        ("break_glass: true, longest: 1h, callers: 'person:*'", "must list its callers"),
        ("break_glass: true, longest: 1h, actions: change, paths: a", "has no end"),
    ] {
        let found = problems(members);
        assert!(found.len() == 1 && found[0].starts_with("rule a: ") && found[0].contains(cause), "{members}: {found:?}");
    }
}

#[test]
fn all_problems_of_a_file_are_reported_at_once() {
    let rule = "actions: grant, targets: db, callers: everyone";
    let file = format!(
        "readers: owners\nrules:\n- {{name: a, {rule}}}\n- {{name: A, approvals: 1, {rule}}}\n- {{name: a b, actions: [x, y]}}\n- z"
    );
    let found = Rules::parse(&file).expect_err("wrong");
    let starts = ["readers: ", "rule A: approvals", "rule A: an earlier rule", "rule no. 3: name", "rule no. 3: actions: \"x\""];
    let more =
        ["rule no. 3: actions: \"y\"", "rule no. 3: the key targets", "rule no. 3: the key callers", "rule no. 4: \"z\" is not a rule"];
    assert!(found.len() == 9 && found.iter().zip(starts.iter().chain(&more)).all(|(one, start)| one.starts_with(start)), "{found:#?}");
}

#[test]
fn another_yaml_library_reads_the_same_whole_numbers() {
    let file = "[0x1F, -0x1F, 0o17, 0b11, +5, -5, -0, 0, 10, 007, +007, 1_000, 0x, '0x1F', !!str 0x1F, 12345678901234567890, True]";
    let options = serde_saphyr::options! { leading_zero_numbers_as_strings: true, allow_numeric_underscores: false };
    let expected: serde_json::Value = serde_saphyr::from_str_with_options(file, options).expect("YAML");
    assert_eq!(edits::settings(file, edits::Format::Yaml).ok(), Some(expected));
}

#[test]
fn a_file_that_is_no_list_of_rules_is_refused_with_the_cause() {
    let aliases =
        format!("x-a: &a {}\nrules: {{name: a, actions: grant, callers: owners, targets: [{}]}}", "a".repeat(200_000), "*a,".repeat(6));
    for (file, cause) in [
        ("", "no key rules"),
        ("rules: []", "the list is empty"),
        ("rules:\n- name: a\n  approvers: bob\n  approvers: cy", "\"approvers\" appears twice"),
        ("rules:\n- targets: [*]", "in quotes"),
        ("rules:\n- targets: *-db", "in quotes"),
        ("rules:\n- targets: !prod", "YAML tag"),
        ("rules: []\n---\nrules: []", "more than one document"),
        (&format!("{CLEAN}#{}", " ".repeat(FILE_BYTES_MAX)), "262144 are allowed"),
        (&aliases, "aliases replaced"),
        (&format!("rules: {}", "[".repeat(100_000)), "cannot be read as YAML"),
        (&format!("rules: {}{}", "[".repeat(250), "]".repeat(250)), "the list is empty"),
        (&format!("x-a: &a [{}]\nx-b: [{}]", "1, ".repeat(600), "*a, ".repeat(600)), "300000 values"),
        ("rules: &all [*all]", "cannot be read as YAML"),
    ] {
        let found = Rules::parse(file).expect_err(cause);
        assert!(found.len() == 1 && found[0].contains(cause), "{cause}: {found:?}");
    }
}

#[test]
fn only_a_rule_without_targets_is_for_each_subject() {
    let rule = |members: &str| Rules::parse(&format!("rules: [{{name: a, callers: everyone, paths: apps/, {members}}}]"));

    let long = rule("actions: change, targets: default, subjects: '*'").expect("valid");
    assert_eq!([rule(""), rule("actions: change")], [Ok(long.clone()), Ok(long)]);
    assert_eq!(rule("actions: change, targets: default").expect("valid").rules[0].subjects, only_self());
    assert!(rule("actions: [change, grant]").is_err() && rule("targets: default").is_err());
    assert_eq!(problems("except: apps/"), ["rule a: except needs paths: it takes files out of them"]);
}

#[test]
fn a_slip_in_a_list_is_refused_with_its_cure() {
    for (lines, cause) in [
        ("except:\n  - apps/rbac.yaml\n    - apps/quota.yaml", "is two joined lines"),
        ("except:\n    apps/rbac.yaml\n    apps/quota.yaml", "add the missing comma or dash"),
        ("except: >\n    apps/rbac.yaml\n    apps/quota.yaml", "add the missing comma or dash"),
        ("except: [apps/rbac.yaml apps/quota.yaml]", "add the missing comma or dash"),
        ("except: ['apps/rbac.yaml, apps/quota.yaml']", "with a comma"),
        ("except: apps/{rbac,quota}.yaml", "has braces"),
        ("except: ['apps/{rbac,quota}.yaml']", "has braces"),
        ("except: apps/rbac\u{200b}.yaml", "U+200B"),
        ("except: apps/a\u{a0}b.yaml", "U+00A0"),
        ("except: apps/rbac.yaml”", "typographic quotes"),
        ("except: '!apps/rbac.yaml'", "! has no meaning"),
        ("targets:\n  - payroll\n    - vault", "is two joined lines"),
        ("targets: [payroll vault]", "add the missing comma or dash"),
        ("subjects: ['{ann,bob}@x.org']", "has braces"),
        ("approvers:\n  - group:a\n    - group:b", "add the missing comma or dash"),
        ("keys: [image.tag image.digest]", "add the missing comma or dash"),
        ("keys: ['image.**']", "only allowed at the start"),
        ("keys: ['images[0].newTag']", "not by its position"),
        ("keys: [image.tag=v1]", "write only a key"),
    ] {
        let found = Rules::parse(&format!("rules:\n- name: a\n  actions: change\n  callers: everyone\n  paths: apps/\n  {lines}\n"));
        assert!(found.as_ref().is_err_and(|found| found.len() == 1 && found[0].contains(cause)), "{lines}: {found:?}");
    }
}

#[test]
fn a_name_may_have_what_looks_like_a_slip() {
    for members in [
        "targets: ['Sales EMEA'], paths: ['My App/values.yaml', équipe/]",
        "callers: ['group:Team - Platform', 'caller:{0f-1a}'], approvers: o’neil",
        "subjects: ['a.yaml:image.digest,image.tag'], paths: a.yaml, keys: ['env[name=A, kind=b].value']",
    ] {
        assert_eq!(problems(members), [""; 0], "{members}");
    }
}

#[test]
fn an_exception_covers_its_folder_also_without_the_slash() {
    let rules = Rules::parse("rules: [{name: a, callers: everyone, paths: apps/, except: [apps/prod, 'apps/*/vault']}]").expect("valid");
    let paths = ["apps/prod/a/rbac.yaml", "apps/eu/vault/a.yaml", "apps/production/shop.yaml"];
    assert_eq!(paths.map(|path| rules.rules[0].has_path(path)), [false, false, true]);
}

#[test]
fn a_later_rule_cannot_take_the_approval_from_keys() {
    let strict = "{name: a, callers: everyone, paths: apps/prod/, keys: replicas, approvers: bob}";
    let with = |later: &str| Rules::parse(&format!("rules: [{strict}, {{name: b, {later}}}]"));

    assert!(with("callers: everyone, paths: apps/").is_err_and(|found| found[0].contains("give it keys too")));
    for later in ["callers: everyone, paths: apps/, keys: image.tag", "callers: operators, paths: apps/", "callers: everyone, paths: docs/"]
    {
        assert!(with(later).is_ok(), "{later}");
    }
}
