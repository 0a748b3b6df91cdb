//! `make test-release`: the binary of the last release works on today's schema, as it must during an upgrade and after a return to it.

use muster_tests::journey::Journey;

use crate::running::{Server, command_of, run};

const SHOP: &str = "access/production/shop.yaml";

#[tokio::test]
#[ignore = "needs the released binary: make test-release"]
async fn the_last_release_admits_and_lands_requests_on_the_new_schema() {
    let release = local::environment::variable("RELEASE_BINARY").expect("`make test-release` sets RELEASE_BINARY");
    let journey = Journey::new().await;
    journey.forge.push_as("dora", "main", &[(SHOP, Some("tag: v40\n"))], "Add the shop").await.expect("a push");
    let server = Server::start_binary(&release, &journey, &[]).await;

    for words in [["set", SHOP, "tag=v41"], ["grant", "ann", "db"]] {
        let mut command = command_of(&release, &[&words[..], &["--wait", "--url", &server.url]].concat());
        // Outside a checkout, the file of `set` starts at the root of the repository.
        command.current_dir("/");
        let done = run(command).await;
        assert_eq!(done.code, Some(0), "{done:?}");
    }

    assert_eq!(server.end().await, Some(0));
    assert!(journey.file_on_main(SHOP).is_some_and(|text| text.starts_with("tag: v41")));
    assert!(journey.file_on_main("access/db/ann.json").is_some());
    journey.world.assert_invariants().await;
}
