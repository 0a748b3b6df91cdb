//! The commands of the guides also work on `muster serve --demo --samples`, in their order, and print what the guides show.

use muster_tests::World;

use super::reader::{Block, blocks_of, has_succeeded};
use crate::examples::on_terminal;
use crate::running::run;
use crate::samples::Demo;

/// `until` is the heading of the first section that needs more than the demo has.
async fn follow(guides: &[&str], until: &str) {
    let world = World::empty().await;
    let demo = Demo::start(&world).await;
    demo.until_idle().await;
    assert_eq!(run(demo.shell("git pull --quiet")).await.code, Some(0));
    let blocks = blocks_of(guides);
    let mut printed = String::new();
    for (at, block) in blocks.iter().take_while(|block| block.heading != until).enumerate() {
        if block.is_output() {
            assert_eq!(block.word_missing_in(&printed), None, "{}: {printed}", block.heading);
            continue;
        }
        printed.clear();
        let is_output_shown = blocks.get(at + 1).is_some_and(Block::is_output);
        if block.heading == "Forget a person" {
            demo.let_six_minutes_pass(&world).await;
        }
        let requests = if block.heading == "A request that fails" { "requests?status=FAILED" } else { "requests" };
        for command in block.commands() {
            let newest = demo.get("olga", requests).await["requests"][0]["operation_id"].take();
            let command = command.replace(" REQUEST", &format!(" {}", newest.as_str().expect("an id")));
            let script = format!("COMMIT=v50 BUILD_NUMBER=50; {command}");
            let done = if is_output_shown { on_terminal(&demo, &script).await } else { run(demo.shell(&script)).await };
            printed.push_str(&done.out);
            assert!(has_succeeded(&done), "{}: {command}: {done:?}", block.heading);
        }
    }
}

#[tokio::test]
async fn the_guide_to_deploy_jobs() {
    follow(&["DEPLOY_JOBS.md", "ROLLBACK.md"], "").await;
}

#[tokio::test]
async fn the_guide_to_promotions() {
    follow(&["PROMOTE.md"], "").await;
}

#[tokio::test]
async fn the_guide_to_access() {
    follow(&["ACCESS.md"], "").await;
}

/// The last two sections begin with a person who closes a merge request, or pushes to it. The demo merges within a second.
#[tokio::test]
async fn the_guide_for_operators() {
    follow(&["OPERATE.md"], "A merge request that was closed by mistake").await;
}

#[tokio::test]
async fn the_example_of_the_readme() {
    let printed = [r#""status":"WAITING""#, "default", "MERGED", "v42"];
    let readme = std::fs::read_to_string(local::places::checkout().join("README.md")).expect("the README");
    let section = readme.split("\n## ").find(|section| section.starts_with("Try it")).expect("the section");
    let section = section.replace("\\\n", " ");
    let commands: Vec<&str> = section.lines().filter(|line| line.starts_with("curl ") || line.starts_with("muster ")).collect();
    assert_eq!(commands.len(), printed.len());
    let world = World::empty().await;
    let demo = Demo::start(&world).await;
    demo.until_idle().await;
    for (command, printed) in commands.into_iter().zip(printed) {
        let done = run(demo.shell(&format!("cd /; {command}"))).await;
        assert!(done.code == Some(0) && (done.out.contains(printed) || done.err.contains(printed)), "{command}: {done:?}");
    }
}
