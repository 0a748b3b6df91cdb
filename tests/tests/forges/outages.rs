//! `kill -9` of Gitea. The test has its own server.

use local::gitea::Server;

use crate::held_push::{HeldPush, Hold};
use crate::site::{Site, UNCERTAIN_S, until};

#[tokio::test]
async fn each_request_lands_once_although_gitea_is_killed() {
    let mut server = Server::start().await.expect("Gitea starts");
    let site = Site::on(&server.gitea, &[]).await;

    for (subject, hold, commits) in [("ann", Hold::BeforeBranchMoves, 0), ("bob", Hold::AfterBranchMoved, 1)] {
        let request = site.grant(subject).await;
        let batch = site.opened().await;
        site.check().await;
        let push = HeldPush::new(&site.repository, hold);
        let is_dead = std::cell::Cell::new(false);
        let merging = until("a merge", async || {
            site.settle(&batch).await;
            is_dead.get()
        });
        tokio::join!(merging, async {
            push.reached().await;
            server.kill().await.expect("Gitea ends");
            is_dead.set(true);
        });
        push.fail();
        site.sweep().await;
        assert_eq!((site.status_of(&request).await, site.commits_of(request.as_str()).await), ("IN_BATCH", commits), "{hold:?}");
        server.restart().await.expect("Gitea starts again");
        site.world.age_seconds(UNCERTAIN_S).await;
        site.end(&batch).await;
        assert_eq!(site.status_of(&request).await, "MERGED", "{hold:?}: {:?}", site.codes().await);
    }

    server.kill().await.expect("Gitea ends");
    site.grant("cleo").await;
    assert_eq!(site.round().await["outcome"], "claimed");
    server.restart().await.expect("Gitea starts again");
    site.world.age_seconds(UNCERTAIN_S).await;
    site.finish().await;
    site.clean_up().await;
    site.assert_landed(&["ann", "bob", "cleo"]).await;
    let merges = site.repository.git(&["rev-list", "--merges", "--count", "HEAD"]).await.expect("a log");
    assert_eq!(merges, "3");
}
