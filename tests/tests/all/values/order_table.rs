//! Compares the table in `docs/reference/ORDER.md` with the results of `judge`, cell by cell.

use std::fmt::Write as _;

use model::decide::values::order::{Facts, Kind, Order, Ruling, Stage, judge};
use muster_tests::reviewed::{assert_reviewed, with_section};

const KINDS: [Kind; 3] = [Kind::Change, Kind::Hold, Kind::Proposal];
const STAGES: [(Stage, &str); 7] = [
    (Stage::Proposed, "is an open proposal"),
    (Stage::Waiting, "waits"),
    (Stage::InBatch, "is in a batch"),
    (Stage::Replaced, "is replaced"),
    (Stage::Failed, "has FAILED"),
    (Stage::Landed, "has landed"),
    (Stage::Ended, "has ended otherwise"),
];
const ORDERS: [(Order, &str); 4] =
    [(Order::Earlier, "earlier"), (Order::SameJob, "the same job"), (Order::Later, "later"), (Order::AfterLanding, "after the landing")];

fn name(ruling: Ruling) -> &'static str {
    match ruling {
        Ruling::NoEffect => "–",
        Ruling::Held => "held",
        Ruling::Late => "late",
        Ruling::Behind => "behind",
        Ruling::BehindProposal => "refused",
        Ruling::Follows => "follows",
        Ruling::Overtakes => "overtakes",
        Ruling::Replaces => "replaces",
        Ruling::Closes => "closes",
        Ruling::ReplacesProposal => "replaces the proposal",
        Ruling::EndsProposal => "ends the proposal",
        Ruling::RunsAgain => "runs again",
    }
}

/// Orders with equal rulings share a row.
fn table() -> String {
    let mut table =
        "| if the other change | and it is | then a new change | a new hold | a new proposal |\n|---|---|---|---|---|\n".to_owned();
    let held = |kind| name(judge(Facts { kind, stage: Stage::Landed, order: Order::Earlier, is_held: true, repeats_hold: false }));
    writeln!(table, "| holds the key | any | {} | see the other rows | {} |", held(Kind::Change), held(Kind::Proposal)).expect("a text");
    let repeats = |kind| {
        let is_hold = kind == Kind::Hold;
        name(judge(Facts { kind, stage: Stage::Failed, order: Order::Earlier, is_held: !is_hold, repeats_hold: is_hold }))
    };
    writeln!(table, "| is a FAILED hold with the same values | earlier | {} |", KINDS.map(repeats).join(" | ")).expect("a text");
    for (stage, state) in STAGES {
        let mut rows: Vec<(Vec<&str>, String)> = Vec::new();
        for (order, position) in ORDERS {
            let cells = KINDS.map(|kind| name(judge(Facts { kind, stage, order, is_held: false, repeats_hold: false }))).join(" | ");
            match rows.iter_mut().find(|(_, known)| *known == cells) {
                Some((positions, _)) => positions.push(position),
                None => rows.push((vec![position], cells)),
            }
        }
        for (positions, cells) in rows {
            let positions = if positions.len() == ORDERS.len() { "any".to_owned() } else { positions.join(", or ") };
            writeln!(table, "| {state} | {positions} | {cells} |").expect("a text");
        }
    }
    table
}

#[test]
fn the_document_shows_every_ruling() {
    assert_reviewed("docs/reference/ORDER.md", |text| with_section(text, "<!-- table: begin -->\n", "<!-- table: end -->", &table()));
}
