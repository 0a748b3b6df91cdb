//! The parts of the pipeline that need no forge and no database.

use std::time::{Duration, Instant};

use model::ids::{ClaimToken, SubjectId};
use model::message::restrictions::Restrictions;
use pipeline::deadline::stop_at;
use pipeline::forge::seal::{sealed, trusted};
use pipeline::forge::trailer::carries;
use pipeline::relay::description::{code, listed};
use pipeline::search::Names;
use pipeline::side_by_side::{FutureExt, LANES, share, side_by_side};

#[test]
fn a_deadline_in_the_past_leaves_time_to_work() {
    assert!(stop_at(600_000) > Instant::now() + Duration::from_secs(30));
    assert!(stop_at(0) > Instant::now() + Duration::from_secs(30));
}

#[test]
fn a_trailer_must_be_a_whole_line_with_the_exact_token() {
    assert!(carries("Grant 3 requests\n\nMuster-Batch: 0a1b\n", "0a1b"));
    assert!(carries("Merge\r\n\r\nMuster-Batch: 0a1b\r\nSigned-off-by: x", "0a1b"));
    assert!(!carries("Grant\n\nMuster-Batch: 0a1b2c", "0a1b"));
    assert!(!carries("Grant\n\nsee Muster-Batch: 0a1b", "0a1b"));
    assert!(!carries("Grant\n\n  Muster-Batch: 0a1b", "0a1b"));
    assert!(!carries("Grant", "0a1b"));
}

#[test]
fn a_requesters_text_cannot_leave_its_cell_or_close_an_issue() {
    for (given, written) in [
        ("CHG-1 @all <b>", "`CHG-1 @\u{2060}all <b>`"),
        ("ann@example.com schließt #7, a/b!8", "`ann@example.com schließt #\u{2060}7, a/b!\u{2060}8`"),
        ("a` | [x](y) `", "`a' ¦ [x](y) '`"),
        ("a\n/merge\r\u{202e}", "`a\u{fffd}/merge\u{fffd}\u{fffd}`"),
        ("Fixes #12, (closes: #13", "`Fixes\u{a0}#\u{2060}12, (closes:\u{a0}#\u{2060}13`"),
        ("[Skip CI]", "`[\u{2060}Skip CI]`"),
        ("  ", ""),
    ] {
        assert_eq!(code(given), written);
    }
    assert_eq!(code(&"ä".repeat(300)), format!("`{}…`", "ä".repeat(255)));
}

#[test]
fn lines_that_do_not_fit_are_counted() {
    let lines = || ["one", "two", "three"].map(str::to_owned).into_iter();
    assert_eq!(listed(lines(), 3, 14, "files"), "one\ntwo\nthree\n");
    assert_eq!(listed(lines(), 3, 7, "files"), "one\n\nand 2 more files\n");
}

#[test]
fn each_name_is_found_also_in_an_address_but_not_in_the_name_of_another_person() {
    let own = ["Ann", "a.müller@example.com"].map(|name| SubjectId::parse(name).expect("a name"));
    let others = ["ann-marie", "ann@example.com", "@ann", "ben@ann.example", "mary.ann@example.com"].map(String::from);
    let names = Names::new(&own, &others);
    for text in
        ["- ANN", "ann@example.com", "* @ann", "keys/ann.pub", r#""ben\nann""#, "A.MÜLLER@example.com", "a.m%C3%BCller%40example.com"]
    {
        assert!(names.are_in(text), "{text}");
    }
    for text in ["annual", "joann", "- Ann-Marie", "ben@ann.example", "mary.ann@example.com", "a.müller@example.community"] {
        assert!(!names.are_in(text), "{text}");
    }
}

#[test]
fn a_file_with_the_name_only_inside_words_is_not_parsed() {
    let own = ["ann", "a-a"].map(|name| SubjectId::parse(name).expect("a name"));
    let names = Names::new(&own, &[]);
    assert!(!names.may_be_in("# größer\n- joanne\n- annual\n- joann"));
    assert!(names.may_be_in("- joanne\n- ba-a-a"));
}

#[test]
fn time_is_shared_only_if_there_are_more_items_than_lanes() {
    let now = Instant::now();
    let until = now + Duration::from_secs(40);
    assert_eq!([1, LANES].map(|left| share(now, until, left)), [until; 2]);
    assert_eq!(share(now, until, 4 * LANES), now + Duration::from_secs(10));
    assert_eq!(share(until, now, 1), until, "late already");
}

#[tokio::test]
async fn a_slow_item_does_not_delay_others_or_change_the_order() {
    let others_are_done = tokio::sync::Semaphore::new(0);
    let until = Instant::now() + Duration::from_secs(600);
    let others_are_done = &others_are_done;
    let answers = side_by_side((0..3 * LANES).collect(), until, |item, _| {
        let working = async move {
            if item == 0 {
                let all = others_are_done.acquire_many(3 * LANES as u32 - 1).await;
                return all.map_or(usize::MAX, |_| item);
            }
            others_are_done.add_permits(1);
            item
        };
        working.boxed()
    });
    assert_eq!(answers.await, (0..3 * LANES).collect::<Vec<_>>());
}

#[test]
fn amended_trailers_count_as_incomplete_and_return_no_role() {
    let expiry = "Muster-Expiry: until=2027-01-31T09:00:00.000000Z subject=omar target=wiki temporary=yes\n";
    let restrictions = Restrictions::of_message(&format!("{expiry}Muster-Restrictions: 1"));
    let token = ClaimToken::random();
    let message_with = |key: &str| format!("Grant\n\n{}Muster-Batch: {}\n", sealed(&restrictions, token, key), token.hex());
    let message = message_with("key");
    let reworded = trusted(&message.replace("Grant", "Other words").replace('\n', "\r\n"), token, "key");
    assert!(reworded == restrictions && reworded.is_complete() && reworded.expiries[0].is_temporary, "{reworded:?}");

    assert!(!trusted(&message.replace(expiry, "").replace("Restrictions: 1", "Restrictions: 0"), token, "key").is_complete());
    for read in [
        trusted(&message.replace("2027-01", "2037-01"), token, "key"),
        trusted(&message, ClaimToken::random(), "key"),
        trusted(&message, token, "other"),
        trusted(&message_with(""), token, ""),
    ] {
        assert!(!read.is_complete() && !read.expiries[0].is_temporary, "{read:?}");
    }
}
