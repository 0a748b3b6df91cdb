//! The mistakes of a first hour on the sample demo, and what the command says about each.

use muster_tests::World;
use muster_tests::deadline::until;

use crate::examples::on_terminal;
use crate::running::run;
use crate::samples::Demo;

const AS_ANN: &str = "MUSTER_TOKEN=ann@example.com";

async fn said(demo: &Demo, script: &str) -> String {
    let done = run(demo.shell(script)).await;
    done.out + &done.err
}

async fn says(demo: &Demo, script: &str, words: &str) {
    let text = said(demo, script).await;
    assert!(text.contains(words), "{script}: {text}");
}

/// `set` leaves out its warning if the server needs more than five seconds to read the file. So this repeats the command.
async fn warns(demo: &Demo, script: &str, warning: &str) {
    until(warning, async || said(demo, script).await.contains(warning).then_some(())).await;
}

async fn lists_stay_tables_at_80_columns(demo: &Demo) {
    for (list, headings) in [("accesses", "PERSON  "), ("log", "TIME (UTC)  "), ("batches", "BATCH  ")] {
        let text = on_terminal(demo, &format!("stty cols 80 rows 24; muster {list}")).await.out;
        let is_table = text.starts_with(headings) && text.matches(headings).count() == 1;
        assert!(is_table && text.lines().all(|line| line.chars().count() <= 80), "{text}");
        assert!(!text.contains('…'), "no name is shortened: {text}");
    }
}

async fn a_wrong_value_is_shown_with_its_option(demo: &Demo) {
    for list in ["list", "batches", "accesses"] {
        says(demo, &format!("muster {list} --status target_key"), "--status: \"target_key\" is not one of").await;
    }
    for key in ["'a é'", "''"] {
        says(demo, &format!("muster grant ben@example.com billing-db --key {key}"), "because --key ").await;
    }
}

async fn a_doubtful_grant_gets_a_warning(demo: &Demo) {
    let roles = "other roles than raeder: admin, reader, writer. If it is a typing error, withdraw the request: muster withdraw ";
    says(demo, "muster grant ben@example.com billing-db --role raeder", roles).await;
    assert_eq!(said(demo, "muster grant ida@example.com billing-db --role reader").await.lines().count(), 2, "a usual grant gets none");
    says(demo, "muster offboard emil@example.com --no-wait -m left", "locked out").await;
    says(demo, "muster grant Emil@example.com dashboards --role reader", "was offboarded; if the person is back, an operator must run")
        .await;
    let import = "printf 'person,target,action,role\\nemil@example.com,billing-db,grant,reader\\n' >rows.csv; muster import rows.csv";
    says(demo, import, "was offboarded; if the person is back").await;
    for end in ["", "--for 9h", "--until 2d"] {
        says(demo, &format!("{AS_ANN} muster grant ann@example.com billing-db --role reader {end}"), "Ask with --for 8h,").await;
    }
    let other_cause = said(demo, &format!("{AS_ANN} muster grant ann@example.com billing-db --role admin")).await;
    assert!(other_cause.contains("needs one of the roles") && !other_cause.contains("--for"), "{other_cause}");
}

async fn the_roles_of_the_places_count(demo: &Demo) {
    let places = r#"[{path: "teams/{target_key}.yaml", at: [members, "{subject_id}"], value: "{role:admin|writer|reader|member}"}]"#;
    says(demo, &format!("echo '{places}' >places.yaml; muster partition set default --places places.yaml -m roles"), "places").await;
    let declared = said(demo, "muster grant jo@example.com billing-db --role member").await;
    assert!(declared.contains("WAITING") && !declared.contains("typing error"), "{declared}");
    says(demo, &format!("{AS_ANN} muster grant ann@example.com payroll --for 1h"), "olga@example.com").await;
    let shown = said(demo, "muster show $(muster inbox | cut -f1)").await;
    let has_role = shown.lines().any(|line| line.starts_with("role") && line.ends_with("member"));
    assert!(has_role && shown.contains("then the access ends\n"), "{shown}");
}

async fn set_names_a_pause_and_a_wrong_file_or_key(demo: &Demo) {
    says(demo, "muster pause apps -m release", "Paused").await;
    let right = said(demo, "muster set apps/shop.yaml image.tag=v50").await;
    assert!(
        right.contains("olga@example.com has paused `apps` until an operator resumes it: release") && !right.contains("Warning"),
        "{right}"
    );
    warns(demo, "muster set apps/shp.yaml image.tag=v50", "Warning: the branch main has no file apps/shp.yaml").await;
    warns(demo, "muster set apps/shop.yaml image.tga=v50", "Warning: apps/shop.yaml: image.tga: there is no value").await;
    says(demo, "cd /; muster set apps/shop.yaml image.tag=v50 --dry-run", "not in a Git checkout").await;
    says(demo, "muster resume apps -m over", "Resumed").await;
    demo.until_idle().await;
    let why = said(demo, "muster why $(muster list -n 1 --subject apps/shop.yaml:image.tga | cut -f1)").await;
    assert!(
        why.contains("but there is \"tag\"; correct the key") && why.contains("command line: --create") && !why.contains("edit_refused"),
        "{why}"
    );
}

async fn the_history_promises_only_a_rollback_that_it_knows(demo: &Demo) {
    says(demo, "echo first > apps/notes.txt && muster submit apps/notes.txt --wait", "MERGED").await;
    for (named, advice) in [
        ("gateway --env dev", "Muster knows no earlier value"),
        ("apps/gateway/overlays/dev/kustomization.yaml", "Muster knows no earlier value"),
        ("apps/notes.txt", "There is no rollback: Muster has not kept the values"),
        ("apps/production/cart.yaml", "Go back: muster rollback"),
    ] {
        let shown = on_terminal(demo, &format!("muster history {named}")).await;
        assert!(shown.out.contains(advice), "{named}: {shown:?}");
    }
}

#[tokio::test]
async fn the_command_explains_the_usual_mistakes() {
    let world = World::empty().await;
    let demo = Demo::with_few_sweeps(&world).await;
    demo.until_idle().await;
    lists_stay_tables_at_80_columns(&demo).await;
    says(&demo, "muster accesses --person hana@example.com", "hana@example.com\tbilling-db").await;
    the_history_promises_only_a_rollback_that_it_knows(&demo).await;
    a_doubtful_grant_gets_a_warning(&demo).await;
    a_wrong_value_is_shown_with_its_option(&demo).await;
    set_names_a_pause_and_a_wrong_file_or_key(&demo).await;
    the_roles_of_the_places_count(&demo).await;
}
