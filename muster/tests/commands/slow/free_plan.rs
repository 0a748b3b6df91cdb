//! The commands under the rate limits of GitLab.com's free plan. These tests wait for real minutes.

use local::gitlab::{Fault, RateLimits};
use muster_tests::journey::{Journey, order, stop_at};
use serde_json::json;

use crate::running::{Done, Server};

const WAITS: &str = "because the forge limits the rate of calls";
const TEAM: &str = "teams/core.yaml";
const SERVICES: usize = 1_000;

fn service(number: usize) -> String {
    format!("apps/service-{number}.yaml")
}

/// A repository with a team and many services, and a server with the periods that `setup` gives it.
async fn installation() -> (Journey, Server) {
    let journey = Journey::new().await;
    let services: Vec<String> = (0..SERVICES).map(service).collect();
    let mut files: Vec<(&str, Option<&str>)> = services.iter().map(|path| (path.as_str(), Some("tag: v1\n"))).collect();
    files.push((TEAM, Some("members: [ann, kim]\n")));
    journey.forge.push_as("dora", "main", &files, "Add the files").await.expect("a push");

    let places = json!([{ "path": "teams/{target_key}.yaml", "at": ["members"] }]);
    let settings = json!({ "partition": "default", "places": places, "allowed_prefixes": ["apps/", "teams/"] });
    let set = ops::handle(&journey.relay, order("set_partition", settings), stop_at()).await.expect("the database answers");
    assert_eq!(set["outcome"], "done", "{set}");

    let server = Server::start(&journey, &[("ROUND_EVERY_S", "60"), ("SWEEP_EVERY_S", "10")]).await;
    (journey, server)
}

async fn succeed(server: &Server, line: &str) -> Done {
    let done = server.run(&Vec::from_iter(line.split(' '))).await;
    assert_eq!(done.code, Some(0), "muster {line}: {done:?}");
    done
}

#[tokio::test]
async fn a_team_adopts_deploys_and_offboards_with_100_calls_a_minute() {
    let (journey, server) = installation().await;
    journey.forge.set_rate_limits(Some(RateLimits::FREE_PLAN));

    journey.forge.use_calls(100);
    let adopted = succeed(&server, "adopt -m first").await;
    assert!(adopted.err.contains(WAITS) && adopted.out.contains("Adopted 2 accesses"), "{adopted:?}");
    succeed(&server, "grant ben core --wait").await;

    for number in 1..=10 {
        journey.forge.push_as("dora", "main", &[(&service(number), Some("tag: v2\n"))], "Deploy by hand").await.expect("a push");
    }
    succeed(&server, "set apps/service-0.yaml tag=v2 --wait").await;
    assert_eq!(journey.file_on_main(&service(0)).as_deref(), Some("tag: v2"));

    // The search alone needs more than the calls that are left.
    journey.forge.end_minute();
    journey.forge.use_calls(85);
    let offboarded = succeed(&server, "offboard kim -m left").await;
    assert!(offboarded.err.contains(WAITS) && offboarded.out.contains("kim has no access any more"), "{offboarded:?}");
    assert_eq!(journey.file_on_main(TEAM).as_deref(), Some("members: [ann, ben]"));

    succeed(&server, "drift").await;
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn adopt_and_offboard_wait_for_the_next_hour() {
    let (journey, server) = installation().await;
    succeed(&server, "adopt -m first").await;

    // This hour lasts 180 s. After other errors, the commands give up after 75 s.
    journey.forge.set_rate_limits(Some(RateLimits { calls_a_minute: 1_000, minute_s: 3, ..RateLimits::FREE_PLAN }));
    journey.forge.use_calls(5_000);
    let (adopted, offboarded) = tokio::join!(succeed(&server, "adopt -m again"), succeed(&server, "offboard kim -m left"));

    assert!(adopted.err.contains(WAITS) && offboarded.err.contains(WAITS), "{adopted:?} {offboarded:?}");
    assert_eq!(journey.file_on_main(TEAM).as_deref(), Some("members: [ann]"));
}

#[tokio::test]
async fn the_trial_waits_for_the_limit_and_leaves_nothing() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    // The second refusal stops the clean-up, also if the first limit has ended by then.
    journey.forge.inject(Fault::rate_limited("PUT", "/merge_requests/1", Some(1)).times(2));

    let tried = succeed(&server, "doctor --trial --yes").await;

    assert!(tried.err.contains(WAITS), "{tried:?}");
    assert_eq!(journey.forge.git(&["branch", "--list", "muster-trial/*"]).expect("a list"), "");
}
