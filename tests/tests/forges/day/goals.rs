//! The goals, and whether the runs reach them.

use serde::{Deserialize, Serialize};

use super::load::Kind::{Burst, Day, ReviewedDay, RoughDay, TenfoldDay};
use super::results::Way::{Ideal, InOrder, InTurn, Muster, SixRunners, ThreePartitions};
use super::results::{Figure, Results, Reviews};

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Goal {
    pub name: String,
    pub goal: String,
    /// `None`: a run is missing.
    pub result: Option<f64>,
    pub is_met: bool,
}

fn goal(name: &str, result: Option<f64>, relation: &str, limit: f64, holds: fn(&f64, &f64) -> bool) -> Goal {
    let goal = format!("{relation} {limit}");
    let is_met = result.is_some_and(|result| holds(&result, &limit));
    Goal { name: name.to_owned(), goal, result: result.map(|result| (result * 100.0).round() / 100.0), is_met }
}

pub fn judged(results: &Results) -> Vec<Goal> {
    let at_most = |name, result, limit| goal(name, result, "≤", limit, f64::le);
    let at_least = |name, result, limit| goal(name, result, "≥", limit, f64::ge);
    let of = |(load, way), figure| results.mean(load, way, figure);
    let minutes = |runs, figure| Some(of(runs, figure)? / 60.0);
    let ratio = |runs, others, figure| Some(of(runs, figure)? / of(others, figure)?);
    let total = |figure: Figure| results.runs.iter().filter(|run| run.way.is_muster()).map(figure).reduce(|sum, one| sum + one);
    let median: Figure = |run| run.median_s;
    let p95: Figure = |run| run.p95_s;
    let pipelines: Figure = |run| run.pipelines as f64;
    let three = (RoughDay, ThreePartitions);
    let one = (RoughDay, Muster);
    let six = (RoughDay, SixRunners);
    let day = (Day, Muster);
    let peak_mb = results.runs_of(TenfoldDay, Muster).find_map(|run| run.peak_mb).map(|mb| mb as f64);
    let reviewed = results.runs_of(ReviewedDay, Muster).next();
    let reviews = |figure: fn(Reviews) -> usize| Some(figure(reviewed?.reviews?) as f64);
    let changes_per_approval = reviewed.zip(reviews(|all| all.approvals)).map(|(run, approvals)| run.changes as f64 / approvals);
    vec![
        at_most("rough day, three partitions: P95, minutes", minutes(three, p95), 20.0),
        at_most("rough day, three partitions: median, minutes", minutes(three, median), 8.0),
        at_most("rough day, three partitions: pipelines, divided by those of (d)", ratio(three, (RoughDay, InOrder), pipelines), 0.55),
        at_least("rough day: the median of (e), divided by that of three partitions", ratio(six, three, median), 2.0),
        at_least("rough day: the P95 of (e), divided by that of three partitions", ratio(six, three, p95), 2.0),
        at_most("rough day, one partition: P95, minutes", minutes(one, p95), 35.0),
        at_least("reviewed day: changes for each approval", changes_per_approval, 6.0),
        at_most("reviewed day: approvals that led to no merge", reviews(|all| all.without_merge), 0.0),
        at_most("reviewed day: actions of an operator", reviews(|all| all.operator_actions), 0.0),
        at_most("reviewed day: P95, minutes", minutes((ReviewedDay, Muster), p95), 70.0),
        at_most("good changes FAILED, in all of Muster's runs", total(|run| run.good_failed as f64), 0.0),
        at_most("bad values merged, in all of Muster's runs", total(|run| run.bad_merged as f64), 0.0),
        at_most("files with an old value, in all of Muster's runs", total(|run| run.old_values as f64), 0.0),
        at_most("refused requests, in all of Muster's runs", total(|run| run.refused as f64), 0.0),
        at_most("clean day: Muster's pipelines, divided by those of (c)", ratio(day, (Day, Ideal), pipelines), 1.1),
        at_most("clean day: Muster's P95, divided by that of (c)", ratio(day, (Day, Ideal), p95), 1.1),
        at_least(
            "burst: time to the last merge of (a), divided by Muster's",
            ratio((Burst, InTurn), (Burst, Muster), |run| run.longest_s),
            30.0,
        ),
        at_most("burst: Muster's pipelines", of((Burst, Muster), pipelines), 2.0),
        at_most("ten times the day: Muster's P95, divided by that of the clean day", ratio((TenfoldDay, Muster), day, p95), 1.5),
        goal("ten times the day: peak memory of `muster serve`, MB", peak_mb, "<", 150.0, f64::lt),
    ]
}
