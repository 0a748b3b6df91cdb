//! The processor time of `init` for ten times the files, in checkouts of several kinds.

use super::{RUNS_MAX, Time, command_ticks, commit_all, report, time, write_checkout};

const SMALL: usize = 100;
const DEPLOYMENT: &str =
    "kind: Deployment\nspec:\n  template:\n    spec:\n      containers:\n      - {name: app, image: 'acme/app-@N:1.0.0'}\n";
const OVERLAY: &str = "resources: [../../base]\nimages:\n- {name: acme/app-@N, newTag: 1.2.0}\n";

/// Each kind repeats its files. `@N` is their number, and `@A` and `@B` are lists of persons.
const KINDS: &[(&str, &[(&str, &str)])] = &[
    ("teams", &[("teams/team-@N.yaml", "members: @A\n")]),
    ("lists with their own names", &[("teams/team-@N.yaml", "unit@N_members: @A\n")]),
    ("lists below their own keys", &[("teams/team-@N.yaml", "unit@N:\n  members: @A\n")]),
    (
        "roles and leavers below their own keys",
        &[("teams/team-@N.yaml", "unit@N:\n  members: @A\n  admins: @B\n  emeritus: [left-@N@x.org]\n")],
    ),
    ("lists beside services", &[("app-@N/people-@N.yaml", "unit@N:\n  members: @A\n"), ("app-@N/values.yaml", "image:\n  tag: 1.0.0\n")]),
    (
        "Kustomize overlays",
        &[
            ("apps/app-@N/base/kustomization.yaml", "resources: [deployment.yaml]\n"),
            ("apps/app-@N/base/deployment.yaml", DEPLOYMENT),
            ("apps/app-@N/overlays/staging/kustomization.yaml", OVERLAY),
            ("apps/app-@N/overlays/prod/kustomization.yaml", OVERLAY),
        ],
    ),
];

async fn time_of_init(files: &[(&str, &str)], count: usize) -> Time {
    let checkout = tempfile::tempdir().expect("a folder");
    for number in 0..count / files.len() {
        let persons = |first: usize| format!("[person-{first}@x.org, person-{}@x.org, person-{}@x.org]", first + 1, first + 2);
        let filled =
            |text: &str| text.replace("@N", &number.to_string()).replace("@A", &persons(number)).replace("@B", &persons(number + 5));
        write_checkout(checkout.path(), files.iter().map(|(path, text)| (filled(path), filled(text))));
    }
    commit_all(checkout.path()).await;

    // `init` calls no server.
    time(RUNS_MAX, async || command_ticks(checkout.path(), "http://muster.invalid", "", "init").await).await
}

#[tokio::test]
#[ignore = "it measures times: make bench-growth"]
async fn the_time_of_init_reaches_its_goal() {
    let mut missed = Vec::new();
    for (kind, files) in KINDS {
        let what = format!("`init` for {} files with {kind}, against {SMALL}", SMALL * 10);
        if !report(&what, time_of_init(files, SMALL).await, time_of_init(files, SMALL * 10).await) {
            missed.push(kind);
        }
    }
    assert!(missed.is_empty(), "{missed:?}");
}
