//! Chooses the steps of a history. They depend only on the seed, and not on the result of a race.

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::steps::{APPS, Choices, KINDS, Kind, PERSONS, SETTINGS, Step, TEAMS, TROUBLES};

/// A scene is a row of steps that mostly concern one key or one access.
const SCENES: usize = 4;
const STEPS_IN_SCENE: usize = 14;
/// So about five of six histories meet an unsteady forge.
const SCENES_WITH_TROUBLE: f64 = 0.35;

pub fn steps_of(seed: u64) -> Vec<Step> {
    let mut random = StdRng::seed_from_u64(seed);
    // One of three histories has these settings.
    let settings = if seed % 3 == 1 { SETTINGS } else { &[] };
    let settings = settings.iter().map(|word| Step { kind: Kind::Setting, words: vec![*word] });
    let mut steps: Vec<Step> = settings.chain((0..SCENES).flat_map(|_| scene(&mut random))).collect();
    // The CI breaks once in each history, and twice in each second one.
    let outages = if seed.is_multiple_of(2) { 2 } else { 1 };
    for _ in 0..outages {
        steps.insert(random.random_range(0..steps.len()), Step::of(Kind::Outage));
    }
    steps
}

fn scene(random: &mut StdRng) -> Vec<Step> {
    let is_about_access = random.random_bool(0.45);
    let focus = if is_about_access { [any(random, TEAMS), any(random, PERSONS)] } else { [any(random, APPS), "tag"] };
    let mut steps = Vec::new();
    let mut sequels = Vec::new();
    let trouble_at = random.random_bool(SCENES_WITH_TROUBLE).then(|| random.random_range(0..STEPS_IN_SCENE));
    for number in 0..STEPS_IN_SCENE {
        if trouble_at == Some(number) {
            steps.extend(trouble(random, focus));
        }
        let (kind, arguments, _) = KINDS.choose_weighted(random, |(.., weights)| weights[usize::from(is_about_access)]).expect("a kind");
        let words = arguments.iter().map(|choices| match focus.iter().find(|word| choices.contains(word)) {
            Some(word) if random.random_bool(0.7) => word,
            _ => any(random, choices),
        });
        let step = Step { kind: *kind, words: words.collect() };
        // Without this wait, the step races with the round or the settlement that the last step has caused.
        if random.random_bool(0.7) {
            steps.push(Step::of(Kind::Open));
        }
        steps.push(step.clone());
        if !is_about_access && random.random_bool(0.3) {
            steps.extend(reaction(step, focus));
        }
        steps.extend(sequels.extract_if(.., |_| random.random_bool(0.35)));
        sequels.extend(sequel(*kind).map(Step::of));
    }
    steps.extend(sequels);
    steps
}

/// People push while the forge has trouble, and then ask for a value.
fn trouble(random: &mut StdRng, focus: [&'static str; 2]) -> [Step; 3] {
    let app = any(random, APPS);
    let push = match random.random_range(0..3) {
        0 => Step::of(Kind::Burst),
        1 => Step { kind: Kind::Move, words: vec![focus[0]] },
        _ if APPS.contains(&focus[0]) => Step { kind: Kind::Commit, words: focus.into() },
        _ => Step { kind: Kind::Entry, words: vec![focus[0], focus[1], "admin"] },
    };
    [Step { kind: Kind::Trouble, words: vec![any(random, TROUBLES)] }, push, Step { kind: Kind::Get, words: vec![app, "tag"] }]
}

/// Builds come in rows, and people revert what has just landed.
fn reaction(step: Step, focus: [&'static str; 2]) -> Vec<Step> {
    match step.kind {
        Kind::Deploy => vec![Step::of(Kind::Open), step],
        Kind::Pass | Kind::Rush | Kind::Commit => vec![Step { kind: Kind::Revert, words: focus.into() }],
        _ => Vec::new(),
    }
}

/// The step that follows a little later, so that an obstacle does not stop the rest of the history.
fn sequel(kind: Kind) -> Option<Kind> {
    match kind {
        Kind::Propose | Kind::Ask => Some(Kind::Approve),
        Kind::Hold | Kind::Rollback => Some(Kind::Release),
        Kind::Pause | Kind::Freeze => Some(Kind::Resume),
        Kind::Offboard => Some(Kind::Unlock),
        Kind::Close => Some(Kind::Reopen),
        Kind::Shut => Some(Kind::Unshut),
        Kind::Delete => Some(Kind::Restore),
        _ => None,
    }
}

fn any(random: &mut StdRng, choices: Choices) -> &'static str {
    choices.choose(random).expect("a word")
}
