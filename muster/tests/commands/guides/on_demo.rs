//! The commands of the guides also work on `muster serve --demo --samples`, in their order.

use muster_tests::World;

use super::reader::{blocks_of, has_succeeded};
use crate::running::run;
use crate::samples::Demo;

/// `until` is the heading of the first section that needs more than the demo has.
async fn follow(guide: &str, until: &str) {
    let world = World::empty().await;
    let demo = Demo::start(&world).await;
    demo.until_idle().await;
    assert_eq!(run(demo.shell("git pull --quiet")).await.code, Some(0));
    for block in blocks_of(guide).iter().take_while(|block| block.heading != until) {
        for command in block.commands() {
            let newest = demo.get("olga", "requests").await["requests"][0]["operation_id"].take();
            let mut shell = demo.shell(&command.replace(" REQUEST", &format!(" {}", newest.as_str().expect("an id"))));
            shell.env("COMMIT", "abc").env("BUILD_NUMBER", "50");
            let done = run(shell).await;
            assert!(has_succeeded(&done), "{}: {command}: {done:?}", block.heading);
        }
    }
}

#[tokio::test]
async fn the_guide_to_deploy_jobs() {
    follow("DEPLOY_JOBS.md", "").await;
}

/// `forget` must wait six minutes after a merge.
#[tokio::test]
async fn the_guide_to_access() {
    follow("ACCESS.md", "Forget a person").await;
}

#[tokio::test]
async fn the_guide_for_operators() {
    follow("OPERATE.md", "Several partitions").await;
}
