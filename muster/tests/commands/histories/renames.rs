//! With a rename, a story ends as it does without one, apart from the name.
//!
//! The table crosses each state of an access or a key with each kind of move, and with the moment at which Muster reads it.
//! Each story has its own file, so all stories of one moment share an installation, its commits and its batches.

mod ends;
mod stage;
mod stories;
mod strangers;

use std::collections::BTreeSet;

use local::environment::variable;
use rand::SeedableRng;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;

use self::ends::{End, Ends};
use self::stories::Story;
use super::on_own_thread;

/// The first difference of a story usually causes the others.
const SHOWN_DIFFERENCES: usize = 3;
const SEED: u64 = 1;
const STORIES_IN_SAMPLE: usize = 6;

/// When Muster reads the commits of the move.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Read {
    AtOnce,
    /// A request with the new name comes first.
    AfterRequest,
    /// The forge first merges the open batch.
    AfterMerge,
}

const READS: [Read; 3] = [Read::AtOnce, Read::AfterRequest, Read::AfterMerge];

fn name_of(story: Story, read: Read) -> String {
    format!("{story}-{read:?}").to_lowercase()
}

fn play(stories: &[Story], read: Read) -> Result<Ends, String> {
    on_own_thread(async || stage::play(stories, read).await)
}

/// One line for each difference between the end of a story and that of its twin.
fn differences(story: Story, end: &End, of_twin: &End) -> Vec<String> {
    let aspects: BTreeSet<_> = end.keys().chain(of_twin.keys()).filter(|(_, aspect)| story.kind.keeps(*aspect)).collect();
    let differing = aspects.into_iter().filter(|key| end.get(*key) != of_twin.get(*key));
    let words = |end: &End, key| end.get(key).map_or("nothing".to_owned(), |lines: &Vec<String>| lines.join("; "));
    differing.map(|key| format!("{key:?}: {}\n        in the twin: {}", words(end, key), words(of_twin, key))).collect()
}

/// The faults that belong to no single story.
fn common_faults(moved: &Ends, twins: &Ends) -> Vec<String> {
    // `doctor` rightly names what a deleted file has left behind.
    if moved.stories.keys().all(|story| story.is_unrelated()) {
        return moved.stops.clone();
    }

    let added = moved.failed_checks.iter().filter(|(check, _)| !twins.failed_checks.contains_key(*check));
    let added = added.map(|(check, problem)| format!("only with the moves, `doctor` fails {check:?}: {problem}"));
    let has_alarm = |ends: &Ends| ends.failed_checks.keys().any(|(_, name)| name == "returned_entries");
    let is_silent = moved.stories.keys().any(|story| story.has_returning_entry()) && !has_alarm(moved);
    let silence = is_silent.then(|| "`doctor` names no returned entry".to_owned());
    moved.stops.iter().cloned().chain(added).chain(silence).collect()
}

/// Plays the stories of each column, and once more without their moves.
fn check(columns: &[(Read, Vec<Story>)]) {
    let twins: BTreeSet<Story> = columns.iter().flat_map(|(_, stories)| stories).map(|story| story.twin()).collect();
    let (twins, played) = std::thread::scope(|scope| {
        let running: Vec<_> = columns.iter().map(|(read, stories)| scope.spawn(move || play(stories, *read))).collect();
        let twins = play(&Vec::from_iter(twins), Read::AtOnce);
        (twins, running.into_iter().map(|thread| thread.join().expect("no panic")).collect::<Vec<_>>())
    });
    let twins = twins.unwrap_or_else(|why| panic!("the stories without a move cannot go on: {why}"));

    let mut faults: Vec<String> = twins.surprises().into_iter().map(|fault| format!("without a move: {fault}")).collect();
    let mut failing = 0;
    for ((read, stories), moved) in columns.iter().zip(played) {
        let moved = match moved {
            Ok(moved) => moved,
            Err(why) => {
                faults.push(format!("{read:?}: the stories cannot go on: {why}"));
                continue;
            }
        };
        faults.extend(common_faults(&moved, &twins).into_iter().map(|fault| format!("{read:?}: {fault}")));

        for story in stories {
            let mut lines = differences(*story, &moved.stories[story], &twins.stories[&story.twin()]);
            if !story.is_unrelated() {
                lines.extend(moved.checks_that_name(*story, &twins));
            }
            if !lines.is_empty() {
                failing += 1;
                lines.truncate(SHOWN_DIFFERENCES);
                println!("FAULT in {}\n    {}", name_of(*story, *read), lines.join("\n    "));
            }
        }
    }

    faults.iter().for_each(|fault| println!("FAULT {fault}"));
    let cells: usize = columns.iter().map(|(_, stories)| stories.len()).sum();
    println!("renames: {failing} of {cells} cells fail, and there are {} other faults", faults.len());
    assert!(failing == 0 && faults.is_empty(), "To play some cells again: make renames CELLS=WORDS, or make new-files CELLS=WORDS");
}

/// One column is enough for a sample, because each installation costs more than its stories.
fn check_sample(mut stories: Vec<Story>) {
    stories.shuffle(&mut StdRng::seed_from_u64(SEED));
    stories.truncate(STORIES_IN_SAMPLE);
    check(&[(Read::AfterRequest, stories)]);
}

#[test]
fn a_few_stories_end_as_without_their_moves() {
    check_sample(Story::all().collect());
}

#[test]
fn a_few_new_files_end_as_without_a_deletion() {
    check_sample(strangers::stories());
}

/// The columns with the cells that `CELLS` asks for.
fn wanted_columns(reads: &[Read], stories: &[Story]) -> Vec<(Read, Vec<Story>)> {
    let wanted = variable("CELLS").unwrap_or_default();
    let is_wanted = |name: String| wanted.split_whitespace().all(|word| name.contains(word));
    let column = |&read| (read, stories.iter().copied().filter(|story| is_wanted(name_of(*story, read))).collect::<Vec<_>>());

    let columns: Vec<_> = reads.iter().map(column).filter(|(_, stories)| !stories.is_empty()).collect();
    assert!(!columns.is_empty(), "no cell has all words of CELLS");
    columns
}

#[test]
#[ignore = "long: `make renames`"]
fn each_story_ends_as_without_its_move() {
    check(&wanted_columns(&READS, &Vec::from_iter(Story::all())));
}

/// Git merges no batch into a deleted file, so `AfterMerge` has no column.
#[test]
#[ignore = "long: `make new-files`"]
fn each_new_file_ends_as_without_a_deletion() {
    check(&wanted_columns(&[Read::AtOnce, Read::AfterRequest], &strangers::stories()));
}
