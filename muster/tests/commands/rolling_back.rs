//! `muster history` and `muster rollback`, and the values that other commands and the chat show.

use std::sync::Arc;
use std::time::Duration;

use local::gitlab::PipelinePlan;
use model::rules::FILE;
use muster_tests::deadline::until;
use muster_tests::journey::Journey;
use serde_json::{Value, json};

use crate::events::Receiver;
use crate::issuer::Issuer;
use crate::running::{Done, Server, muster, run};

const SHOP: &str = "access/apps/shop.yaml";
const RULES: &str = "rules:
  - {name: on-call, actions: change, targets: default, subjects: '*', paths: access/apps/, callers: 'person:olga@x.org', hold: true}
  - {name: reviewed, actions: change, targets: default, subjects: '*', paths: access/apps/, callers: 'person:ann@x.org', approvers: bob@x.org, hold: true}
  - {name: jobs, paths: access/apps/, except: access/apps/rbac.yaml, callers: 'person:job@x.org'}
";

struct Shop {
    journey: Journey,
    issuer: Arc<Issuer>,
    server: Server,
    chat: Receiver,
}

impl Shop {
    async fn new(text: &str) -> Self {
        let (journey, issuer, (chat, url)) = tokio::join!(Journey::new(), Issuer::start(), Receiver::start(&[]));
        journey.world.sql("UPDATE merge_partition SET gather_ms = 0", ()).await;
        journey.forge.push_as("dora", "main", &[(FILE, Some(RULES)), (SHOP, Some(text))], "Add the shop").await.expect("a push");
        journey.world.set_rules(RULES).await;
        let sign_in = [("JWT_ISSUER", issuer.url.as_str()), ("JWT_AUDIENCE", "muster"), ("PERSON_CLAIM", "email")];
        let server = Server::start(&journey, &[&sign_in[..], &[("NOTIFY_URL", url.as_str()), ("NOTIFY_FORM", "slack")]].concat()).await;
        Self { journey, issuer, server, chat }
    }

    /// FILE stands for the file of the shop, in the command and in what it must say.
    async fn expect(&self, person: &str, line: &str, code: i32, said: &str) -> Done {
        let line = line.replace("FILE", SHOP);
        let said = said.replace("FILE", SHOP);
        let mut command = muster(&line.split(' ').chain(["--url", &self.server.url]).collect::<Vec<_>>());
        command.current_dir("/").env("MUSTER_TOKEN", self.issuer.sign(&json!({ "sub": person, "email": format!("{person}@x.org") })));
        let done = run(command).await;
        assert!(done.code == Some(code) && (done.out.contains(&said) || done.err.contains(&said)), "{line}: {done:?}");
        done
    }

    async fn deploy(&self, values: &str) -> String {
        let merged = self.expect("job", &format!("set FILE {values} --wait --json"), 0, "").await.json();
        merged["operation_id"].as_str().expect("an id").to_owned()
    }

    async fn push(&self, text: &str) {
        self.journey.forge.push_as("dora", "main", &[(SHOP, Some(text))], "Repair").await.expect("a push");
    }

    fn text(&self) -> String {
        self.journey.file_on_main(SHOP).expect("the file")
    }

    async fn told(&self, words: &str) {
        let has = |message: &Value| message["text"].as_str().is_some_and(|text| text.contains(words));
        until(words, async || self.chat.taken().iter().any(has).then_some(())).await;
    }
}

#[tokio::test]
async fn an_unread_commit_makes_history_warn_and_stops_a_rollback() {
    let shop = Shop::new("tag: v1\n").await;
    shop.deploy("tag=v2").await;
    shop.journey.forge.inject(local::gitlab::Fault::bad_gateway("GET", "shop.yaml").times(u32::MAX));
    shop.push("tag: bad\n").await;

    // The history has a plan for the first line, and none for the second.
    for line in ["rollback FILE tag --yes", "rollback FILE --to bad --yes"] {
        shop.expect("olga", line, 5, "nothing was sent: Muster has not read the commits").await;
    }
    assert_eq!(shop.journey.world.count("place_mark WHERE holds = 1").await, 0);
    shop.expect("olga", "history FILE tag", 0, "may be out of date").await;
}

#[tokio::test]
async fn a_rollback_exits_5_until_it_has_read_an_unlisted_commit() {
    let shop = Shop::new("tag: v1\n").await;
    shop.deploy("tag=v2").await;
    shop.expect("olga", "rollback FILE --dry-run", 0, "v2 → v1").await;

    let before = shop.journey.forge.git(&["rev-parse", "main"]).expect("a head");
    for query in [format!("from={before}"), "/repository/tree".to_owned()] {
        shop.journey.forge.inject(local::gitlab::Fault::bad_gateway("GET", &query).times(u32::MAX));
    }
    shop.push("tag: v3\n").await;
    until("a position without a list", async || {
        pipeline::branch::follow_all(&shop.journey.relay).await;
        (shop.journey.world.count("unread_work").await > 0).then_some(())
    })
    .await;
    shop.expect("olga", "rollback FILE --dry-run", 5, "nothing was sent: Muster has not read the commits").await;

    shop.journey.forge.clear_faults();
    shop.expect("olga", "rollback FILE --dry-run", 0, "v3 → v2").await;
}

#[tokio::test]
async fn a_failed_rollback_stops_jobs_and_the_next_one_sends_the_same_value() {
    let shop = Shop::new("tag: v1\n").await;
    shop.deploy("tag=v2 --sequence 2").await;
    shop.journey.forge.set_pipeline(PipelinePlan::fail(Duration::ZERO));
    let failed = shop.expect("olga", "rollback FILE --yes --wait", 1, "run `muster rollback` again").await;
    let id = failed.err.split_once("To end the hold: muster release ").expect("a command").1.trim();
    for command in ["why", "show"] {
        shop.expect("olga", &format!("{command} {id}"), 0, "Its hold stays").await;
    }
    assert_eq!(shop.expect("olga", "holds --json", 0, "").await.json()[0]["has_failed"], true);

    shop.journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
    shop.expect("job", "set FILE tag=v3 --sequence 3 --wait", 8, "is held by olga@x.org").await;
    shop.expect("olga", "rollback FILE --yes --wait", 0, "FILE tag v2 → v1").await;
    assert_eq!(shop.text(), "tag: v1");
    shop.expect("olga", &format!("why {id}"), 0, "CLOSED").await;
    assert_eq!(shop.expect("olga", "holds", 0, "").await.out.lines().count(), 1);
}

#[tokio::test]
async fn the_command_in_the_message_of_a_failed_hold_lets_the_next_job_land() {
    let shop = Shop::new("tag: v1\n").await;
    shop.journey.forge.set_pipeline(PipelinePlan::fail(Duration::ZERO));
    let failed = shop.expect("olga", "set FILE tag=fix --hold --wait", 1, "send the change again with --hold").await;
    shop.journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));

    let release = failed.err.split_once("To end the hold: muster ").expect("a command").1.trim();
    shop.expect("olga", release, 0, "Released FILE: tag").await;
    shop.deploy("tag=v3 --sequence 3").await;
    assert_eq!(shop.text(), "tag: v3");
}

#[tokio::test]
async fn each_rollback_goes_further_back_and_holds_the_key() {
    let shop = Shop::new("tag: v1\n").await;
    shop.deploy("tag=v2 --sequence 2").await;
    shop.push("tag: hotfix\n").await;
    let bad = shop.deploy("tag=v3 --sequence 3 -m release").await;
    shop.expect("job", &format!("show {bad}"), 0, "FILE tag hotfix → v3").await;
    shop.told(" · hotfix → v3` is MERGED").await;
    let history = shop.expect("job", "history FILE tag", 0, "").await.out;
    let cells: Vec<Vec<&str>> = history.lines().map(|line| line.split('\t').skip(2).take(5).collect()).collect();
    assert_eq!(
        cells,
        [["hotfix", "v3", "job@x.org", "release", "3"], ["v2", "hotfix", "dora", "", ""], ["v1", "v2", "job@x.org", "", "2"]]
    );
    let commit = shop.journey.forge.git(&["rev-parse", "main"]).expect("a head");
    assert!(history.contains(&format!("{bad}\t{commit}\n")), "{history}");

    shop.expect("eve", "history FILE", 4, "or you may not read this file").await;
    shop.expect("eve", &format!("rollback {bad} --yes"), 4, "or you may not read its files").await;
    shop.expect("olga", &format!("rollback {} --yes", &bad[bad.len() - 5..]), 2, "last 8 characters").await;
    for line in ["rollback FILE --dry-run", "rollback FILE --yes"] {
        shop.expect("job", line, 3, "hold").await;
    }
    shop.expect("olga", "rollback FILE", 2, "FILE tag v3 → hotfix (v3 was merged ").await;
    for value in ["hotfix", "v2", "v1"] {
        let line = format!("rollback FILE tag --yes --wait --json --key to-{value}");
        let first = shop.expect("olga", &line, 0, "MERGED").await.json();
        assert_eq!(shop.expect("olga", &line, 0, "sent before").await.json()["operation_id"], first["operation_id"]);
        assert_eq!(shop.text(), format!("tag: {value}"));
    }
    shop.expect("olga", "rollback FILE --yes", 4, "no earlier value for FILE to which it can return; it skips those that were rolled back")
        .await;
    shop.expect("job", "set FILE tag=v4 --sequence 4", 8, "is held by olga@x.org").await;
    shop.expect("olga", "rollback FILE --to v9 --yes", 4, "does not have this value").await;
    shop.expect("olga", "rollback FILE --to v3 --dry-run", 0, "FILE tag v1 → v3").await;

    shop.expect("olga", "rollback FILE --to v3 --yes --key to-v2", 1, "a new key (command line: --key)").await;
    shop.push("tag: repaired\n").await;
    // A rollback waits only some seconds for a read that the sweep has begun.
    let is_read = async || {
        let world = &shop.journey.world;
        world.count("value_change WHERE new_value LIKE '%repaired%'").await > 0 && world.count("unread_work").await == 0
    };
    until("the recorded commit", async || is_read().await.then_some(())).await;
    shop.expect("olga", "rollback FILE --yes --wait", 0, "FILE tag repaired → v1").await;
    assert_eq!(shop.expect("olga", "release FILE", 0, "Released").await.out.matches("Released").count(), 1);
    shop.deploy("tag=v5 --sequence 5").await;
}

#[tokio::test]
async fn a_value_that_only_people_have_set_is_rolled_back_also_after_its_file_has_moved() {
    const MOVED: &str = "access/apps/store.yaml";
    let shop = Shop::new("imageTag: 'v1'\nreplicas: 2\n").await;
    shop.push("imageTag: v2\nreplicas: 3\n").await;
    shop.expect("olga", "rollback FILE replicas --yes --wait", 0, "FILE replicas 3 → 2").await;
    let files = [(SHOP, None), (MOVED, Some("imageTag: v2\nreplicas: 2\n"))];
    shop.journey.forge.push_as("dora", "main", &files, "Rename").await.expect("a push");
    shop.expect("olga", &format!("rollback {MOVED} imageTag --yes --wait"), 0, "imageTag v2 → v1").await;
    assert_eq!(shop.journey.file_on_main(MOVED).as_deref(), Some("imageTag: 'v1'\nreplicas: 2"));
    shop.expect("job", &format!("set {MOVED} replicas:=3"), 8, "is held by olga@x.org").await;
    shop.expect("olga", "rollback FILE --yes", 4, "FILE").await;
}

#[tokio::test]
async fn a_release_is_rolled_back_as_a_whole_and_its_approver_reads_the_present_value() {
    let before = "tag: v1\nratio: 1.10\nreplicas: 2";
    let shop = Shop::new(&format!("{before}\n")).await;
    let release = shop.deploy("tag=v2 ratio:=2.50 feature:=true --create").await;
    let other = shop.deploy("replicas:=3").await;
    shop.expect("olga", &format!("rollback {release} --yes --wait"), 0, "ratio 2.50 → 1.10").await;
    assert_eq!(shop.text(), before.replace("replicas: 2", "replicas: 3"));
    shop.expect("olga", &format!("rollback {release} --yes"), 4, "cannot be rolled back as a whole").await;
    shop.expect("olga", &format!("rollback {other} replicas"), 2, "name the file").await;
    shop.expect("olga", "rollback FILE --dry-run", 0, "for FILE replicas 3 → 2\n").await;

    let propose = async |value: &str| {
        let opened = shop.expect("ann", &format!("set FILE replicas:={value} --json"), 0, "").await.json();
        let id = opened["proposal_id"].as_str().expect("a proposal").to_owned();
        // A read notes the head first, then moves the position, and records the commits of others last.
        let head = shop.journey.forge.git(&["rev-parse", "main"]).expect("a head");
        let noted =
            format!("place_mark m, branch_position p WHERE m.operation_id = '{id}' AND m.head_sha IS NOT NULL AND p.head_sha = '{head}'");
        until("the noted head", async || (shop.journey.world.count(&noted).await == 1).then_some(())).await;
        until("the recorded commits", async || (shop.journey.world.count("unread_work").await == 0).then_some(())).await;
        id
    };
    let first = propose("4").await;
    shop.expect("bob", &format!("approve {first}"), 2, "FILE replicas 3 → 4 (3 was merged ").await;
    shop.told("replicas · 3 → 4`, requested by ann@x.org").await;
    shop.push(&format!("{}\n", before.replace("replicas: 2", "replicas: 7"))).await;
    let second = propose("5").await;
    shop.expect("ann", &format!("show {second}"), 0, "FILE replicas 7 → 5 (7 was merged ").await;
    shop.expect("bob", "history FILE replicas", 0, "replicas\t2\t3\t").await;
    shop.expect("ann", "rollback FILE replicas --dry-run", 0, "would wait for an approval").await;
    let sent = shop.expect("ann", "rollback FILE replicas --yes --key once", 0, "The hold begins only with the approval").await;
    assert!(sent.out.contains("not done yet"), "{sent:?}");
    let again = shop.expect("ann", "rollback FILE replicas --yes --key once --json", 0, "sent before").await.json();
    let id = again["proposal_id"].as_str().expect("a proposal");
    shop.expect("bob", &format!("approve {id} --yes"), 0, "").await;
    shop.expect("ann", &format!("watch {id}"), 0, "MERGED").await;
    assert_eq!(shop.text(), before.replace("replicas: 2", "replicas: 3"));
}

#[tokio::test]
async fn a_rollback_restores_every_byte_or_sends_nothing() {
    let before = "mode: 0644\ndebug: no\ngone: 'x' # why\nimage: {tag: v1, digest: aa}\nlist:\n- b # first\n- a\nenv:\n- name: A\n  value: 1\n- name: C";
    let shop = Shop::new(&format!("{before}\n")).await;
    let blob = || shop.journey.forge.git(&["rev-parse", "main:access/apps"]).expect("the folder");
    let start = blob();
    let keys = r#"mode:=256 debug:=true gone- list[-]=b list[+]=c env[name=B].value=y env[-]:={"name":"A"}"#;
    let release = shop.deploy(&format!("{keys} access/apps/new.yaml image.tag=v1 --create")).await;
    shop.deploy("image.tag=v2 image.digest=bb").await;
    shop.expect("olga", "rollback FILE list --dry-run", 0, "list[b] (none) → b; FILE list[c] c → (none)").await;
    shop.expect("olga", &format!("rollback {release} --yes --wait"), 0, "MERGED").await;
    for end in ["--dry-run", "--to v1 --dry-run", "--yes --wait"] {
        shop.expect("olga", &format!("rollback FILE image.tag {end}"), 0, "image.tag v2 → v1; FILE image.digest bb → aa").await;
    }
    assert_eq!((shop.text().as_str(), blob()), (before, start));

    // Only the files show that this rollback would be rejected.
    shop.push("image: &shared {tag: v9, digest: aa}\nworker: *shared\n").await;
    let requests = shop.journey.world.count("operation").await;
    for end in ["--dry-run", "--yes"] {
        shop.expect("olga", &format!("rollback FILE image.tag {end}"), 1, "nothing was sent").await;
    }
    assert_eq!(shop.journey.world.count("operation").await, requests);
}

#[tokio::test]
async fn a_rollback_asks_after_a_revert_and_passes_over_a_deleted_file() {
    let shop = Shop::new("tag: v1\nreplicas: 2\n").await;
    shop.deploy("tag=v2").await;
    shop.push("tag: v2\nreplicas: 4\n").await;
    let asked = shop.expect("olga", "rollback FILE --yes", 2, "muster rollback FILE replicas").await;
    assert!(asked.err.lines().nth(2).is_some_and(|first_choice| first_choice.ends_with(" tag")), "{asked:?}");
    shop.expect("olga", "rollback FILE tag --dry-run", 0, "tag v2 → v1").await;
    shop.push("tag: v2\nreplicas: 2\n").await;
    shop.deploy("replicas:=10").await;
    shop.push("tag: v2\nreplicas: 2\n").await;
    let asked = shop.expect("olga", "rollback FILE --yes", 2, "replicas 2 → 10\n    muster rollback FILE replicas --to 10").await;
    assert!(asked.err.contains(" tag --to v1"), "{asked:?}");
    let undone = shop.expect("olga", "rollback FILE replicas --to 10 --yes --wait --json", 0, "MERGED").await.json();
    shop.expect("olga", &format!("rollback {} --dry-run", undone["operation_id"].as_str().expect("an id")), 0, "undoes a rollback").await;

    shop.journey.forge.push_as("dora", "main", &[(SHOP, None)], "Remove").await.expect("a push");
    shop.expect("olga", "rollback FILE --yes", 1, "was deleted").await;
    shop.push("tag: v3\nreplicas: 10\n").await;
    shop.expect("olga", "rollback FILE --dry-run", 0, "for FILE tag v3 → v2\n").await;
}

#[tokio::test]
async fn the_name_of_an_image_returns_with_its_tag_if_one_commit_has_changed_both() {
    for (form, key) in [("image:\n  repository: NAME\n  tag: TAG\n", "image.tag"), ("image: NAME:TAG\n", "image.|tag")] {
        let file = |name: &str, tag: &str| form.replace("NAME", name).replace("TAG", tag);
        let shop = Shop::new(&file("old", "v1")).await;
        shop.deploy(&format!("{key}=v2")).await;
        shop.push(&file("new", "y1")).await;
        shop.deploy(&format!("{key}=y2")).await;

        shop.expect("olga", "rollback FILE --yes --wait", 0, "y2 → y1").await;
        assert_eq!(shop.text(), file("new", "y1").trim_end());

        shop.expect("olga", &format!("rollback FILE {key} --to v1 --dry-run"), 0, "new → old").await;
        shop.expect("olga", "rollback FILE --yes --wait", 0, "new → old").await;
        assert_eq!(shop.text(), file("old", "v2").trim_end());

        shop.expect("olga", "rollback FILE --yes --wait", 0, "v2 → v1").await;
        assert_eq!(shop.text(), file("old", "v1").trim_end());
    }
}

#[tokio::test]
async fn a_name_that_has_changed_without_its_tag_is_not_rolled_back() {
    let shop = Shop::new("image: {repository: old, tag: v1}\n").await;
    shop.deploy("image.tag=v2").await;
    shop.push("image: {repository: mirror, tag: v2}\n").await;
    shop.expect("olga", "rollback FILE image.tag --dry-run", 0, "for FILE image.tag v2 → v1\n").await;

    shop.push("image: {repository: new, tag: y1}\n").await;
    shop.expect("olga", "get FILE image.tag", 0, "y1").await;
    shop.push("image: {repository: newer, tag: y1}\n").await;
    shop.expect("olga", "rollback FILE image.tag --yes", 1, "has changed image.repository with the tag").await;
}

#[tokio::test]
async fn a_short_rule_allows_a_new_file_of_its_folder_but_not_its_exception() {
    let shop = Shop::new("tag: v1\n").await;
    shop.expect("job", "set access/apps/new.yaml tag=v1 --create --wait", 0, "MERGED").await;
    shop.expect("job", "set access/apps/rbac.yaml admin=job --create", 3, "it has access/apps/rbac.yaml in except").await;
    shop.expect("job", "get access/apps/rbac.yaml admin", 3, "").await;
}

#[tokio::test]
async fn each_command_names_the_new_path_of_a_moved_file() {
    let store = "access/apps/store.yaml";
    let shop = Shop::new("tag: v1\n").await;
    shop.deploy("tag=v2").await;
    shop.journey.forge.push_as("dora", "main", &[(SHOP, None), (store, Some("tag: v2\n"))], "Move").await.expect("a push");

    let moved = format!("FILE has moved to {store}");
    shop.expect("job", "get FILE tag", 4, &moved).await;
    shop.expect("job", "history FILE", 4, &moved).await;
    shop.expect("job", &format!("history {store}"), 0, &moved).await;
    shop.expect("olga", "release FILE", 4, &format!("has moved to {store}")).await;
    shop.expect("job", "set FILE tag=v3 --wait", 1, &moved).await;
    shop.expect("job", "set FILE tag=v4 --create --wait", 1, "another file at the old path, commit it by hand").await;
}

#[tokio::test]
async fn a_map_and_a_secret_return_from_git_and_are_not_shown() {
    let before = "password: 'hunter1' # old\nimage:\n  tag: v1\n  # ours\n  name: shop\nhosts: [a]";
    let shop = Shop::new(&format!("{before}\n")).await;
    let map = r#"image:={"tag":"v2"} --was image:={"tag":"v1","name":"shop"}"#;
    shop.expect("job", &format!("set FILE password=hunter2 hosts[+]=a {map} --wait"), 0, "left out: FILE: hosts[a]").await;
    let deployed = shop.text();
    let commit = shop.journey.forge.git(&["rev-parse", "main"]).expect("a head");
    shop.deploy("image.tag=v3").await;
    shop.push(&(shop.text().replace("hunter2", "hunter3") + "\n")).await;
    shop.expect("olga", "rollback FILE --dry-run", 0, "for FILE password (not shown)\n").await;
    for (options, text) in [(format!("--to commit:{commit:.8} --key one"), deployed.as_str()), ("--key two".to_owned(), before)] {
        for said in ["FILE password (not shown)", "sent before"] {
            let done = shop.expect("olga", &format!("rollback FILE {options} --yes --wait"), 0, said).await;
            assert!(!format!("{done:?}").contains("hunter"), "{done:?}");
            assert_eq!(shop.text(), text);
        }
    }
    assert_eq!(shop.journey.world.count("operation_content WHERE content LIKE '%hunter1%'").await, 0);
    assert!(shop.journey.forge.merge_requests().iter().all(|one| !one.description.contains("hunter")));
}

#[tokio::test]
async fn two_selectors_that_may_mean_one_item_are_both_named_with_the_cure() {
    let shop = Shop::new("sources:\n- {chart: redis, at: v1}\n- {ref: values, at: v1}\n").await;
    shop.deploy("sources[chart=redis].at=v900 --sequence 900").await;
    let line = "set FILE sources[ref=values].at=v12 --sequence 12";
    shop.expect("job", line, 1, "whether sources[ref=values].at and sources[chart=redis].at are the same place").await;
    shop.expect("job", line, 1, "(command line: --subject NAME)").await;
    shop.expect("job", &format!("{line} --subject values --wait"), 0, "MERGED").await;
    shop.expect("olga", "set FILE sources[chart=redis].at=v1 --hold", 0, "").await;
    shop.expect("job", line, 8, "select both in the same way").await;
}

#[tokio::test]
async fn the_rollback_of_a_request_keeps_its_target() {
    let shop = Shop::new("tag: v1\n").await;
    let rules = "rules: [{name: on-call, actions: change, targets: shop, subjects: '*', paths: access/apps/, callers: 'person:olga@x.org', hold: true}]";
    shop.journey.forge.push_as("dora", "main", &[(FILE, Some(rules))], "Name the target").await.expect("a push");
    shop.journey.world.set_rules(rules).await;
    let merged = shop.expect("olga", "set FILE tag=v2 --target shop --wait --json", 0, "").await.json();
    let request = merged["operation_id"].as_str().expect("an id");

    shop.expect("olga", &format!("rollback {request} --yes --wait"), 0, "").await;

    assert_eq!((shop.text().as_str(), shop.journey.world.count("operation WHERE target_key = 'shop'").await), ("tag: v1", 2));
}
