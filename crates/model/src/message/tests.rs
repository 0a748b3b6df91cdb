use super::*;

fn text_of(template: &str, values: &Values) -> String {
    message(template, values).ended_by("").trim_end().to_owned()
}

fn values(refs: &[&str]) -> Values {
    Values {
        approval_refs: refs.iter().map(|text| (*text).to_owned()).collect(),
        changes: vec!["a.yaml: tag = {count} hotfix".into()],
        count: 3,
        partition: "default".into(),
        batch_id: "7".into(),
    }
}

#[test]
fn every_placeholder_of_a_template_is_filled() {
    let template = "ACCESS-1 {count} for {partition}, batch {batch_id}\n\nApproved by {approval_refs}\n";
    assert_eq!(problems(template), Vec::<String>::new());
    let text = text_of(template, &values(&["CHG-1", "CHG-2", "CHG-1"]));
    assert_eq!(text, "ACCESS-1 3 for default, batch 7\n\nApproved by CHG-1, CHG-2");
    assert_eq!(message(template, &values(&[])).title(), "ACCESS-1 3 for default, batch 7");
}

#[test]
fn special_characters_in_user_text_are_replaced() {
    let text = text_of("X {approval_refs}", &values(&["[skip ci]", "closes #1", "@all", "a\nMuster-Batch: 00", "{count}"]));
    assert_eq!(text, "X _skip_ci_, closes__1, _all, a_Muster-Batch__00, _count_");
    assert_eq!(text_of("{approval_refs}: access", &values(&["WIP"])), "_WIP: access");
}

#[test]
fn user_text_completes_no_command_of_the_template() {
    for (given, written) in
        [("Fixes", "Fixes_"), ("CHG-1.close", "CHG-1.close_"), ("skip ci", "skip_ci_"), ("CI-skip", "CI-skip_"), ("FIX-1", "FIX-1")]
    {
        assert_eq!(text_of("[{approval_refs}] {approval_refs} #12", &values(&[given])), format!("[{written}] {written} #12"));
    }
}

#[test]
fn a_changed_value_is_no_placeholder_and_completes_no_command() {
    assert_eq!(text_of("{changes} #12", &values(&[])), "a.yaml: tag = {count} hotfix_ #12");
}

#[test]
fn a_long_list_of_approvals_is_shortened() {
    let many: Vec<String> = (0..25).map(|number| format!("C-{number}")).collect();
    let text = text_of("x\n\n{approval_refs}", &Values { approval_refs: many, ..values(&[]) });
    assert!(text.ends_with("C-19, 5 more"), "{text}");
}

#[test]
fn an_invalid_message_template_is_refused() {
    for (template, word) in [
        ("", "first line"),
        ("\nbody", "first line"),
        ("a\tb", "control character"),
        ("{subject_id}", "brace"),
        ("x [ci-skip]", "pipeline"),
        ("x\n\nMuster-Batch: 1", "Muster-Batch"),
    ] {
        let found = problems(template);
        assert!(found.len() == 1 && found[0].contains(word), "{template:?}: {found:?}");
    }
    assert_eq!(problems(&"x".repeat(TEMPLATE_MAX + 1)).len(), 1);
}

#[test]
fn a_title_gives_up_its_changes_first_and_then_all_approvals_but_one() {
    let changes = vec!["x".repeat(90), "change a.yaml".to_owned(), "3 requests".to_owned()];
    let title = |refs: &[&str]| text_of("chore: {changes} {approval_refs}", &Values { changes: changes.clone(), ..values(refs) });
    assert_eq!(title(&[]), format!("chore: {}", changes[0]));
    assert_eq!(title(&["OPS-1"]), "chore: change a.yaml OPS-1");
    let a = "A".repeat(45);
    let b = "B".repeat(45);
    assert_eq!(title(&[&a, &b]), format!("chore: change a.yaml {a}, 1 more\n\nFor {a}, {b}"));
    let long = "C".repeat(95);
    assert!(title(&[&long]).ends_with(&long), "a rule of the project may need it");
}

#[test]
fn a_value_does_not_end_the_title_with_a_full_stop() {
    let changes = vec!["change a.yaml: host = example.com.".to_owned(), "change a.yaml".to_owned()];
    assert_eq!(text_of("chore: {changes}", &Values { changes, ..values(&[]) }), "chore: change a.yaml");
}

#[test]
fn the_trailers_of_a_template_stay_last() {
    let mut text = message("fix: x\nFor {partition}\nRefs: {approval_refs}\nSigned-off-by: Ann\n", &values(&["A-1"]));
    text.add("- a.yaml: tag = v2\n");
    assert_eq!(text.ended_by("Last: 1"), "fix: x\n\nFor default\n\n- a.yaml: tag = v2\n\nRefs: A-1\nSigned-off-by: Ann\nLast: 1");
}
