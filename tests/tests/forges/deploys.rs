//! The four promises about values, with the real command and `muster serve` on Gitea.

mod company;

use company::{CART, CI, Company, ON_CALL, OPERATOR, OWNER, PROPOSER, SHOP};
use local::gitea::{Ci, Status, TARGET_BRANCH};

const HOLD: &str = " --hold --reason incident";

#[tokio::test]
async fn a_failed_job_that_runs_again_keeps_the_fix_of_a_person() {
    let company = Company::new().await;
    let build = format!("{SHOP} tag=v5 --sequence 5");
    let job = company.start(CI, &build).await;
    company.end_pipeline(SHOP, "v5", Status::Failure).await;
    job.exits(1).await;
    company.deploy(OPERATOR, SHOP, "fix", "").await;

    let _ci = Ci::new(&company.site.repository).in_background();
    company.run(CI, &format!("set {build} --wait"), &[7]).await;
    assert_eq!(company.tag(SHOP).await, "fix");
}

#[tokio::test]
async fn an_old_proposal_keeps_a_hotfix() {
    let company = Company::new().await;
    let proposal = company.start(PROPOSER, &format!("{SHOP} tag=v83 --sequence 83")).await;
    // Commits count from the first round after the proposal.
    company.run(OPERATOR, "round", &[0]).await;
    company.site.repository.push(TARGET_BRANCH, "Repair", &[(SHOP, Some("tag: hotfix\n"))]).await.expect("a push");

    let _ci = Ci::new(&company.site.repository).in_background();
    company.run(OWNER, &format!("approve {} --yes", proposal.id), &[0, 1]).await;
    proposal.exits(1).await;
    assert_eq!(company.tag(SHOP).await, "hotfix");
}

#[tokio::test]
async fn a_good_build_lands_after_the_bad_build_that_replaced_it() {
    let company = Company::new().await;
    company.run(OPERATOR, "pause --reason both-wait", &[0]).await;
    let good = company.start(CI, &format!("{SHOP} tag=v2 --sequence 2")).await;
    let bad = company.start(CI, &format!("{SHOP} tag={} --sequence 3", local::gitea::FORBIDDEN_ROLE)).await;

    let _ci = Ci::new(&company.site.repository).in_background();
    company.run(OPERATOR, "resume --reason go", &[0]).await;
    bad.exits(1).await;
    good.exits(0).await;
    assert_eq!(company.tag(SHOP).await, "v2");
}

#[tokio::test]
async fn a_newer_build_replaces_a_proposal() {
    let company = Company::new().await;
    let older = company.start(PROPOSER, &format!("{SHOP} tag=v73 --sequence 73")).await;
    let newer = company.start(PROPOSER, &format!("{SHOP} tag=v74 --sequence 74")).await;
    company.run(OWNER, &format!("approve {} --yes", older.id), &[1]).await;
    older.exits(1).await;

    company.run(OWNER, &format!("approve {} --yes", newer.id), &[0]).await;
    company.end_pipeline(SHOP, "v74", Status::Success).await;
    newer.exits(0).await;
    assert_eq!(company.tag(SHOP).await, "v74");
}

#[tokio::test]
async fn a_hold_ends_a_proposal() {
    let company = Company::new().await;
    let proposal = company.start(PROPOSER, &format!("{SHOP} tag=v84 --sequence 84")).await;
    company.deploy(ON_CALL, SHOP, "v41", HOLD).await;
    company.run(OWNER, &format!("approve {} --yes", proposal.id), &[1, 8]).await;
    proposal.exits(8).await;
    assert_eq!(company.tag(SHOP).await, "v41");
}

/// A change of the shop fails. Then another change lands, which shows that the pipeline works, and a sweep runs.
async fn after_a_failure(caller: &str, options: &str) -> Company {
    let company = Company::new().await;
    let failed = company.start(caller, &format!("{SHOP} tag=v2{options}")).await;
    let watch = format!("watch {} --timeout 1s", failed.id);
    company.end_pipeline(SHOP, "v2", Status::Failure).await;
    failed.exits(1).await;
    company.deploy(CI, CART, "v7", " --sequence 7").await;
    company.site.sweep().await;
    company.run(caller, &watch, &[1]).await;
    assert_eq!(company.tag(SHOP).await, "v1");
    company
}

#[tokio::test]
async fn a_failed_deploy_stays_failed() {
    after_a_failure(CI, " --sequence 2").await;
}

#[tokio::test]
async fn a_failed_hold_stops_jobs_until_its_release() {
    let company = after_a_failure(ON_CALL, HOLD).await;
    company.run(CI, &format!("set {SHOP} tag=v3 --sequence 3"), &[8]).await;
    company.run(ON_CALL, &format!("release {SHOP} --reason repaired"), &[0]).await;
    company.deploy(CI, SHOP, "v3", " --sequence 3").await;
}

#[tokio::test]
async fn a_job_that_is_late_for_one_file_lands_in_the_other() {
    let company = Company::new().await;
    company.deploy(CI, CART, "v12", " --sequence 12").await;
    let _ci = Ci::new(&company.site.repository).in_background();
    company.run(CI, &format!("set {SHOP} {CART} tag=v11 --sequence 11 --wait"), &[0, 7]).await;
    assert_eq!([company.tag(SHOP).await, company.tag(CART).await], ["v11", "v12"]);
}

#[tokio::test]
async fn only_a_hold_passes_a_freeze() {
    let company = Company::new().await;
    let days = "SELECT CONCAT(DAYNAME(CURRENT_DATE - INTERVAL 1 DAY), '-', DAYNAME(CURRENT_DATE + INTERVAL 1 DAY))";
    let window: String = company.site.world.scalar(days, ()).await;
    company.run(OPERATOR, &format!("partition set default --freeze {window} --time-zone UTC --reason weekend"), &[0]).await;
    let frozen = company.start(CI, &format!("{CART} tag=v2 --sequence 2")).await;

    company.deploy(ON_CALL, SHOP, "v0", HOLD).await;
    company.run(OPERATOR, "round", &[0, 1]).await;
    assert_eq!([company.tag(SHOP).await, company.tag(CART).await], ["v0", "v1"]);
    assert!(company.commits_with(CART, "v2").await.is_empty());
    company.run(CI, &format!("watch {} --timeout 1s", frozen.id), &[6]).await;
}

#[tokio::test]
async fn a_hold_passes_a_hanging_batch_whose_member_lands_afterwards() {
    let company = Company::new().await;
    let hanging = company.start(CI, &format!("{CART} tag=v2 --sequence 2")).await;
    company.tested(CART, "v2").await;

    let hold = company.start(ON_CALL, &format!("{SHOP} tag=v0{HOLD}")).await;
    company.tested(SHOP, "v0").await;
    let _ci = Ci::new(&company.site.repository).in_background();
    hold.exits(0).await;
    hanging.exits(0).await;
    assert_eq!([company.tag(SHOP).await, company.tag(CART).await], ["v0", "v2"]);
}
