use proptest::prelude::*;

use super::*;
use crate::message::lines::{LINE_MAX, count_trailers, width};
use crate::message::problems;

const REQUEST: &str = "01900000-0000-7000-8000-000000000001";

fn expiry(subject: &str) -> Expiry {
    let until = Moment::parse("2027-01-31T09:00:00Z").expect("valid");
    Expiry {
        subject: SubjectId::parse(subject).expect("valid"),
        target: TargetKey::parse("wiki").expect("valid"),
        until,
        is_temporary: true,
    }
}

fn build(path: &str, key: &str) -> MarkedFile {
    MarkedFile {
        request: OperationId::parse(REQUEST).expect("valid"),
        subject: SubjectId::parse("shop").expect("valid"),
        target: TargetKey::parse("prod").expect("valid"),
        requester: SubjectId::parse("olga").ok(),
        path: path.to_owned(),
        places: Some(vec![serde_json::from_value(json!({ "at": ["image", key], "unset": true })).expect("valid")]),
        sequence: Some(812),
        is_inherited: false,
        is_of_place: true,
        holds: false,
    }
}

fn message(all: &Restrictions) -> String {
    format!("Change\n\nRequest {REQUEST}\n\n{}Muster-Batch: 0a\n", all.to_trailers())
}

#[test]
fn a_person_can_read_the_trailers() {
    let hold = MarkedFile { holds: true, sequence: None, ..build("shop.yaml", "tag") };
    let all = Restrictions { expiries: vec![expiry("omar@acme.test")], files: vec![hold], omitted: 0 };
    let expected = format!(
        "Muster-Expiry: subject=omar%40acme.test target=wiki until=2027-01-31T09:00:00.000000Z temporary=yes\n\
         Muster-Hold: file=shop.yaml places=({{\"at\":(\"image\",\"tag\"),\"unset\":true}}) request={REQUEST} by=olga subject=shop target=prod shared=yes\n"
    );
    assert_eq!(all.to_trailers().replace("\n  ", " "), expected);
    assert_eq!(Restrictions::of_message(&message(&all)), all);
    assert_eq!(
        Vec::from_iter(Restrictions::other_lines(&message(&all))),
        ["Change", "", &format!("Request {REQUEST}"), "", "Muster-Batch: 0a"]
    );
    assert_eq!(Restrictions::default().to_trailers(), "");
}

fn assert_returns_whole(text: &str) {
    let whole_file = MarkedFile { places: None, holds: true, ..build(text, "tag") };
    let all = Restrictions { expiries: Vec::new(), files: vec![whole_file, build(text, text)], omitted: 0 };
    let trailers = all.to_trailers();
    assert_eq!(Restrictions::of_message(&message(&all)), all, "{trailers}");

    let lines: Vec<&str> = trailers.lines().collect();
    assert_eq!((count_trailers(&lines), lines.iter().filter(|line| !line.starts_with(' ')).count()), (lines.len(), 2), "{trailers}");
    assert!(lines.iter().all(|line| width(line) <= LINE_MAX) && !trailers.contains(['#', '@', '!', '[']), "{trailers}");
}

#[test]
fn no_text_of_a_user_forges_or_breaks_a_trailer() {
    let forged = "a\nMuster-Hold: file=b\n\nMuster-Batch: 00";
    for text in [forged, "a sequence=9 file=b", "[skip-ci] (x) closes #1 @all !2", "a\\\n  b%20\r\u{2060}", &"BREAKING".repeat(60)] {
        assert_returns_whole(text);
    }
}

proptest! {
    #[test]
    fn each_text_returns_whole(text in "[a-c \\n\\\\%=()\\[\\]:ü]{1,150}") {
        assert_returns_whole(&format!("k{text}"));
    }
}

#[test]
fn only_the_last_paragraph_has_trailers() {
    let all = Restrictions { expiries: vec![expiry("omar")], ..Restrictions::default() };
    assert_eq!(Restrictions::of_message(&format!("{}\nMuster-Batch: 0a", message(&all))), Restrictions::default());
    assert_eq!(Restrictions::of_message(&message(&all).replace('\n', "\r\n")), all);
}

#[test]
fn a_trailer_that_is_too_many_or_unreadable_is_counted() {
    let mut files = vec![build("shop.yaml", "tag"); 2_000];
    files.push(MarkedFile { holds: true, ..build("last.yaml", "tag") });
    let text = message(&Restrictions { expiries: vec![expiry("omar")], files, omitted: 0 });
    let read = Restrictions::of_message(&text);
    assert_eq!((read.expiries.len(), read.files[0].holds, read.files.len() + read.omitted), (1, true, 2_001));
    assert!(read.omitted > 0 && text.len() < BYTES_MAX + 200);

    let read = Restrictions::of_message("Change\n\nMuster-Expiry: subject=omar target=wiki until=never");
    assert_eq!(read, Restrictions { omitted: 1, ..Restrictions::default() });
}

#[test]
fn a_template_cannot_write_these_trailers() {
    assert_eq!(problems("Deploy\n\nmuster-hold: file=a"), ["message_template contains the line Muster-Hold, which Muster writes itself"]);
}
