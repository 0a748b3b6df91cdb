//! `muster deploys` and `muster promote`.

mod app_version;
mod by_name;
mod charts;
mod doubts;
mod earlier;
mod folders;
mod growth;
mod holds;
mod inherited;
mod layouts;
mod one_sided;
mod rendered;
mod shown;
mod slips;
mod sources;
mod together;
mod underway;
mod unlisted;

use std::sync::Arc;

use local::gitlab::PipelineStatus;
use model::rules::FILE;
use muster_tests::journey::Journey;
use serde_json::json;

use crate::issuer::Issuer;
use crate::running::{Done, Server, muster, run};

const RULES: &str = "rules:
  - {name: on-call, actions: change, targets: default, subjects: '*', paths: [envs/, apps/], callers: 'person:olga@x.org', hold: true}
  - {name: reviewed, actions: change, targets: default, subjects: '*', paths: envs/, callers: 'person:ann@x.org', approvers: bob@x.org}
  - {name: asked, paths: envs/, callers: 'person:di@x.org', approvers: bob@x.org, hold: true}
  - {name: cart, actions: change, targets: default, subjects: '*', paths: [envs/prod/cart/, envs/staging/cart/], callers: 'person:cy@x.org'}
";
const DIRECTION: &str = "--from staging --to prod";

struct Shop {
    journey: Journey,
    issuer: Arc<Issuer>,
    server: Server,
}

/// `prod/cart` is the file of that service.
fn path(service: &str) -> String {
    format!("envs/{service}/values.yaml")
}

impl Shop {
    async fn new(files: &[(&str, &str)]) -> Self {
        Self::with_settings(files, &[]).await
    }

    async fn with_settings(files: &[(&str, &str)], settings: &[(&str, &str)]) -> Self {
        let (journey, issuer) = tokio::join!(Journey::new(), Issuer::start());
        journey.world.sql(r#"UPDATE merge_partition SET allowed_prefixes = '["access/", "apps/", "envs/"]'"#, ()).await;
        journey.forge.push_as("dora", "main", &[(FILE, Some(RULES))], "Add the rules").await.expect("a push");
        journey.world.set_rules(RULES).await;
        let sign_in = [("JWT_ISSUER", issuer.url.as_str()), ("JWT_AUDIENCE", "muster"), ("PERSON_CLAIM", "email")];
        let operators = [("OPERATOR_CLAIM", "sub"), ("OPERATOR_VALUE", "olga")];
        let server = Server::start(&journey, &[&sign_in[..], &operators[..], settings].concat()).await;

        let shop = Self { journey, issuer, server };
        for (service, text) in files {
            shop.push(service, text).await;
        }
        shop.expect("olga", "adopt -m setup", 0, "").await;
        shop
    }

    async fn push(&self, service: &str, text: &str) {
        self.journey.forge.push_as("dora", "main", &[(path(service).as_str(), Some(text))], "By hand").await.expect("a push");
    }

    /// One commit with these paths.
    async fn commit(&self, files: &[(&str, &str)]) {
        let files: Vec<_> = files.iter().map(|(path, text)| (*path, Some(*text))).collect();
        self.journey.forge.push_as("dora", "main", &files, "By hand").await.expect("a push");
    }

    /// Runs the command that a promotion has printed to undo itself.
    async fn undo(&self, promoted: &Done) {
        let command = promoted.out.split_once("muster rollback ").expect("a command").1.lines().next().expect("a line");
        self.expect("olga", &format!("rollback {command} --yes --wait"), 0, "").await;
    }

    fn text(&self, service: &str) -> String {
        self.journey.file_on_main(&path(service)).unwrap_or_default()
    }

    async fn run(&self, person: &str, line: &str) -> Done {
        let mut command = muster(&line.split(' ').chain(["--url", &self.server.url]).collect::<Vec<_>>());
        let claims = json!({ "sub": person, "email": format!("{person}@x.org") });
        command.current_dir("/").env("MUSTER_TOKEN", self.issuer.sign(&claims));
        run(command).await
    }

    async fn expect(&self, person: &str, line: &str, code: i32, said: &str) -> Done {
        let done = self.run(person, line).await;
        assert!(done.code == Some(code) && (done.out.contains(said) || done.err.contains(said)), "{line}: {done:?}");
        done
    }

    /// Returns the ID of the request.
    async fn send(&self, person: &str, line: &str) -> String {
        let sent = self.expect(person, &format!("{line} --json"), 0, "").await;
        sent.json()["operation_id"].as_str().expect("an ID").to_owned()
    }

    /// Returns the ID of the promotion.
    async fn promotion(&self, person: &str, words: &str) -> String {
        let sent = self.promote(person, &format!("{words} --yes --json"), 0, "").await;
        sent.json()["promotion_id"].as_str().expect("an ID").to_owned()
    }

    async fn promote(&self, person: &str, words: &str, code: i32, said: &str) -> Done {
        self.expect(person, &format!("promote {words} {DIRECTION}"), code, said).await
    }
}

#[tokio::test]
async fn a_misspelled_path_names_only_a_file_that_the_rule_allows() {
    let shop = Shop::new(&[("prod/cart", "tag: v1\n"), ("prod/mail", "tag: v1\n")]).await;
    let rules = "rules:
  - {name: on-call, paths: envs/, callers: 'person:olga@x.org'}
  - {name: short, paths: 'envs/prod/*/*.yml', callers: 'person:cy@x.org'}
";
    shop.commit(&[(FILE, rules)]).await;
    shop.journey.world.set_rules(rules).await;

    // The pause puts both requests into one round.
    shop.expect("olga", "pause -m wait", 0, "").await;
    let of_olga = shop.send("olga", "set envs/prod/cart/values.yml tag=v2").await;
    let of_cy = shop.send("cy", "set envs/prod/mail/values.yml tag=v2").await;
    shop.expect("olga", "resume -m go", 0, "").await;

    shop.expect("olga", &format!("watch {of_olga}"), 1, "Did you mean envs/prod/cart/values.yaml?").await;
    let rejected = shop.expect("cy", &format!("watch {of_cy}"), 1, "the file does not exist").await;
    assert!(!rejected.out.contains("values.yaml") && !rejected.err.contains("values.yaml"), "{rejected:?}");
}

#[tokio::test]
async fn a_request_from_before_the_rules_learns_no_name_of_a_file() {
    let shop = Shop::new(&[("prod/cart", "tag: v1\n")]).await;
    shop.expect("olga", "pause -m wait", 0, "").await;
    shop.expect("olga", "rules off -m start", 0, "").await;
    let request = shop.send("cy", "set envs/prod/cart/values.yml tag=v2").await;

    shop.journey.world.set_rules(RULES).await;
    shop.expect("olga", "resume -m go", 0, "").await;
    let rejected = shop.expect("olga", &format!("watch {request}"), 1, "the file does not exist").await;
    assert!(!rejected.out.contains("values.yaml") && !rejected.err.contains("values.yaml"), "{rejected:?}");
}

#[tokio::test]
async fn adopt_also_records_the_versions_of_a_partition_that_was_split_off() {
    let shop = Shop::new(&[]).await;
    shop.commit(&[("more/staging/cart.yaml", "imageTag: v2\n"), ("more/prod/cart.yaml", "imageTag: v1\n")]).await;
    // Muster reads the commit while no partition has its files.
    shop.expect("olga", "adopt -m read", 0, "").await;
    shop.expect("olga", "partition set default --allow access/ --allow more/ -m more", 0, "").await;
    shop.expect("olga", "partition split prod --folder more/prod/ -m review", 0, "").await;

    shop.expect("olga", "adopt --partition default --dry-run -m one", 0, "would record 1 version").await;
    shop.expect("olga", "adopt -m all", 0, "Recorded 2 versions").await;
}

#[tokio::test]
async fn a_rollback_that_is_sent_twice_leaves_nothing_to_correct() {
    let shop = Shop::new(&[("prod/cart", "imageTag: v1\n")]).await;
    let file = path("prod/cart");
    shop.expect("olga", &format!("set {file} imageTag=v2 --wait"), 0, "").await;
    shop.expect("olga", "pause -m wait", 0, "").await;
    let first = shop.send("olga", &format!("rollback {file} --yes")).await;
    shop.send("olga", &format!("rollback {file} --yes")).await;
    shop.expect("olga", "resume -m go", 0, "").await;

    shop.expect("olga", &format!("watch {first}"), 7, "").await;
    assert_eq!(shop.text("prod/cart"), "imageTag: v1");
    shop.expect("olga", &format!("show {first}"), 0, "You need not do anything").await;
    shop.expect("olga", &format!("show {first} --json"), 0, "You need not do anything: each of its keys has the same value or a later one")
        .await;
}

#[tokio::test]
async fn the_advice_for_a_used_number_lands_the_new_value() {
    let shop = Shop::new(&[("prod/cart", "imageTag: v1\n")]).await;
    let set = |words: &str| format!("set {} {words}", path("prod/cart"));
    shop.expect("olga", &set("imageTag=v2 --sequence 2 --wait"), 0, "").await;
    shop.expect("olga", &set("imageTag=v1 --wait"), 0, "").await;

    let request = shop.send("olga", &set("imageTag=v2-fix --sequence 2")).await;
    shop.expect("olga", &format!("watch {request}"), 7, "").await;
    shop.expect("olga", &format!("show {request}"), 0, "send the change again with --overwrite.").await;
    shop.expect("olga", &format!("show {request} --json"), 0, "with overwrite and a new Idempotency-Key").await;

    shop.expect("olga", &set("imageTag=v2-fix --sequence 2 --overwrite --wait"), 0, "").await;
    assert_eq!(shop.text("prod/cart"), "imageTag: v2-fix");
}

#[tokio::test]
async fn a_request_that_waits_for_more_requests_gets_no_estimate() {
    let shop = Shop::new(&[("prod/cart", "imageTag: v1\n")]).await;
    let file = path("prod/cart");
    shop.expect("olga", &format!("set {file} imageTag=v2 --wait"), 0, "").await;
    shop.expect("olga", "partition set default --set min_requests=50 --set max_wait_s=3600 -m gather", 0, "").await;

    let request = shop.send("olga", &format!("set {file} imageTag=v3")).await;
    let waits = shop.expect("olga", &format!("show {request} --json"), 0, "").await.json()["waits"].clone();
    assert_eq!(waits["reason"], "a round begins when 50 requests wait, or when one has waited for 3600 s", "{waits}");
    assert!(waits["about_s"].is_null(), "{waits}");

    // A hold does not wait for them.
    shop.expect("olga", &format!("rollback {file} --yes --wait"), 0, "").await;
}

#[tokio::test]
async fn the_services_that_differ_are_promoted_in_one_merge_request() {
    let shop = Shop::new(&[
        ("staging/cart", "image:\n  repository: a/cart\n  tag: 1.10\nreplicas: 1\n"),
        ("prod/cart", "image:\n  repository: b/cart\n  tag: 1.9 # approved\nreplicas: 5\n"),
        ("staging/mail", "image: mail:v2\n"),
        ("prod/mail", "image: mail:v1\n"),
        ("staging/new", "image: new:v1\n"),
    ])
    .await;
    let listed = shop.expect("olga", "deploys mail --differing", 0, "").await.out;
    let lines: Vec<&str> = listed.lines().map(str::trim_end).collect();
    assert_eq!(
        lines,
        [
            "mail\tstaging\tv2\tenvs/staging/mail/values.yaml\timage.|tag",
            "mail\tprod\tv1\tenvs/prod/mail/values.yaml\timage.|tag\tdiffers from staging"
        ]
    );

    shop.promote("olga", "crat", 4, "the closest names are: cart, ").await;
    shop.expect("olga", "promote cart --from staging --to production", 4, "the closest names are: prod, staging").await;
    shop.promote("olga", "new --yes", 4, "new: prod lacks envs/prod/new/values.yaml").await;
    shop.promote("olga", "--all", 2, "add --yes").await;
    shop.promote("olga", "cart --dry-run", 0, "image.repository is a/cart in staging, and b/cart in prod").await;
    shop.promote("ann", "cart --dry-run", 0, "cart would wait for an approval").await;
    assert_eq!(shop.journey.world.count("operation").await + shop.journey.world.count("proposal").await, 0);

    // Neither the plan nor its candidates show a service that the caller may not read.
    let hidden = shop.promote("cy", "--all --dry-run --json", 0, "cart").await;
    assert!(!hidden.out.contains("mail"), "{hidden:?}");
    assert!(shop.promote("cy", "mail", 4, "").await.err.ends_with("the closest names are: cart\n"));
    shop.promote("eve", "--all", 4, "no service that you may read").await;

    // No round may start between the two admissions.
    shop.journey.world.sql("UPDATE merge_partition SET min_requests = 2, max_wait_s = 3600", ()).await;
    let done = shop.promote("olga", "--all --yes --wait --json -m release", 0, "cart/values.yaml image.tag 1.9 → 1.10").await.json();
    let services = done["services"].as_array().expect("a list");
    let results: Vec<_> = services.iter().map(|one| json!([one["service"], one["state"], one["merged"]["status"]])).collect();
    assert_eq!(json!(results), json!([["cart", "ready", "MERGED"], ["mail", "ready", "MERGED"], ["new", "missing", null]]));
    assert_eq!(shop.journey.forge.merge_requests().len(), 1);
    assert_eq!(shop.text("prod/cart"), "image:\n  repository: b/cart\n  tag: 1.10 # approved\nreplicas: 5");
    assert_eq!([shop.text("prod/mail"), shop.text("prod/new")], ["image: mail:v2", ""]);

    assert_eq!(shop.expect("olga", "deploys --differing", 0, "").await.out, "");
    shop.promote("olga", "cart", 0, "There is nothing to promote").await;
}

#[tokio::test]
async fn a_service_that_was_pushed_a_moment_ago_is_found() {
    let shop = Shop::new(&[]).await;
    shop.push("staging/cart", "imageTag: v2\n").await;
    shop.push("prod/cart", "imageTag: v1\n").await;
    shop.promote("cy", "cart --dry-run", 0, "imageTag v1 → v2").await;

    shop.push("staging/mail", "imageTag: v5\n").await;
    shop.expect("ann", "deploys mail", 0, "mail\tstaging\tv5").await;
    shop.expect("ann", "deploys mial", 4, "the closest names are: mail").await;
    shop.expect("eve", "deploys mail", 4, "that you may read").await;
}

#[tokio::test]
async fn the_version_of_a_database_is_a_setting_and_stays() {
    let production = "imageTag: v1\npostgres:\n  version: pg14\n";
    let shop = Shop::new(&[("staging/cart", production), ("prod/cart", production)]).await;
    shop.expect("olga", &format!("set {} imageTag=v2 postgres.version=pg16 --wait", path("staging/cart")), 0, "").await;

    shop.promote("olga", "cart --yes --wait", 0, "Note: postgres.version is a setting").await;
    assert_eq!(shop.text("prod/cart"), "imageTag: v2\npostgres:\n  version: pg14");
}

#[tokio::test]
async fn a_promotion_keeps_a_value_that_the_destination_has_got_since() {
    let shop = Shop::new(&[("staging/cart", "imageTag: v2\n"), ("prod/cart", "imageTag: v1\n")]).await;
    let sent = shop.promote("ann", "cart --yes --json --key release-7", 0, "").await.json();
    let again = shop.promote("ann", "cart --yes --json --key release-7", 0, "").await.json();
    let [proposal, same] = [&sent, &again].map(|answer| answer["services"][0]["admitted"]["proposal_id"].as_str().expect("a proposal"));
    assert_eq!(proposal, same);
    let change = sent["services"][0]["request"]["change"].as_str().expect("a text");
    assert!(change.contains(r#""was":"v1""#), "{change}");

    shop.push("prod/cart", "imageTag: hotfix\n").await;
    // The approval or the round finds the commit.
    shop.run("bob", &format!("approve {proposal} --yes")).await;
    shop.expect("ann", &format!("watch {proposal}"), 1, "envs/prod/cart/values.yaml").await;
    assert_eq!(shop.text("prod/cart"), "imageTag: hotfix");
}

#[tokio::test]
async fn a_version_that_the_source_is_rolling_back_is_not_promoted() {
    let shop = Shop::new(&[("staging/cart", "imageTag: v1\n"), ("prod/cart", "imageTag: v1\n")]).await;
    let staging = path("staging/cart");
    shop.expect("olga", &format!("set {staging} imageTag=v2 --wait"), 0, "").await;
    shop.expect("olga", "pause -m incident", 0, "").await;
    shop.expect("olga", &format!("rollback {staging} imageTag --yes"), 0, "").await;

    shop.promote("olga", "cart --yes", 1, "envs/staging/cart/values.yaml has not merged yet").await;
    assert_eq!(shop.journey.world.count("operation").await, 2);
}

#[tokio::test]
async fn a_failed_rollback_of_the_source_stops_a_promotion_until_its_release() {
    let shop = Shop::new(&[("staging/cart", "imageTag: v1\n"), ("prod/cart", "imageTag: v1\n")]).await;
    let staging = path("staging/cart");
    shop.expect("olga", &format!("set {staging} imageTag=v2 --wait"), 0, "").await;
    shop.journey.forge.set_pipeline(local::gitlab::PipelinePlan::fail(std::time::Duration::ZERO));
    shop.expect("olga", &format!("rollback {staging} imageTag --yes --wait"), 1, "Its hold stays").await;
    let hold = shop.expect("olga", "holds --json", 0, "").await.json();
    shop.expect("olga", &format!("why {}", hold[0]["operation_id"].as_str().expect("an id")), 0, "Its hold stays").await;

    shop.expect("olga", "deploys", 0, "held, v1 failed").await;
    shop.promote("olga", "cart --yes", 1, "envs/staging/cart/values.yaml has FAILED").await;
    shop.expect("olga", &format!("release {staging}"), 0, "").await;
    shop.promote("olga", "cart --dry-run", 0, "v1 → v2").await;
}

#[tokio::test]
async fn a_rollback_of_the_source_stops_a_promotion_while_it_waits_for_an_approval() {
    let shop = Shop::new(&[("staging/cart", "imageTag: v1\nlevel: info\n"), ("prod/cart", "imageTag: v1\n")]).await;
    let staging = path("staging/cart");
    shop.expect("olga", &format!("set {staging} imageTag=v2 --wait"), 0, "").await;
    shop.expect("di", &format!("set {staging} level=debug --hold"), 0, "is OPEN").await;
    shop.promote("olga", "cart --dry-run", 0, "would promote 1 service").await;

    let asked = shop.expect("di", &format!("rollback {staging} imageTag --yes --json"), 0, "").await.json();
    shop.promote("olga", "cart --yes", 1, "envs/staging/cart/values.yaml waits for an approval").await;
    assert_eq!(shop.journey.world.count("operation").await, 1);

    shop.expect("bob", &format!("deny {} --yes", asked["proposal_id"].as_str().expect("a proposal")), 0, "").await;
    shop.promote("olga", "cart --yes --wait", 0, "Promoted 1 service").await;
}

#[tokio::test]
async fn a_version_that_is_not_applied_or_was_rolled_back_needs_an_option() {
    let shop = Shop::new(&[("staging/cart", "imageTag: v1\n"), ("prod/cart", "imageTag: v1\n")]).await;
    shop.expect("olga", "partition set default --applied-by envs/staging/**=apply -m checks", 0, "").await;
    let deploy = shop.expect("olga", &format!("set {} imageTag=v2 --wait --json", path("staging/cart")), 0, "").await.json();
    shop.promote("olga", "cart --yes", 1, "v2 has not been applied in staging; to promote it anyway, add --unapplied").await;
    shop.promote("olga", "cart --unapplied --dry-run", 0, "Note: v2 has not been applied in staging.").await;

    let forge = &shop.journey.forge;
    forge.report_status("main", &forge.git(&["rev-parse", "main"]).expect("a head"), "apply", PipelineStatus::Success);
    shop.journey.world.age_seconds(600).await;
    shop.expect("olga", &format!("watch {} --applied", deploy["operation_id"].as_str().expect("an id")), 0, "").await;
    shop.promote("olga", "cart --yes --wait", 0, "Promoted 1 service from staging to prod").await;

    let production = path("prod/cart");
    shop.expect("olga", &format!("rollback {production} imageTag --yes --wait"), 0, "v2 → v1").await;
    shop.promote("olga", "cart --yes", 1, "v2 was rolled back in prod").await;
    let held = shop.promote("olga", "cart --yes --rolled-back", 8, "is held by olga@x.org").await;
    assert!(held.err.contains("Note: Muster refuses this service until its hold ends"), "{held:?}");
    shop.expect("olga", &format!("release {production}"), 0, "").await;
    shop.promote("olga", "cart --yes --rolled-back --wait", 0, "Promoted 1 service").await;
    assert_eq!(shop.text("prod/cart"), "imageTag: v2");
}

#[tokio::test]
async fn a_promotion_copies_an_empty_tag_beside_a_digest_and_a_tag_that_is_a_number() {
    let shop = Shop::new(&[
        ("staging/cart", "image: {tag: '', digest: 'sha256:22'}\n"),
        ("prod/cart", "image: {tag: v1, digest: 'sha256:11'}\n"),
        ("staging/mail", "image: {tag: 20270105}\n"),
        ("prod/mail", "image: {tag: 20270104}\n"),
    ])
    .await;

    shop.promote("olga", "--all --yes --wait", 0, "").await;

    assert!(shop.text("prod/cart").contains("sha256:22"), "{}", shop.text("prod/cart"));
    assert!(shop.text("prod/mail").contains("20270105"), "{}", shop.text("prod/mail"));
}
