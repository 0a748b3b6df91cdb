//! A rename in its own commit is a sure move, also if Muster reads it together with an edit.

use local::gitlab::Fault;
use model::request::Request;
use pipeline::branch::{follow, follow_all, followed};

use super::doubtful_moves::service;
use super::moved_files::{STORE, build, commit, held};
use crate::values::recording::*;

const BETWEEN: &str = "access/between.yaml";

/// Why Muster reads several commits as one.
#[derive(Debug, Clone, Copy)]
enum Span {
    ForcePush,
    NoList,
    MergedBranch,
}

type Files<'f> = &'f [(&'f str, Option<&'f str>)];

fn git(journey: &Journey, line: &str) -> String {
    let line = format!("-c user.name=dora -c user.email=dora@example.com {line}");
    journey.forge.git(&Vec::from_iter(line.split(' '))).expect("git answers").trim().to_owned()
}

/// The file is held at its first path, and then these commits arrive.
async fn held_shop_with(span: Span, commits: &[Files<'_>]) -> Journey {
    let journey = shop().await;
    push(&journey, &[(SHOP, &service("image: fax", "v1"))]).await;
    landed(&journey, hold(&[("tag", "v8")])).await;
    follow_all(&journey.relay).await;
    let start = git(&journey, "rev-parse main");

    if let Span::ForcePush = span {
        push(&journey, &[("notes.txt", "A mistake.\n")]).await;
        follow_all(&journey.relay).await;
        git(&journey, &format!("update-ref refs/heads/main {start}"));
    }
    for files in commits {
        commit(&journey, files).await;
    }

    match span {
        Span::ForcePush => {}
        Span::NoList => {
            journey.forge.inject(Fault::broken("GET", &format!("ref_name={start}..")).times(1_000));
            let project = followed(&journey.relay.store).await.expect("the branch").remove(0);
            deadline::until("a read without the list", async || follow(&journey.relay, &project).await.ok()).await;
        }
        Span::MergedBranch => {
            let merge = git(&journey, &format!("commit-tree main^{{tree}} -p {start} -p main -m Merge"));
            git(&journey, &format!("update-ref refs/heads/main {merge}"));
        }
    }
    journey
}

/// A read that has failed would also leave the hold.
async fn assert_hold_stays(journey: &Journey, story: &str) {
    assert_eq!((held(journey).await, journey.world.count("unread_work").await), (format!("default {SHOP}"), 0), "{story}");
}

async fn renamed_and_edited(span: Span) -> Journey {
    let (old, new) = (service("image: fax", "v8"), service("image: telefax", "v8"));
    held_shop_with(span, &[&[(SHOP, None), (STORE, Some(&old))], &[(STORE, Some(&new))]]).await
}

#[tokio::test]
async fn a_hold_follows_a_rename_that_is_read_together_with_an_edit() {
    for span in [Span::ForcePush, Span::NoList, Span::MergedBranch] {
        let journey = renamed_and_edited(span).await;
        assert_eq!(held(&journey).await, format!("default {STORE}"), "{span:?}");
        assert_eq!(journey.world.count("file_move").await, 1, "{span:?}");
    }
}

#[tokio::test]
async fn a_hold_follows_two_renames_and_not_the_next_file_at_the_path_in_between() {
    let (edited, new, other) = (service("image: fax\nzone: eu", "v8"), service("image: telefax", "v8"), service("image: chat", "v1"));
    let renames: [Files<'_>; 2] = [&[(SHOP, Some(&edited))], &[(SHOP, None), (BETWEEN, Some(&edited))]];
    let second: Files<'_> = &[(BETWEEN, None), (STORE, Some(&edited))];
    let edit: Files<'_> = &[(STORE, Some(&new))];
    let stories: [(&str, &[Files<'_>]); 4] = [
        ("the path stays free", &[second, edit]),
        ("a later commit uses it", &[second, edit, &[(BETWEEN, Some(&other))]]),
        ("the second rename uses it", &[&[(BETWEEN, Some(&other)), (STORE, Some(&edited))], edit]),
        ("another file passes it", &[second, edit, &[(BETWEEN, Some(&other))], &[(BETWEEN, None), ("access/chat.yaml", Some(&other))]]),
    ];
    for (story, rest) in stories {
        let journey = held_shop_with(Span::MergedBranch, &[&renames, rest].concat()).await;
        assert_eq!(held(&journey).await, format!("default {STORE}"), "{story}");
    }
}

#[tokio::test]
async fn a_hold_leaves_a_path_that_gets_another_service_after_the_rename() {
    let (old, new, other) = (service("image: fax", "v8"), "tag: v8\nimage: fax\n", service("image: chat", "v1"));
    let edit: Files<'_> = &[(STORE, Some(new))];
    let stories: [(&[Files<'_>], &str); 3] = [
        (&[&[(SHOP, Some(&other)), (STORE, Some(&old))], edit], STORE),
        (&[&[(SHOP, None), (STORE, Some(&old))], edit, &[(SHOP, Some(&other))]], STORE),
        // This is a copy, and then an edit.
        (&[&[(STORE, Some(&old))], edit, &[(SHOP, Some(&other))]], SHOP),
    ];
    for (commits, path) in stories {
        let journey = held_shop_with(Span::MergedBranch, commits).await;
        assert_eq!(held(&journey).await, format!("default {path}"), "{commits:?}");
        let free = if path == SHOP { STORE } else { SHOP };
        landed(&journey, Request { subject: subject("chat"), ..build(2, free) }).await;
    }
}

#[tokio::test]
async fn a_hold_follows_its_file_if_a_force_push_removes_the_rename() {
    let (old, other) = (service("image: fax", "v8"), service("image: chat", "v1"));
    let stories: [(Files<'_>, &str); 3] =
        [(&[], SHOP), (&[(SHOP, None), (BETWEEN, Some(&old))], BETWEEN), (&[(STORE, Some(&other))], SHOP)];
    for (files, path) in stories {
        let journey = renamed_and_edited(Span::MergedBranch).await;
        assert_eq!(held(&journey).await, format!("default {STORE}"));

        git(&journey, "update-ref refs/heads/main main^");
        if !files.is_empty() {
            commit(&journey, files).await;
        }
        assert_eq!(held(&journey).await, format!("default {path}"), "{files:?}");
    }
}

#[tokio::test]
async fn a_hold_does_not_go_to_the_file_that_had_its_path_before() {
    let journey = shop().await;
    let old = service("image: fax", "v1");
    for text in [&old, &service("image: chat", "v1")] {
        commit(&journey, &[(SHOP, Some(text))]).await;
        follow_all(&journey.relay).await;
    }
    let start = git(&journey, "rev-parse main^");
    landed(&journey, hold(&[("tag", "v8")])).await;
    follow_all(&journey.relay).await;

    git(&journey, &format!("update-ref refs/heads/main {start}"));
    commit(&journey, &[(SHOP, None), (STORE, Some(&old))]).await;
    assert_hold_stays(&journey, "").await;
}

#[tokio::test]
async fn a_rename_before_the_comparison_moves_no_later_file_of_that_path() {
    let journey = shop().await;
    commit(&journey, &[(SHOP, None), (STORE, Some(&text("v40", "one")))]).await;
    let renamed = git(&journey, "rev-parse main");
    follow_all(&journey.relay).await;
    for files in [[(STORE, None)], [(SHOP, Some("tag: first\nzone: eu\n"))]] {
        commit(&journey, &files).await;
        follow_all(&journey.relay).await;
    }
    landed(&journey, hold(&[("tag", "v8")])).await;

    git(&journey, &format!("update-ref refs/heads/main {renamed}"));
    assert_hold_stays(&journey, "").await;
}

#[tokio::test]
async fn a_hold_stays_if_no_single_commit_has_moved_its_file() {
    let (old, other) = (service("image: fax", "v8"), service("image: chat", "v1"));
    let stories: [(&str, &[Files<'_>]); 3] = [
        ("another service has come", &[&[(SHOP, None), (STORE, Some(&other))], &[("notes.txt", Some("New.\n"))]]),
        ("a new file of the path has moved", &[&[(SHOP, None)], &[(SHOP, Some(&other))], &[(SHOP, None), (STORE, Some(&other))]]),
        ("the moved file is deleted", &[&[(SHOP, None), (BETWEEN, Some(&old))], &[(BETWEEN, None)], &[(STORE, Some(&other))]]),
    ];
    for (story, commits) in stories {
        assert_hold_stays(&held_shop_with(Span::ForcePush, commits).await, story).await;
    }
}

#[tokio::test]
async fn the_search_waits_for_commits_unless_the_forge_refuses_them_for_good() {
    for (is_for_good, path) in [(false, STORE), (true, SHOP)] {
        let journey = renamed_and_edited(Span::MergedBranch).await;
        journey.forge.inject(Fault::broken("GET", "shop.yaml&per_page=100").times(1_000));
        follow_all(&journey.relay).await;
        assert_eq!(journey.world.count("file_move").await, 0);

        if is_for_good {
            journey.world.sql("UPDATE unread_work SET attempts = 10, found_at = found_at - INTERVAL 1 HOUR", ()).await;
        } else {
            journey.forge.clear_faults();
        }
        let project = followed(&journey.relay.store).await.expect("the branch").remove(0);
        follow(&journey.relay, &project).await.expect("a read");

        assert_eq!((held(&journey).await, journey.world.count("unread_work").await), (format!("default {path}"), 0));
    }
}

#[tokio::test]
async fn a_hold_stays_if_two_branches_have_moved_its_file_to_two_paths() {
    let old = service("image: fax", "v8");
    let journey = held_shop_with(Span::ForcePush, &[]).await;
    let start = git(&journey, "rev-parse main");
    let mut tips = Vec::new();
    let (first, second) = (service("image: telefax", "v8"), service("image: copier", "v8"));
    for (path, text) in [(STORE, &first), (BETWEEN, &second)] {
        git(&journey, &format!("update-ref refs/heads/main {start}"));
        commit(&journey, &[(SHOP, None), (path, Some(&old))]).await;
        commit(&journey, &[(path, Some(text))]).await;
        tips.push(git(&journey, "rev-parse main"));
    }

    commit(&journey, &[(STORE, Some(&first))]).await;
    let merge = git(&journey, &format!("commit-tree main^{{tree}} -p {} -p {} -m Merge", tips[0], tips[1]));
    git(&journey, &format!("update-ref refs/heads/main {merge}"));
    assert_hold_stays(&journey, "").await;
}

#[tokio::test]
async fn the_search_goes_back_thirty_commits() {
    let old = service("image: fax", "v8");
    for (edits, path) in [(29, STORE), (30, SHOP)] {
        let texts: Vec<String> = (0..edits).map(|number| service(&format!("image: telefax-{number}"), "v8")).collect();
        let edited: Vec<_> = texts.iter().map(|text| [(STORE, Some(text.as_str()))]).collect();
        let rename = [(SHOP, None), (STORE, Some(old.as_str()))];
        let commits: Vec<Files<'_>> = [&rename[..]].into_iter().chain(edited.iter().map(|files| &files[..])).collect();

        let journey = held_shop_with(Span::MergedBranch, &commits).await;
        assert_eq!((held(&journey).await, journey.world.count("unread_work").await), (format!("default {path}"), 0));
    }
}
