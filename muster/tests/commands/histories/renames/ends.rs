//! What Git and Muster's answers say about each story, without the names.

use std::collections::BTreeMap;

use api::accesses::Access;
use api::holds::Holds;
use api::requests::RequestAnswer;
use model::state::{Action, OperationStatus};
use serde_json::{Value, json};

use super::stories::{Move, Story};
use super::strangers::wanted_line;
use crate::histories::files::Files;
use crate::histories::installation::Installation;
use crate::histories::judge::by_hand::is_record;
use crate::histories::judge::lists::{NONE, role_of};

const KEY: &str = "image.tag";

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Moment {
    /// All requests have ended that were open during the move.
    AfterMove,
    /// The ends have come, a later build was sent, and people have reverted revokes.
    AtEnd,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Aspect {
    /// The role of the person, or the tag.
    Value,
    File,
    Accesses,
    /// Who has given and approved each access.
    Origins,
    /// Those that are merged or still open.
    Requests,
    /// The accesses that Muster has ended without a commit.
    Records,
    Holds,
    History,
    Rollback,
    Drift,
    /// The alarms that `adopt` would report. `doctor` names only the first of them.
    Alarms,
}

pub type End = BTreeMap<(Moment, Aspect), Vec<String>>;

/// The results of one installation.
#[derive(Default)]
pub struct Ends {
    pub stories: BTreeMap<Story, End>,
    /// The problems of `doctor`, by the names of their checks.
    pub failed_checks: BTreeMap<(Moment, String), String>,
    pub stops: Vec<String>,
}

/// The lists that cover all stories.
struct Lists {
    accesses: Vec<Access>,
    requests: Vec<RequestAnswer>,
    holds: Holds,
    /// The answers of `drift`, and of a dry run of `adopt`, for each partition with accesses.
    drifts: Vec<Value>,
    adoptions: Vec<Value>,
}

impl Lists {
    async fn read(muster: &Installation) -> Self {
        let mut lists = Self {
            accesses: muster.read_all("/accesses?limit=100", "accesses").await,
            requests: muster.read_all("/requests?adopted=false&limit=100", "requests").await,
            holds: muster.read("/holds").await,
            drifts: Vec::new(),
            adoptions: Vec::new(),
        };
        for partition in ["default", "people"] {
            lists.drifts.push(muster.order("drift", json!({ "partition": partition })).await["drift"].take());
            lists.adoptions.push(muster.order("adopt", json!({ "partition": partition, "reason": "look", "dry_run": true })).await);
        }
        lists
    }

    fn lines_of(&self, story: Story) -> Vec<(Aspect, String)> {
        let mut lines = Vec::new();
        for access in self.accesses.iter().filter(|access| story.is_in(&access.target_key)) {
            let Access { subject_id, target_key, status, requested_by, .. } = access;
            let end = if access.expires_at.is_some() { " with an end" } else { "" };
            lines.push((Aspect::Accesses, format!("{subject_id} {target_key} {} {status}{end}", role_of(access).unwrap_or_default())));
            let mark = if access.by_hand.is_some() { " by hand" } else { "" };
            let giver = if access.adopted { "adopted" } else { requested_by.as_str() };
            lines.push((Aspect::Origins, format!("{subject_id} {giver} {:?}{mark}", access.origin.approvers)));
        }

        for request in self.requests.iter().filter(|request| story.is_in(&request.target_key) || story.is_in(&request.subject_id)) {
            let RequestAnswer { action, status, requested_by, .. } = request;
            let about = if *action == Action::Change { format!("{:?}", request.sequence) } else { request.subject_id.clone() };
            if is_record(request) {
                lines.extend((*action == Action::Revoke).then_some((Aspect::Records, about)));
            } else if story.kind == Move::Login && *action == Action::Revoke && requested_by == "muster" {
                // A revoke also ends the access under the person's other name.
                continue;
            } else if *status == OperationStatus::Merged || !request.has_ended() {
                lines.push((Aspect::Requests, format!("{action} {about} {status} by {requested_by}")));
            }
        }

        let holds = self.holds.holds.iter().filter(|hold| story.is_in(&hold.path));
        lines.extend(holds.map(|hold| (Aspect::Holds, format!("{} {:?}", hold.path, hold.keys))));

        for (aspect, answers, lists) in
            [(Aspect::Drift, &self.drifts, ["differing", "without_access"]), (Aspect::Alarms, &self.adoptions, ["returned", "lost_ends"])]
        {
            let names_story = |list: &&str| answers.iter().any(|answer| story.is_in(&answer[*list].to_string()));
            lines.extend(lists.into_iter().filter(names_story).map(|list| (aspect, list.to_owned())));
        }
        lines
    }
}

fn lines_in_git(story: Story, files: &Files) -> Vec<(Aspect, String)> {
    let key = if story.is_about_key() { "  tag: " } else { "  PERSON: " };
    let mut lines = Vec::new();
    for (path, text) in files.0.iter().filter(|(path, _)| story.is_in(path)) {
        lines.push((Aspect::File, format!("{path}: {text:?}")));
        lines.extend(
            story.without_names(text).lines().filter_map(|line| line.strip_prefix(key)).map(|value| (Aspect::Value, value.to_owned())),
        );
    }
    lines
}

async fn lines_of_key(story: Story, muster: &Installation) -> [(Aspect, String); 2] {
    let path = story.after().path;
    let history = muster.history(&path, KEY).await;
    let present: Vec<_> = history.present.iter().map(|present| present.value.as_deref().unwrap_or_default()).collect();
    // Between two commits of a move, the key was really missing.
    let changes: Vec<_> = history.changes.iter().map(|change| change.value.arrow()).filter(|change| !change.contains(NONE)).collect();

    let plan = muster.ask(&format!("/values/rollback?path={path}&key={KEY}")).await;
    let rollback = plan["values"][0].get("new").unwrap_or(&plan["type"]);
    [(Aspect::History, format!("{present:?} after {changes:?}")), (Aspect::Rollback, rollback.to_string())]
}

impl Ends {
    pub async fn look(&mut self, moment: Moment, stories: &[Story], muster: &Installation, files: &Files) {
        self.failed_checks.extend(muster.failed_checks().await.into_iter().map(|(name, problem)| ((moment, name), problem)));
        let lists = Lists::read(muster).await;
        for story in stories.iter().copied() {
            let mut lines = lines_in_git(story, files);
            lines.extend(lists.lines_of(story));
            if story.is_about_key() {
                lines.extend(lines_of_key(story, muster).await);
            }

            let end = self.stories.entry(story).or_default();
            for (aspect, line) in lines {
                end.entry((moment, aspect)).or_default().push(story.without_names(&line));
            }
            end.values_mut().for_each(|lines| lines.sort());
        }
    }

    /// The checks of `doctor` that name the story, and that pass for the twins.
    pub fn checks_that_name(&self, story: Story, twins: &Self) -> Vec<String> {
        let named = self.failed_checks.iter().filter(|(check, problem)| story.is_in(problem) && !twins.failed_checks.contains_key(*check));
        named.map(|(check, _)| format!("`doctor` names it: {check:?}")).collect()
    }

    /// For the twins: all that does not end as the manual says.
    pub fn surprises(&self) -> Vec<String> {
        let mut surprises = self.stops.clone();
        for (story, end) in &self.stories {
            if story.is_unrelated() {
                let file = end.get(&(Moment::AfterMove, Aspect::File));
                if !file.is_some_and(|lines| lines.concat().contains(wanted_line(*story))) {
                    surprises.push(format!("{story} has no line `{}`: {file:?}", wanted_line(*story)));
                }
                continue;
            }

            for (moment, wanted) in [Moment::AfterMove, Moment::AtEnd].into_iter().zip(story.wanted()) {
                let found = end.get(&(moment, Aspect::Value)).map(|values| values.join(", "));
                if found.as_deref() != wanted {
                    surprises.push(format!("{story} has {found:?} at {moment:?}, and not {wanted:?}"));
                }
            }

            let has_alarm = end.contains_key(&(Moment::AtEnd, Aspect::Alarms));
            if has_alarm != story.has_returning_entry() {
                surprises.push(format!("{story} ends with the alarms {:?}", end.get(&(Moment::AtEnd, Aspect::Alarms))));
            }
        }
        surprises
    }
}
