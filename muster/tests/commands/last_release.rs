//! `make test-release`: the binary of release 0.6.0 runs on today's schema, beside today's binary. Each version must continue with
//! what the other one has stored.

mod unread;

use std::sync::Arc;

use local::gitlab::{MrState, MrView};
use model::ids::Principal;
use model::rules::FILE;
use muster_tests::deadline::until;
use muster_tests::forge::{PROJECT, PROJECT_ID};
use muster_tests::journey::Journey;
use pipeline::forge::{ProjectRef, Update};
use serde_json::json;
use shared::transactions::command::Command;
use shared::transactions::operate::pause::{Pause, Rounds};
use shared::transactions::sweep::announce_due::AnnounceDue;

use self::Version::{New, Old};
use crate::issuer::Issuer;
use crate::running::{Done, Server, command_of, run};

const SHOP: &str = "access/production/shop.yaml";
const GENERATED: &str = "rendered/shop.yaml";

const RULES: &str = "rules:
  - {name: db, actions: grant, targets: 'db*', callers: everyone, approvers: [bob@x.org, cy@x.org]}
  - {name: repos, actions: grant, targets: 'repo*', callers: everyone, subjects: '*', approvers: [bob@x.org, cy@x.org]}
  - {name: review, actions: change, targets: default, callers: 'person:cy@x.org', subjects: '*', paths: access/production/, approvers: [bob@x.org]}
  - {name: deploy, actions: change, targets: default, callers: everyone, subjects: '*', paths: access/production/}
  - {name: give-up, actions: revoke, targets: '*', callers: everyone}
";

#[derive(Debug, Clone, Copy)]
enum Version {
    Old,
    New,
}

impl Version {
    fn binary(self) -> String {
        match self {
            Old => local::environment::variable("RELEASE_BINARY").expect("`make test-release` sets RELEASE_BINARY"),
            New => env!("CARGO_BIN_EXE_muster").to_owned(),
        }
    }
}

/// A server of each version on one database and one forge. All persons are operators.
struct Both {
    journey: Journey,
    issuer: Arc<Issuer>,
    servers: [Option<Server>; 2],
    /// A wrong result does not end a test, so that one run shows all of them.
    surprises: Vec<String>,
}

impl Both {
    async fn new() -> Self {
        let (journey, issuer) = tokio::join!(Journey::new(), Issuer::start());
        let files = [(FILE, Some(RULES)), (SHOP, Some("tag: v40\nworker: registry/worker:v1\n"))];
        journey.forge.push_as("dora", "main", &files, "Add the shop").await.expect("a push");
        let mut both = Self { journey, issuer, servers: [None, None], surprises: Vec::new() };
        both.run_servers(&[New, Old]).await;
        both
    }

    /// Stops all servers, and starts these.
    async fn run_servers(&mut self, versions: &[Version]) {
        let has_run_release = self.servers[Old as usize].is_some();
        for server in self.servers.iter_mut().filter_map(Option::take) {
            assert_eq!(server.end().await, Some(0));
        }
        // The release can stop in the middle of an effect. Its lease would expire later than a test waits.
        if has_run_release {
            self.journey.world.sql("UPDATE outbox SET leased_until = CURRENT_TIMESTAMP(6) WHERE leased_until IS NOT NULL", ()).await;
        }
        let sign_in = [("JWT_ISSUER", self.issuer.url.as_str()), ("JWT_AUDIENCE", "muster"), ("PERSON_CLAIM", "email")];
        let settings = [&sign_in[..], &[("OPERATOR_CLAIM", "groups"), ("OPERATOR_VALUE", "ops")]].concat();
        for &version in versions {
            self.servers[version as usize] = Some(Server::start_binary(&version.binary(), &self.journey, &settings).await);
        }
    }

    async fn call(&self, command: Version, server: Version, person: &str, line: &str) -> Done {
        let url = &self.servers[server as usize].as_ref().expect("the server runs").url;
        let words: Vec<&str> = line.split(' ').map(|word| if word == "SHOP" { SHOP } else { word }).chain(["--url", url]).collect();
        let token = self.issuer.sign(&json!({ "sub": format!("00u{person}"), "email": format!("{person}@x.org"), "groups": ["ops"] }));
        let mut command = command_of(&command.binary(), &words);
        // Outside a checkout, the file of `set` starts at the root of the repository.
        command.current_dir("/").env("MUSTER_TOKEN", token);
        run(command).await
    }

    /// Runs the command of a version against the server of that version.
    async fn expect(&mut self, version: Version, person: &str, line: &str, code: i32, said: &str) {
        let done = self.call(version, version, person, line).await;
        if done.code != Some(code) || !(done.out.contains(said) || done.err.contains(said)) {
            eprintln!("{version:?}, {person}: {line}: expected {code} and {said:?}: {done:?}");
            self.surprises.push(line.to_owned());
        }
    }

    /// The id of a new proposal or request.
    async fn ask(&self, version: Version, person: &str, line: &str) -> String {
        let done = self.call(version, version, person, &format!("{line} --json")).await;
        let answer = done.json();
        answer["proposal_id"].as_str().or(answer["operation_id"].as_str()).unwrap_or_else(|| panic!("{line}: {done:?}")).to_owned()
    }

    /// The release cannot migrate a schema that is newer than its own.
    async fn migrate(&self, option: &str) {
        let done = run(command_of(&New.binary(), &["migrate", "--database", self.journey.world.url(), option])).await;
        assert_eq!(done.code, Some(0), "{done:?}");
    }

    #[track_caller]
    fn assert_tag(&self, tag: &str) {
        let file = self.journey.file_on_main(SHOP).expect("the file of the shop");
        assert_eq!(file.lines().next(), Some(format!("tag: {tag}").as_str()));
    }

    fn has_access(&self, subject: &str, target: &str) -> bool {
        self.journey.file_on_main(&format!("access/{target}/{}.json", subject.replace('@', "%40"))).is_some()
    }

    /// Merge requests stay open from now on, until [`Self::approve`].
    fn require_review(&self) {
        self.journey.forge.set_knobs(|knobs| knobs.project.approvals_required = 1);
    }

    /// Later merge requests need no review.
    fn approve(&self, merge_request: &MrView) {
        self.journey.forge.approve_as(merge_request.iid, "dora");
        self.journey.forge.set_knobs(|knobs| knobs.project.approvals_required = 0);
    }

    /// The newest merge request, when its head differs from the earlier one, and its batch waits for a review of that head.
    async fn next_review(&self, earlier: Option<&MrView>) -> MrView {
        until("a merge request that waits for its review", async || {
            let newest = self.journey.forge.merge_requests().pop()?;
            if newest.state != MrState::Opened || earlier.is_some_and(|earlier| earlier.sha == newest.sha) {
                return None;
            }
            let waiting =
                format!("merge_batch WHERE mr_iid = {} AND head_sha = '{}' AND step = 'waits_for_approval'", newest.iid, newest.sha);
            (self.journey.world.count(&waiting).await == 1).then_some(newest)
        })
        .await
    }

    /// The target branch moves, and a person presses "Update branch".
    async fn update_branch(&self, merge_request: &MrView) {
        self.journey.forge.push_as("dora", "main", &[("notes.txt", Some("a note\n"))], "Add a note").await.expect("a push");
        let project = ProjectRef::new(PROJECT, Some(PROJECT_ID), "main");
        let update = self.journey.relay.forge.update_branch(&project, merge_request.iid, &merge_request.sha).await;
        assert_eq!(update, Ok(Update::Started));
    }

    async fn push_generated_file(&self, merge_request: &MrView) {
        let files = [(GENERATED, Some("image: shop:v41\n"))];
        self.journey.forge.push_as("bot", &merge_request.source_branch, &files, "Render the shop").await.expect("a push");
    }

    async fn move_file(&self, from: &str, to: &str) {
        let text = self.journey.file_on_main(from).expect("the file") + "\n";
        self.journey.forge.push_as("dora", "main", &[(from, None), (to, Some(&text))], "Rename a file").await.expect("a push");
    }

    /// Asks for the tag v42 and for an access in one batch. Returns the ids of the change and of the grant.
    async fn ask_for_tag_and_access(&mut self, version: Version) -> (String, String) {
        self.expect(version, "olga", "pause -m together", 0, "").await;
        let change = self.ask(version, "ann", "set SHOP tag=v42 --sequence 42").await;
        let grant = self.ask(version, "ann", "grant ann@x.org db").await;
        self.expect(version, "olga", "resume -m together", 0, "").await;
        (change, grant)
    }

    /// The audit of neither version may find a broken invariant, because it would pause a partition.
    async fn audit(mut self) {
        self.run_servers(&[New, Old]).await;
        for version in [Old, New] {
            let done = self.call(version, version, "olga", "audit --json").await;
            assert_eq!(done.json()["breaches"], json!([]), "{version:?}: {done:?}");
        }
        self.journey.world.assert_invariants().await;
        assert_eq!(self.surprises, Vec::<String>::new());
    }
}

#[tokio::test]
#[ignore = "needs the released binary: make test-release"]
async fn each_version_approves_and_lands_what_the_other_has_admitted() {
    let mut both = Both::new().await;
    both.migrate("--fence").await;
    both.expect(New, "olga", "rules on -m upgrade", 0, "").await;
    for (number, one, other) in [(41, Old, New), (42, New, Old)] {
        both.run_servers(&[one, other]).await;
        both.expect(one, "olga", "pause -m upgrade", 0, "").await;
        let proposal = both.ask(one, "ann", &format!("grant ann@x.org db{number}")).await;
        both.expect(other, "ann", &format!("approve {proposal} --yes"), 3, "").await;
        both.expect(other, "bob", &format!("approve {proposal} --yes"), 0, "APPROVED").await;
        let change = both.ask(one, "ann", &format!("set SHOP tag=v{number} --subject shop --sequence {number}")).await;
        both.expect(other, "ann", "set SHOP tag=v1 --subject shop --sequence 1", 7, "").await;
        both.run_servers(&[other]).await;
        both.expect(other, "olga", "resume -m upgrade", 0, "").await;
        for id in [proposal, change] {
            both.expect(other, "ann", &format!("watch {id}"), 0, "MERGED").await;
        }
        both.assert_tag(&format!("v{number}"));
        assert!(both.journey.file_on_main(&format!("access/db{number}/ann%40x.org.json")).is_some());
    }
    // Both servers run rounds and settle, and each command calls the server of the other version.
    both.run_servers(&[Old, New]).await;
    for (command, server, line) in [
        (Old, New, "revoke ann@x.org db41 --wait"),
        (New, Old, "revoke ann@x.org db42 --wait"),
        (Old, New, "set SHOP tag=v43 --subject shop --sequence 43 --wait"),
    ] {
        let done = both.call(command, server, "ann", line).await;
        assert!(done.code == Some(0) && done.out.contains("MERGED"), "{line}: {done:?}");
    }
    both.assert_tag("v43");
    both.audit().await;
}

#[tokio::test]
#[ignore = "needs the released binary: make test-release"]
async fn each_version_counts_the_approval_of_a_group_that_the_other_has_stored() {
    let mut both = Both::new().await;
    let rules = RULES.replacen("[bob@x.org, cy@x.org]", "'group:ops', approvals: 2", 1);
    both.journey.forge.push_as("dora", "main", &[(FILE, Some(&rules))], "Let a team approve").await.expect("a push");
    both.migrate("--fence").await;
    for (one, other) in [(Old, New), (New, Old)] {
        both.expect(one, "olga", "rules on -m upgrade", 0, "").await;
        both.expect(other, "olga", "rules show", 0, "group:ops").await;
        let proposal = both.ask(other, "ann", &format!("grant ann@x.org db{one:?}")).await;
        let approve = format!("approve {proposal} --yes");
        both.expect(one, "bob", &approve, 0, "").await;
        both.expect(other, "cy", &approve, 0, "APPROVED").await;
        both.expect(one, "ann", &format!("watch {proposal}"), 0, "MERGED").await;
        both.expect(one, "olga", "rules off -m next", 0, "").await;
    }
    both.audit().await;
}

#[tokio::test]
#[ignore = "needs the released binary: make test-release"]
async fn the_release_works_with_a_mention_and_delivers_the_events_of_the_new_version() {
    let mut both = Both::new().await;
    let rules = RULES.replace("{name: deploy,", "{name: deploy, mention: leads,");
    both.journey.forge.push_as("dora", "main", &[(FILE, Some(&rules))], "Mention the leads").await.expect("a push");
    both.migrate("--fence").await;
    both.run_servers(&[New]).await;
    both.expect(New, "olga", "rules on -m upgrade", 0, "").await;
    both.require_review();
    let request = both.ask(New, "ann", "set SHOP tag=v41").await;
    let merge_request = both.next_review(None).await;
    both.run_servers(&[Old]).await;
    let world = &both.journey.world;
    world.sql("UPDATE outbox SET delivered_at = NULL WHERE dedup_key LIKE 'batch.review%'", ()).await;
    let due = AnnounceDue { partition: muster_tests::partition_key("default"), day: 1, targets: Vec::new() };
    let _ = world.run(&due).await;
    let command = Command::new("pause", Principal::muster(), "a commit is lost");
    let _ = world.run(&Pause { partition: due.partition, rounds: Rounds::Paused { until: None, spares_revokes: false }, command }).await;
    both.approve(&merge_request);
    both.expect(Old, "ann", &format!("watch {request}"), 0, "MERGED").await;
    both.expect(Old, "olga", "resume -m repaired", 0, "").await;
    both.expect(Old, "ann", "set SHOP tag=v42 --wait", 0, "MERGED").await;
    let delivered = "outbox WHERE delivered_at IS NOT NULL AND (dedup_key LIKE '%review%' OR dedup_key LIKE 'partition.%')";
    until("the three events", async || (both.journey.world.count(delivered).await == 3).then_some(())).await;
    both.audit().await;
}

#[tokio::test]
#[ignore = "needs the released binary: make test-release"]
async fn both_versions_work_behind_each_fence() {
    let mut both = Both::new().await;
    for (number, option) in ["--fence", "--fence-all"].into_iter().enumerate() {
        both.migrate("--no-fence").await;
        both.migrate(option).await;
        for version in [Old, New] {
            both.expect(version, "olga", "rules on -m upgrade", 0, "").await;
            let proposal = both.ask(version, "ann", &format!("grant ann@x.org db{number}{version:?}")).await;
            both.expect(version, "bob", &format!("approve {proposal} --yes"), 0, "APPROVED").await;
            both.expect(version, "ann", &format!("watch {proposal}"), 0, "MERGED").await;
            both.expect(version, "olga", "rules off -m next", 0, "").await;
        }
    }
    both.audit().await;
}

#[tokio::test]
#[ignore = "needs the released binary: make test-release"]
async fn each_version_obeys_and_replaces_the_rules_that_the_other_has_stored() {
    let mut both = Both::new().await;
    both.migrate("--fence").await;
    for (number, one, other) in [(41, New, Old), (42, Old, New), (43, New, Old)] {
        let excepted = format!("access/production/rbac{number}.yaml");
        let rules = format!("rules: [{{name: deploy, callers: everyone, paths: access/production/, except: {excepted}}}]");
        both.run_servers(&[one]).await;
        both.journey.forge.push_as("dora", "main", &[(FILE, Some(&rules))], "Change the rules").await.expect("a push");
        both.expect(one, "ann", "rules on -m short", 0, "").await;

        both.run_servers(&[other]).await;
        both.expect(other, "ann", &format!("set {excepted} admin=ann --create"), 3, "no rule allows").await;
        both.expect(other, "ann", &format!("set SHOP tag=v{number} --wait"), 0, "MERGED").await;
    }
    both.audit().await;
}

#[tokio::test]
#[ignore = "needs the released binary: make test-release"]
async fn the_new_command_works_with_the_server_of_the_release() {
    let mut both = Both::new().await;
    both.run_servers(&[Old]).await;
    for (line, code, said) in [
        ("set SHOP replicas:=2 --create --wait", 0, "MERGED"),
        ("set SHOP replicas=3 --wait", 0, "MERGED"),
        ("rollback SHOP replicas --yes -m outage --key once --wait", 0, "MERGED"),
        ("adopt -m upgrade", 0, ""),
        ("deploys", 0, "shop"),
        ("grant bob@x.org db --wait", 0, "MERGED"),
        ("offboard bob@x.org -m left", 0, "has no access any more"),
        ("list --status unknown", 2, "--status"),
        ("show 01a2d0c3-5b56-769f-8aa0-4ec092666f30", 4, ""),
    ] {
        let done = both.call(New, Old, "ann", line).await;
        assert!(done.code == Some(code) && (done.out.contains(said) || done.err.contains(said)), "{line}: {done:?}");
    }
    both.audit().await;
}

#[tokio::test]
#[ignore = "needs the released binary: make test-release"]
async fn each_version_obeys_the_hold_of_the_other() {
    let mut both = Both::new().await;
    for (number, one, other) in [(41, Old, New), (42, New, Old)] {
        let job = format!("set SHOP tag=v{number} --sequence {number} --wait");
        both.expect(one, "ann", "set SHOP tag=v39 --hold --reason outage --wait", 0, "MERGED").await;
        both.expect(other, "ann", &job, 8, "outage").await;
        both.expect(other, "ann", "release SHOP tag", 0, "Released").await;
        both.expect(one, "ann", &job, 0, "MERGED").await;
        both.expect(other, "ann", &format!("set SHOP tag=v1 --sequence {}", number - 1), 7, "").await;
        both.assert_tag(&format!("v{number}"));
    }
    both.audit().await;
}

#[tokio::test]
#[ignore = "needs the released binary: make test-release"]
async fn the_release_obeys_a_split_and_a_lock_out() {
    let mut both = Both::new().await;
    both.expect(New, "olga", "partition split production --folder access/production/ -m review", 0, "").await;
    both.expect(New, "olga", "pause production -m review", 0, "").await;
    both.expect(New, "olga", "offboard bob@x.org -m left", 0, "is locked out").await;
    let new_edit = both.ask(New, "ann", "set SHOP worker.|tag=v2").await;
    both.run_servers(&[Old]).await;
    both.expect(Old, "bob", "grant bob@x.org db", 3, "locked out").await;
    let paused = both.ask(Old, "ann", "set SHOP tag=v41").await;
    both.expect(Old, "ann", "grant ann@x.org db --wait", 0, "MERGED").await;
    both.assert_tag("v40");
    both.expect(Old, "olga", "resume production -m reviewed", 0, "").await;
    for id in [new_edit, paused] {
        both.expect(Old, "ann", &format!("watch {id}"), 0, "MERGED").await;
    }
    both.assert_tag("v41");
    both.audit().await;
}

#[tokio::test]
#[ignore = "needs the released binary: make test-release"]
async fn the_release_revokes_the_entries_that_the_new_version_has_granted() {
    let mut both = Both::new().await;
    let team = "access/teams/core.yaml";
    both.journey.forge.push_as("dora", "main", &[(team, Some("members:\n- dora@x.org\n"))], "Add the team").await.expect("a push");
    let template = r#"entry_template={"path":"access/teams/{target_key}.yaml","at":["members"],"value":"{subject_id}"}"#;
    both.run_servers(&[New]).await;
    both.expect(New, "olga", &format!("partition set default --set {template} -m teams"), 0, "").await;
    both.expect(New, "ann", "grant ann@x.org core --wait", 0, "MERGED").await;
    both.expect(New, "olga", "pause -m rollback", 0, "").await;
    let waiting = both.ask(New, "bob", "grant bob@x.org core").await;
    both.run_servers(&[Old]).await;
    both.expect(Old, "olga", "resume -m rollback", 0, "").await;
    both.expect(Old, "bob", &format!("watch {waiting}"), 0, "MERGED").await;
    both.expect(Old, "ann", "revoke ann@x.org core --wait", 0, "MERGED").await;
    assert_eq!(both.journey.file_on_main(team).as_deref(), Some("members:\n- dora@x.org\n- bob@x.org"));
    both.audit().await;
}

#[tokio::test]
#[ignore = "needs the released binary: make test-release"]
async fn both_versions_change_a_file_in_turn_while_a_proposal_for_it_is_open() {
    let mut both = Both::new().await;
    both.migrate("--fence").await;
    both.expect(New, "olga", "rules on -m upgrade", 0, "").await;
    let proposal = both.ask(New, "cy", "set SHOP worker.|tag=v2 --sequence 7").await;
    // Each version lands its change alone, and then both run rounds.
    for (number, servers) in [(41, &[Old][..]), (42, &[New]), (43, &[Old]), (44, &[New, Old]), (45, &[Old, New])] {
        both.run_servers(servers).await;
        both.expect(servers[0], "ann", &format!("set SHOP tag=v{number} --sequence {number} --wait"), 0, "MERGED").await;
        both.expect(servers[0], "ann", &format!("set SHOP tag=v1 --sequence {}", number - 1), 7, "").await;
        both.assert_tag(&format!("v{number}"));
    }
    // Each version replaces the waiting change of the other.
    both.expect(Old, "olga", "pause -m upgrade", 0, "").await;
    let mut waiting = Vec::new();
    for (number, version) in [(46, Old), (47, New), (48, Old), (49, New)] {
        waiting.push(both.ask(version, "ann", &format!("set SHOP tag=v{number} --sequence {number}")).await);
    }
    both.expect(Old, "bob", &format!("approve {proposal} --yes"), 0, "APPROVED").await;
    both.expect(Old, "olga", "resume -m upgrade", 0, "").await;
    waiting.push(proposal);
    for id in waiting {
        for version in [Old, New] {
            both.expect(version, "olga", &format!("watch {id}"), 0, "MERGED").await;
        }
    }
    assert_eq!(both.journey.file_on_main(SHOP).as_deref(), Some("tag: v49\nworker: registry/worker:v2"));
    both.audit().await;
}

#[tokio::test]
#[ignore = "needs the released binary: make test-release"]
async fn the_new_version_orders_a_proposal_that_the_release_has_made_after_the_migration() {
    let mut both = Both::new().await;
    both.migrate("--fence").await;
    both.expect(New, "olga", "rules on -m upgrade", 0, "").await;
    let older = both.ask(Old, "cy", "set SHOP tag=v41 --sequence 41").await;
    let newer = both.ask(New, "cy", "set SHOP tag=v42 --sequence 42").await;
    both.expect(Old, "bob", &format!("approve {older} --yes"), 1, "").await;
    both.expect(Old, "bob", &format!("approve {newer} --yes"), 0, "APPROVED").await;
    both.expect(New, "cy", &format!("watch {newer}"), 0, "MERGED").await;
    both.assert_tag("v42");

    let before_hotfix = both.ask(Old, "cy", "set SHOP tag=v43 --sequence 43").await;
    both.expect(New, "ann", "set SHOP tag=hotfix --subject incident --wait", 0, "MERGED").await;
    both.call(New, New, "bob", &format!("approve {before_hotfix} --yes")).await;
    both.call(New, New, "cy", &format!("watch {before_hotfix}")).await;
    both.assert_tag("hotfix");
    both.audit().await;
}

#[tokio::test]
#[ignore = "needs the released binary: make test-release"]
async fn the_release_lands_the_batches_that_the_new_version_has_corrected() {
    let mut both = Both::new().await;
    both.run_servers(&[New]).await;
    both.expect(New, "olga", "partition set default --generated rendered/ -m bot", 0, "").await;
    both.require_review();
    let change = both.ask(New, "ann", "set SHOP tag=v41 --sequence 41").await;
    let opened = both.next_review(None).await;
    both.update_branch(&opened).await;
    let updated = both.next_review(Some(&opened)).await;
    both.push_generated_file(&updated).await;
    let generated = both.next_review(Some(&updated)).await;
    assert_eq!(generated.iid, opened.iid);
    both.run_servers(&[Old]).await;
    both.approve(&generated);
    both.expect(Old, "ann", &format!("watch {change}"), 0, "MERGED").await;
    both.assert_tag("v41");
    assert_eq!(both.journey.file_on_main(GENERATED).as_deref(), Some("image: shop:v41"));

    // A withdrawal takes the grant out of the batch, and then a newer value replaces the change.
    both.run_servers(&[New]).await;
    both.require_review();
    let (older, grant) = both.ask_for_tag_and_access(New).await;
    let opened = both.next_review(None).await;
    both.expect(New, "ann", &format!("withdraw {grant}"), 0, "WITHDRAWN").await;
    let reduced = both.next_review(Some(&opened)).await;
    let newer = both.ask(New, "ann", "set SHOP tag=v43 --sequence 43").await;
    let replaced = both.next_review(Some(&reduced)).await;
    both.run_servers(&[Old]).await;
    both.approve(&replaced);
    for id in [older, newer] {
        both.expect(Old, "ann", &format!("watch {id}"), 0, "MERGED").await;
    }
    both.expect(Old, "ann", &format!("watch {grant}"), 1, "WITHDRAWN").await;
    both.assert_tag("v43");
    assert!(!both.has_access("ann@x.org", "db"));
    both.audit().await;
}

#[tokio::test]
#[ignore = "needs the released binary: make test-release"]
async fn the_new_version_corrects_the_batches_of_the_release() {
    let mut both = Both::new().await;
    both.expect(New, "olga", "partition set default --generated rendered/ -m bot", 0, "").await;
    both.run_servers(&[Old]).await;
    both.require_review();
    let change = both.ask(Old, "ann", "set SHOP tag=v41 --sequence 41").await;
    let opened = both.next_review(None).await;
    both.run_servers(&[New]).await;
    both.push_generated_file(&opened).await;
    let generated = both.next_review(Some(&opened)).await;
    assert_eq!(generated.iid, opened.iid);
    both.approve(&generated);
    both.expect(New, "ann", &format!("watch {change}"), 0, "MERGED").await;
    both.assert_tag("v41");
    assert_eq!(both.journey.file_on_main(GENERATED).as_deref(), Some("image: shop:v41"));

    both.run_servers(&[Old]).await;
    both.require_review();
    let (change, grant) = both.ask_for_tag_and_access(Old).await;
    let opened = both.next_review(None).await;
    both.run_servers(&[New]).await;
    both.expect(New, "ann", &format!("withdraw {grant}"), 0, "WITHDRAWN").await;
    let reduced = both.next_review(Some(&opened)).await;
    both.approve(&reduced);
    both.expect(New, "ann", &format!("watch {change}"), 0, "MERGED").await;
    both.assert_tag("v42");
    assert!(!both.has_access("ann@x.org", "db"));
    both.audit().await;
}

#[tokio::test]
#[ignore = "needs the released binary: make test-release"]
async fn each_version_revokes_and_locks_out_under_a_name_that_the_other_has_linked() {
    let mut both = Both::new().await;
    for (name, one, other) in [("erin", Old, New), ("finn", New, Old)] {
        both.run_servers(&[one]).await;
        both.expect(one, name, &format!("grant {name}@x.org db --wait"), 0, "MERGED").await;
        both.expect(one, "olga", &format!("link {name}@x.org {name}-gh -m login"), 0, "linked").await;
        both.run_servers(&[other]).await;
        both.expect(other, "olga", &format!("offboard {name}-gh -m left"), 0, "has no access any more").await;
        assert!(!both.has_access(&format!("{name}@x.org"), "db"));
        both.expect(other, name, &format!("grant {name}@x.org db"), 3, "locked out").await;
    }
    both.audit().await;
}

#[tokio::test]
#[ignore = "needs the released binary: make test-release"]
async fn each_version_shows_and_rolls_back_the_values_of_the_other() {
    let mut both = Both::new().await;
    for (number, one, other) in [(41, New, Old), (42, Old, New)] {
        both.run_servers(&[one]).await;
        both.expect(one, "ann", &format!("set SHOP tag=v{number} --sequence {number} --wait"), 0, "MERGED").await;
        both.run_servers(&[other]).await;
        both.expect(other, "ann", "history SHOP", 0, &format!("v40\tv{number}")).await;
        both.expect(other, "olga", "pause -m upgrade", 0, "").await;
        let rollback = both.ask(other, "ann", "rollback SHOP tag --yes -m outage").await;
        both.run_servers(&[one]).await;
        both.expect(one, "olga", "resume -m upgrade", 0, "").await;
        both.expect(one, "ann", &format!("watch {rollback}"), 0, "MERGED").await;
        both.assert_tag("v40");
        both.expect(one, "ann", "release SHOP tag", 0, "Released").await;
    }
    both.audit().await;
}

#[tokio::test]
#[ignore = "needs the released binary: make test-release"]
async fn each_version_continues_after_the_moves_that_the_other_has_read() {
    let mut both = Both::new().await;
    let [mut app, mut team] = [SHOP.to_owned(), "access/teams/core.yaml".to_owned()];
    both.journey.forge.push_as("dora", "main", &[(team.as_str(), Some("members:\n- dora@x.org\n"))], "Add the team").await.expect("a push");
    let template = r#"entry_template={"path":"access/teams/{target_key}.yaml","at":["members"],"value":"{subject_id}"}"#;
    both.expect(New, "olga", &format!("partition set default --set {template} -m teams"), 0, "").await;
    both.expect(New, "ann", "set SHOP tag=v39 --hold --reason outage --wait", 0, "MERGED").await;

    for (old_name, name, one, other) in [("core", "base", New, Old), ("base", "staff", Old, New)] {
        both.run_servers(&[one]).await;
        both.expect(one, "ann", &format!("grant ann@x.org {old_name} --until 30d --wait"), 0, "MERGED").await;
        for (path, folder) in [(&mut app, "production"), (&mut team, "teams")] {
            let new_path = format!("access/{folder}/{name}.yaml");
            both.move_file(path, &new_path).await;
            *path = new_path;
        }
        until("the hold and the access under their new names", async || {
            let is_held = both.call(one, one, "olga", "holds").await.out.contains(&app);
            let is_listed = both.call(one, one, "olga", "accesses").await.out.contains(&format!("ann@x.org\t{name}"));
            (is_held && is_listed).then_some(())
        })
        .await;

        both.run_servers(&[other]).await;
        both.expect(other, "ann", &format!("set {app} tag=v41 --wait"), 8, "outage").await;
        both.expect(other, "ann", &format!("revoke ann@x.org {name} --wait"), 0, "MERGED").await;
        assert_eq!(both.journey.file_on_main(&team).as_deref(), Some("members:\n- dora@x.org"));
    }
    both.audit().await;
}

#[tokio::test]
#[ignore = "needs the released binary: make test-release"]
async fn each_command_changes_a_second_branch_through_the_server_of_the_other_version() {
    let mut both = Both::new().await;
    both.journey.forge.git(&["branch", "release", "main"]).expect("a branch");
    both.expect(Old, "olga", "partition set second --project acme/access --branch release --allow access/ -m new", 0, "").await;
    for (tag, command, server) in [("v41", New, Old), ("v42", Old, New)] {
        let set = both.call(command, server, "ann", &format!("set SHOP tag={tag} --target default-in:second --wait")).await;
        assert_eq!(set.code, Some(0), "{set:?}");
        let read = both.call(command, server, "ann", "get SHOP tag --target default-in:second").await;
        assert_eq!(read.out.trim_end(), tag, "{read:?}");
    }
    both.assert_tag("v40");
    both.audit().await;
}
