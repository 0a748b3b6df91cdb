use super::*;
use crate::message::lines::{count_trailers, width};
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
    let all = Restrictions { expiries: vec![expiry("omar@acme.test")], files: vec![hold], count: Some(2) };
    let expected = format!(
        "Muster-Expiry: until=2027-01-31T09:00:00.000000Z subject=omar%40acme.test target=wiki temporary=yes\n\
         Muster-Hold: request={REQUEST} file=shop.yaml places=({{\"at\":(\"image\",\"tag\"),\"unset\":true}}) by=olga subject=shop target=prod shared=yes\n\
         Muster-Restrictions: 2\n"
    );
    assert_eq!(all.to_trailers().replace("\n  ", " "), expected);
    assert_eq!(Restrictions::of_message(&message(&all)), all);
    assert_eq!(
        Vec::from_iter(Restrictions::other_lines(&message(&all))),
        ["Change", "", &format!("Request {REQUEST}"), "", "Muster-Batch: 0a"]
    );
}

fn assert_returns_whole(text: &str) {
    let whole_file = MarkedFile { places: None, holds: true, ..build(text, "tag") };
    let all = Restrictions { expiries: Vec::new(), files: vec![whole_file, build(text, text)], count: None };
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

#[test]
fn a_text_of_each_length_returns_whole() {
    for length in 1..210 {
        assert_returns_whole(&"k".repeat(length));
    }
}

#[test]
fn only_the_last_paragraph_has_trailers() {
    let all = Restrictions { expiries: vec![expiry("omar")], ..Restrictions::default() };
    assert_eq!(Restrictions::of_message(&format!("{}\nMuster-Batch: 0a", message(&all))), Restrictions::default());
    assert_eq!(Restrictions::of_message(&message(&all).replace('\n', "\r\n")), all);
}

#[test]
fn the_count_shows_that_trailers_are_missing() {
    let mut files = vec![build("shop.yaml", "tag"); 2_000];
    files.push(MarkedFile { holds: true, ..build("last.yaml", "tag") });
    let text = message(&Restrictions { expiries: vec![expiry("omar")], files, count: Some(2_002) });
    let read = Restrictions::of_message(&text);
    assert_eq!((read.expiries.len(), read.files[0].holds, read.is_complete()), (1, true, false));
    assert!(text.len() < BYTES_MAX + 200);

    for (trailers, is_complete) in [
        ("Muster-Restrictions: 0", true),
        ("Muster-Batch: 0a", false),
        ("Muster-Expiry: subject=omar target=wiki until=never\nMuster-Restrictions: 1", false),
    ] {
        assert_eq!(Restrictions::of_message(&format!("Change\n\n{trailers}")).is_complete(), is_complete, "{trailers}");
    }
}

#[test]
fn a_template_cannot_write_these_trailers() {
    assert_eq!(problems("Deploy\n\nmuster-hold: file=a"), ["message_template contains the line Muster-Hold, which Muster writes itself"]);
}
