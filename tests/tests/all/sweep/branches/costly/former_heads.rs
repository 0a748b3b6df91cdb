//! A value that came and went counts if Muster has seen its head, also if the reader gets to the file only later.

use local::gitlab::{Fault, PipelinePlan};
use muster_tests::journey::Journey;
use muster_tests::*;
use pipeline::branch;

use crate::places::push;
use crate::sweep::branches::{break_list, follow, git, main_branch, pass_pipeline};
use crate::values::costly::incidents::{assert_ends, by_hand, sent, shop, text};
use crate::values::{SHOP, job};

/// Why no list of commits leads through the former head.
#[derive(Debug, Clone, Copy)]
enum Gap {
    NoList,
    ForcePush,
}

/// Moves the position, and reads no file.
async fn see_head(journey: &Journey) {
    deadline::until("a read", async || branch::head(&journey.relay, &main_branch()).await.ok()).await;
}

async fn read_files(journey: &Journey) {
    let is_done = async || {
        let _ = branch::follow(&journey.relay, &main_branch()).await;
        (journey.world.count("unread_work").await == 0).then_some(())
    };
    deadline::until("the end of the unread work", is_done).await;
}

/// The old and the new value of each change of the tag that no request has made, the oldest first.
async fn tags_by_hand(journey: &Journey) -> String {
    let query = "SELECT CONCAT(old_value, new_value) FROM value_change \
        WHERE key_name = 'tag' AND commit_sha IS NOT NULL AND old_sha IS NOT NULL ORDER BY batch_id, operation_id";
    journey.world.rows::<String>(query, ()).await.join(" ").replace("][", ">").replace(['[', ']', '"'], "")
}

async fn shop_at_v39() -> Journey {
    let journey = shop().await;
    assert_ends(&journey, &sent(&journey, job(39, &[("tag", "v39")])).await, "MERGED").await;
    push(&journey, &[("notes.txt", "A mistake.\n")]).await;
    read_files(&journey).await;
    journey
}

/// Muster sees a head with each text, and then one with the first text again.
async fn away_and_back(journey: &Journey, gap: Gap, texts: &[&str]) {
    let start = follow(journey).await;
    if let Gap::NoList = gap {
        journey.forge.inject(Fault::broken("GET", "/repository/commits?").times(1_000));
    }
    for away in texts {
        by_hand(journey, "main", away).await;
        see_head(journey).await;
    }

    match gap {
        Gap::NoList => drop(by_hand(journey, "main", &text("v39", "one")).await),
        Gap::ForcePush => {
            git(journey, &["update-ref", "refs/heads/main", &format!("{start}^")]);
            push(journey, &[("notes.txt", "Later.\n")]).await;
        }
    }
    see_head(journey).await;
}

/// A round needs the lists of its own commits. So only those that begin at these commits stay broken.
fn keep_gap(journey: &Journey, starts: &[String]) {
    journey.forge.clear_faults();
    starts.iter().for_each(|start| break_list(journey, start));
}

#[tokio::test]
async fn a_value_at_a_former_head_stops_a_build_however_far_the_reader_is() {
    let stories = [(text("hotfix", "one"), "REJECTED changed_by_others"), (text("v39", "two"), "MERGED"), ("tag: [\n".into(), "MERGED")];
    for gap in [Gap::NoList, Gap::ForcePush] {
        for has_read_files in [false, true] {
            for (away, end) in &stories {
                println!("{gap:?}, files read: {has_read_files}, {away:?}");
                let journey = shop_at_v39().await;
                let build = sent(&journey, job(41, &[("tag", "v41")])).await;
                let start = follow(&journey).await;
                away_and_back(&journey, gap, &[away]).await;
                if has_read_files {
                    read_files(&journey).await;
                }

                if let Gap::NoList = gap {
                    keep_gap(&journey, &[start]);
                }
                assert_ends(&journey, &build, end).await;
            }
        }
    }
}

#[tokio::test]
async fn a_value_that_came_and_went_before_a_build_does_not_stop_it() {
    for gap in [Gap::NoList, Gap::ForcePush] {
        let journey = shop_at_v39().await;
        let start = follow(&journey).await;
        away_and_back(&journey, gap, &[&text("hotfix", "one")]).await;
        let noted = git(&journey, &["rev-parse", "main"]).trim().to_owned();
        let build = journey.world.admitted(job(41, &[("tag", "v41")])).await;
        see_head(&journey).await;

        keep_gap(&journey, &[start, noted]);
        push(&journey, &[("notes.txt", "Much later.\n")]).await;
        see_head(&journey).await;
        read_files(&journey).await;
        assert_eq!(tags_by_hand(&journey).await, "v39>hotfix hotfix>v39", "{gap:?}");
        assert_ends(&journey, &build, "MERGED").await;
    }
}

#[tokio::test]
async fn the_value_of_an_earlier_build_at_a_former_head_stops_no_build() {
    let journey = shop_at_v39().await;
    sent(&journey, job(41, &[("tag", "v41")])).await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let batch = journey.claimed().await;
    journey.armed(batch).await;
    let second = sent(&journey, job(42, &[("tag", "v42")])).await;
    break_list(&journey, &follow(&journey).await);
    pass_pipeline(&journey, batch).await;
    see_head(&journey).await;

    by_hand(&journey, "main", &text("v41", "two")).await;
    see_head(&journey).await;
    assert_ends(&journey, &second, "MERGED").await;
    read_files(&journey).await;
    assert_eq!(tags_by_hand(&journey).await, "");
}

#[tokio::test]
async fn the_history_has_the_value_of_each_former_head_once() {
    for gap in [Gap::NoList, Gap::ForcePush] {
        let journey = shop_at_v39().await;
        away_and_back(&journey, gap, &[&text("first", "one"), &text("second", "one")]).await;
        journey.world.sql("CREATE TABLE undone AS SELECT * FROM unread_work", ()).await;
        read_files(&journey).await;
        assert_eq!(tags_by_hand(&journey).await, "v39>first first>second second>v39", "{gap:?}");

        // The reader has died before it could delete its rows.
        journey.world.sql("INSERT INTO unread_work SELECT * FROM undone", ()).await;
        journey.world.sql("DROP TABLE undone", ()).await;
        read_files(&journey).await;
        assert_eq!(tags_by_hand(&journey).await, "v39>first first>second second>v39", "{gap:?}");
    }
}

#[tokio::test]
async fn a_commit_before_a_batch_of_the_same_read_does_not_undo_that_batch() {
    let journey = shop_at_v39().await;
    sent(&journey, job(41, &[("tag", "v41")])).await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let batch = journey.claimed().await;
    journey.armed(batch).await;
    let start = follow(&journey).await;
    by_hand(&journey, "main", &format!("{}\n\n\n# A note.\n", text("v39", "one"))).await;
    // The reader gets the commit and the merge at once.
    let pipeline = journey.forge.merge_requests().pop().and_then(|open| open.pipeline).expect("a pipeline");
    journey.forge.end_pipeline(pipeline.id, local::gitlab::PipelineStatus::Success);
    deadline::until("the merge", async || journey.file_on_main(SHOP).filter(|text| text.contains("v41"))).await;
    journey.settle_until(batch, pipeline::settlement::Progress::Succeeded).await;
    see_head(&journey).await;

    by_hand(&journey, "main", &text("v41", "two")).await;
    journey.forge.inject(Fault::broken("GET", "/repository/commits?").times(1_000));
    break_list(&journey, &start);
    see_head(&journey).await;
    read_files(&journey).await;
    assert_eq!(tags_by_hand(&journey).await, "");
}

#[tokio::test]
async fn a_value_that_is_read_together_with_a_merge_stops_the_next_build() {
    for has_read_files in [false, true] {
        let journey = shop_at_v39().await;
        sent(&journey, job(41, &[("tag", "v41")])).await;
        journey.forge.set_pipeline(PipelinePlan::Hang);
        let batch = journey.claimed().await;
        journey.armed(batch).await;
        let second = sent(&journey, job(42, &[("tag", "v42")])).await;
        let start = follow(&journey).await;
        break_list(&journey, &start);
        pass_pipeline(&journey, batch).await;

        for tag in ["hotfix", "v41"] {
            let commit = by_hand(&journey, "main", &text(tag, "one")).await;
            break_list(&journey, &commit);
            see_head(&journey).await;
        }
        if has_read_files {
            read_files(&journey).await;
        }
        assert_ends(&journey, &second, "REJECTED changed_by_others").await;
    }
}

/// How far the reader gets after a push.
#[derive(Debug, Clone, Copy)]
enum Read {
    Nothing,
    Head,
    Files,
}

/// The pushes are the text `away`, its revert, and a commit to another file.
async fn assert_end_after_each_read(away: &str, first: Read, end: &str) {
    for second in [Read::Nothing, Read::Head, Read::Files] {
        for third in [Read::Nothing, Read::Head, Read::Files] {
            println!("{first:?}, {second:?}, {third:?}");
            let journey = shop_at_v39().await;
            let build = sent(&journey, job(41, &[("tag", "v41")])).await;
            break_list(&journey, &follow(&journey).await);

            let back = text("v39", "one");
            for (file, read) in [((SHOP, away), first), ((SHOP, &back), second), (("access/notes.txt", "Later.\n"), third)] {
                push(&journey, &[file]).await;
                break_list(&journey, git(&journey, &["rev-parse", "main"]).trim());
                match read {
                    Read::Nothing => {}
                    Read::Head => see_head(&journey).await,
                    Read::Files => {
                        see_head(&journey).await;
                        read_files(&journey).await;
                    }
                }
            }
            assert_ends(&journey, &build, end).await;
        }
    }
}

#[tokio::test]
async fn a_seen_value_stops_a_build_after_any_later_reads() {
    assert_end_after_each_read(&text("hotfix", "one"), Read::Head, "REJECTED changed_by_others").await;
}

#[tokio::test]
async fn a_recorded_value_stops_a_build_after_any_later_reads() {
    assert_end_after_each_read(&text("hotfix", "one"), Read::Files, "REJECTED changed_by_others").await;
}

#[tokio::test]
async fn the_value_of_another_key_stops_no_build_after_any_later_reads() {
    assert_end_after_each_read(&text("v39", "two"), Read::Files, "MERGED").await;
}
