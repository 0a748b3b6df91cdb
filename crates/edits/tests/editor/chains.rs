//! Random chains of edits, and damaged files: the editor never panics and never writes a wrong value.

use crate::team::{FORMATS, NAMES, file, joins, leaves, read};
use edits::{Edit, Format, Order, apply, holds};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use proptest::test_runner::RngSeed;

/// A member of a batch: the names that join or leave, and whether it ends with an impossible edit.
type Member = (Vec<(bool, &'static str)>, bool);

fn members() -> impl Strategy<Value = Vec<Member>> {
    vec((vec((any::<bool>(), select(&NAMES[..])), 1..4), prop::bool::weighted(0.2)), 1..12)
}

fn edits_of(format: Format, (changes, impossible): &Member) -> Vec<Edit> {
    let change = |(adds, name): &(bool, &str)| if *adds { joins(format, name) } else { leaves(format, name) };
    let nowhere = Edit { at: vec![edits::Step::Key("nowhere".into()); 2], ..joins(format, "eve") };
    changes.iter().map(change).chain(impossible.then_some(nowhere)).collect()
}

/// Where a name belongs: at its sorted place if the list has three or more names and is sorted, else at the end.
fn rank(list: &[String], name: &str) -> usize {
    let sorted = [str::to_lowercase, str::to_owned].into_iter().find(|key| list.len() > 2 && list.is_sorted_by_key(|known| key(known)));
    sorted.map_or(list.len(), |key| list.partition_point(|known| key(known) <= key(name)))
}

/// What the list should hold after a member.
fn follow(list: &mut Vec<String>, (changes, impossible): &Member) {
    if *impossible {
        return;
    }
    for (adds, name) in changes {
        match adds {
            true if !list.iter().any(|known| known == name) => list.insert(rank(list, name), (*name).to_owned()),
            true => {}
            false => list.retain(|known| known != name),
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_list_contains_the_result_of_all_edits(
        format in select(&FORMATS[..]), style in 0..6_u8, start in vec(select(&NAMES[..]), 0..5), members in members(),
    ) {
        let mut start: Vec<&str> = start;
        start.sort_unstable();
        start.dedup();
        let before = file(format, style, &start);
        let (others, mut list) = read(format, &before).expect("a readable file");
        let edits: Vec<Vec<Edit>> = members.iter().map(|member| edits_of(format, member)).collect();
        let applied = apply("team", Some(&before), &edits);
        let text = applied.text.expect("the file");
        for ((member, outcome), edits) in members.iter().zip(&applied.outcomes).zip(&edits) {
            prop_assert_eq!(outcome.is_err(), member.1, "{:?} of {:?}", outcome, edits);
            follow(&mut list, member);
        }
        prop_assert_eq!(read(format, &text), Some((others.clone(), list)), "{}", text);
        prop_assert_eq!(text.contains("# the team"), before.contains("# the team"));
        prop_assert_eq!(text.replace("\r\n", "").contains('\n'), before.replace("\r\n", "").contains('\n'), "line ends: {:?}", text);

        // Undoing all changes, the last one first, restores the original.
        let back: Vec<Vec<Edit>> = applied.outcomes.iter().rev().flatten().map(|result| result.inverse.clone()).collect();
        let undone = apply("team", Some(&text), &back).text.expect("the file");
        let (others_again, mut again) = read(format, &undone).expect("a readable file");
        again.sort_unstable();
        prop_assert_eq!((others_again, again), (others, start.iter().map(|name| (*name).to_owned()).collect()));
    }

    #[test]
    fn additions_give_the_same_bytes_together_and_one_by_one(
        format in select(&FORMATS[..]), style in 0..6_u8, start in subsequence(&NAMES[..], 0..6), sorted in any::<bool>(),
        additions in vec((select(&NAMES[..]), select(&[None, None, Some(Order::Caseless), Some(Order::Bytes), Some(Order::Append)][..])), 2..6),
    ) {
        let mut start: Vec<&str> = start;
        if sorted {
            start.sort_by_key(|name| name.to_lowercase());
        }
        let before = Some(file(format, style, &start));
        let members: Vec<Vec<Edit>> = additions.iter().map(|(name, order)| vec![Edit { order: *order, ..joins(format, name) }]).collect();
        let one_by_one = members.chunks(1).fold(before.clone(), |text, member| apply("team", text.as_deref(), member).text);
        prop_assert_eq!(apply("team", before.as_deref(), &members).text, one_by_one);
    }

    #[test]
    fn a_damaged_file_is_refused_or_edited_correctly(
        format in select(&FORMATS[..]), style in 0..6_u8, name in select(&NAMES[..]),
        damage in vec((any::<prop::sample::Index>(), select(&["", "\n", " ", "\t", "\"", "'", "[", "]", "{", "}", ":", ",", "-", "#", "&a ", "*a", "|", "\r", "<<", "="][..])), 1..4),
    ) {
        let mut text = file(format, style, &["ann", "cat", "eve"]);
        for (at, piece) in damage {
            let at = (0..=at.index(text.len())).rev().find(|at| text.is_char_boundary(*at)).unwrap_or(0);
            let end = if piece.is_empty() { text[at..].chars().next().map_or(at, |c| at + c.len_utf8()) } else { at };
            text.replace_range(at..end, piece);
        }
        for edit in [joins(format, name), leaves(format, "cat")] {
            let applied = apply("team", Some(&text), &[vec![edit.clone()]]);
            let after = applied.text.expect("the file");
            match &applied.outcomes[0] {
                Err(_) => prop_assert_eq!(&after, &text),
                Ok(_) => prop_assert_eq!(holds("team", Some(&after), std::slice::from_ref(&edit)), Ok(true)),
            }
            if let (Some((others, mut list)), Some((others_after, list_after))) = (read(format, &text), read(format, &after)) {
                if applied.outcomes[0].is_ok() {
                    follow(&mut list, &match &edit.action {
                        edits::Action::Add { .. } => (vec![(true, name)], false),
                        _ => (vec![(false, "cat")], false),
                    });
                }
                prop_assert_eq!((others, list), (others_after, list_after), "{:?}", text);
            }
        }
    }
}
