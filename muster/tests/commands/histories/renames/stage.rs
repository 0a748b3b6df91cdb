//! Plays many stories side by side on one installation.

use std::collections::BTreeSet;

use api::batches::{BatchAnswer, BatchPage};
use api::proposals::ProposalAnswer;
use jsonwebtoken::get_current_timestamp;
use model::state::{BatchStatus, ProposalStatus};
use muster_tests::forge::PipelineEnd;
use serde_json::{Value, json};

use super::Read;
use super::ends::{Ends, Moment};
use super::stories::{LINKED_PERSONS, Move, OTHER_MEMBERS, PERSONS, State, Story, Turn, login_of};
use crate::histories::files::Files;
use crate::histories::forge::Forge;
use crate::histories::installation::{Caller, Installation, RULES};
use crate::histories::judge::{DONE, Verdict};
use crate::histories::patience::Patience;
use crate::histories::polling::Status;

/// The open requests, and the accesses whose end has come. The database only says how long to wait.
const OPEN_WORK: &str = "SELECT (SELECT COUNT(*) FROM operation WHERE status IN (1, 2)) \
                         + (SELECT COUNT(*) FROM binding WHERE status = 2 AND expires_at <= CURRENT_TIMESTAMP(6))";

struct Stage<'s> {
    stories: &'s [Story],
    forge: Forge,
    muster: Installation,
    ends: Ends,
}

pub async fn play(stories: &[Story], read: Read) -> Ends {
    let mut stage = Stage::new(stories).await;
    stage.reach_settled_states().await;
    let batch = stage.reach_open_states().await;

    stage.move_files(read, batch).await;
    stage.muster.must_order("resume", json!({ "all": true })).await;
    stage.approve_proposals().await;
    stage.land().await;
    stage.look(Moment::AfterMove).await;

    stage.send(Turn::Last).await;
    // The earlier state of an extended role has an end too.
    for _ in 0..2 {
        stage.muster.bring_ends_forward("%", "%").await;
        stage.land().await;
    }
    let mut files = stage.files().await;
    stories.iter().for_each(|story| story.bring_entry_back(&mut files));
    stage.commit(&files).await;
    stage.look(Moment::AtEnd).await;

    stage.ends.stops.extend(stage.muster.world.breaches().await);
    stage.ends
}

impl<'s> Stage<'s> {
    async fn new(stories: &'s [Story]) -> Self {
        let mut forge = Forge::start().await;
        let mut files = Files::first();
        files.0.insert(model::rules::FILE.to_owned(), RULES.to_owned());
        files.0.insert("people/staff.yaml".to_owned(), "members:\n  abe: admin\n".to_owned());
        files.0.extend(stories.iter().map(|story| (story.before().path, story.first_text())));
        let commit = forge.git.commit(&[&forge.head()], &files, "Add the first files", get_current_timestamp()).await;
        forge.push(&commit).await;

        let muster = Installation::start(&forge).await;
        forge.send_webhooks_to(Some(&muster.server.url)).await;
        let stage = Self { stories, forge, muster, ends: Ends::default() };

        stage.muster.must_order("set_partition", json!({ "partition": "default", "max_requests": 1000 })).await;
        stage.command("partition split us --folder apps/us").await;
        let people = json!({
            "partition": "people", "project": stage.forge.project(), "target_branch": "main", "allowed_prefixes": ["people/"],
            "gather_ms": 0, "places": [{ "path": "people/{target_key}.yaml", "at": ["members", "{subject_id}"], "value": "{role}" }],
        });
        stage.muster.must_order("set_partition", people).await;
        stage.command("adopt --partition people").await;
        stage
    }

    async fn command(&self, line: &str) {
        let done = self.muster.command(Caller::Operator, &format!("{line} --reason story")).await;
        assert_eq!(done.code, Some(DONE), "{line}: {done:?}");
    }

    fn stories_in(&self, state: State) -> impl Iterator<Item = &Story> {
        self.stories.iter().filter(move |story| story.state == state)
    }

    /// One call has the requests of all stories, so Muster cannot read the branch for some of them only. Returns whether there was any.
    async fn send(&self, turn: Turn) -> bool {
        let caller = if turn == Turn::Proposal { Caller::Proposer } else { Caller::Operator };
        let mut requests: Vec<Value> = self.stories.iter().filter_map(|story| story.request(turn)).collect();
        let has_any = !requests.is_empty();
        let mut patience = Patience::new();
        while !requests.is_empty() {
            let answer = self.muster.post(caller, "/requests/batch", &json!({ "requests": requests })).await;
            let results = answer["results"].as_array().unwrap_or_else(|| panic!("{answer}"));
            let is_unanswered = |result: &Value| result["http_status"] == 503 || result["http_status"] == 429;
            requests = requests.into_iter().zip(results).filter(|(_, result)| is_unanswered(result)).map(|(request, _)| request).collect();
            must(patience.wait(&self.muster, "Muster stays unavailable", &answer.to_string()).await);
        }
        has_any
    }

    async fn reach_settled_states(&mut self) {
        if self.stories.iter().any(|story| story.kind == Move::Login) {
            for person in LINKED_PERSONS {
                self.command(&format!("link {person} {} --yes", login_of(person))).await;
            }
        }
        for story in self.stories_in(State::Full) {
            self.muster.must_order("set_target", json!({ "target_key": story.before().target, "capacity": OTHER_MEMBERS })).await;
        }
        for story in self.stories_in(State::Closed) {
            self.muster.must_order("set_target", json!({ "target_key": story.before().target, "closed": true })).await;
        }

        self.muster.must_order("pause", json!({ "all": true })).await;
        self.send(Turn::First).await;
        for leaver in [PERSONS[1], LINKED_PERSONS[1]] {
            if self.stories.iter().any(|story| story.before().person == leaver) {
                self.command(&format!("offboard {leaver} --no-wait")).await;
            }
        }
        self.muster.must_order("resume", json!({ "all": true })).await;
        self.land().await;

        self.send(Turn::Second).await;
        self.land().await;
        for story in self.stories_in(State::RolledBack) {
            self.command(&format!("rollback {} image.tag --yes", story.before().path)).await;
        }
        self.land().await;
    }

    /// Returns the open batch. A pause keeps the other requests waiting.
    async fn reach_open_states(&mut self) -> Option<BatchAnswer> {
        self.muster.must_order("pause", json!({ "all": true })).await;
        let mut batch = None;
        if self.send(Turn::InBatch).await {
            self.muster.must_order("resume", json!({ "all": true })).await;
            let mut patience = Patience::new();
            while batch.is_none() {
                must(patience.wait(&self.muster, "no merge request opens", "before the move").await);
                batch = self.active_batches().await.into_iter().find(is_open);
            }
            self.muster.must_order("pause", json!({ "all": true })).await;
        }

        self.send(Turn::Waiting).await;
        self.send(Turn::Proposal).await;
        must(self.muster.read_branch().await);
        batch
    }

    /// Pushes the moves, and sends the next requests.
    async fn move_files(&mut self, read: Read, batch: Option<BatchAnswer>) {
        if read != Read::AtOnce {
            self.forge.send_webhooks_to(None).await;
        }
        match read {
            Read::AtOnce => {}
            Read::AfterRequest => self.muster.kill_and_start_idle().await,
            Read::AfterMerge => self.muster.server.kill().await,
        }

        let before = self.files().await;
        for number in 0..2 {
            let mut files = before.clone();
            for story in self.stories {
                let text = files.0.remove(&story.before().path).expect("the file of the story");
                files.0.extend(story.commits(&text)[number].clone());
            }
            self.commit(&files).await;
            if read == Read::AtOnce {
                must(self.muster.read_branch().await);
            }
        }

        if read == Read::AfterMerge {
            self.merge(batch).await;
            self.muster.start_again(&[]).await;
            must(self.muster.read_branch().await);
        }
        self.send(Turn::Next).await;
        if read == Read::AfterRequest {
            self.muster.kill_and_start().await;
        }
        self.forge.send_webhooks_to(Some(&self.muster.server.url)).await;
        must(self.muster.read_branch().await);
    }

    /// If Muster had not set the auto-merge yet, a person merges.
    async fn merge(&self, batch: Option<BatchAnswer>) {
        let Some(BatchAnswer { head_sha: Some(head), merge_request: Some(view), .. }) = batch else { return };
        let before = self.forge.head();
        self.forge.end_pipeline(&head, PipelineEnd::Passed).await;
        self.forge.try_merge(view.iid.parse().expect("a number")).await;
        assert_ne!(self.forge.head(), before, "Git merges the batch into the moved files");
    }

    async fn approve_proposals(&self) {
        let proposals: Vec<ProposalAnswer> = self.muster.read_all("/proposals?limit=100", "proposals").await;
        for proposal in proposals.iter().filter(|proposal| proposal.status == ProposalStatus::Open) {
            let route = format!("/proposals/{}/decisions", proposal.proposal_id);
            self.muster.post(Caller::Owner, &route, &json!({ "verdict": "approve", "hash": proposal.hash })).await;
        }
    }

    async fn files(&self) -> Files {
        self.forge.git.files(&self.forge.head()).await
    }

    async fn commit(&self, files: &Files) {
        if *files != self.files().await {
            let commit = self.forge.git.commit(&[&self.forge.head()], files, "Tidy up", get_current_timestamp()).await;
            self.forge.push(&commit).await;
        }
    }

    async fn active_batches(&self) -> Vec<BatchAnswer> {
        let newest: BatchPage = self.muster.read("/batches?limit=20").await;
        newest.batches.into_iter().filter(|batch| batch.settled_at.is_none()).collect()
    }

    /// Passes each pipeline until nothing waits. A stop is a fault, but the other stories go on.
    async fn land(&mut self) {
        let mut passed = BTreeSet::new();
        let mut patience = Patience::new();
        loop {
            let open: u64 = self.muster.world.scalar(OPEN_WORK, ()).await;
            if open == 0 {
                return;
            }

            for batch in self.active_batches().await {
                if batch.needs_operator() {
                    self.ends.stops.push(format!("a batch is BLOCKED: {}", batch.message.unwrap_or_default()));
                    self.muster.command(Caller::Operator, &format!("accept {} --reason stop", batch.batch_id)).await;
                } else if is_open(&batch) && passed.insert(batch.head_sha.clone()) {
                    self.forge.end_pipeline(&batch.head_sha.expect("a commit"), PipelineEnd::Passed).await;
                    patience = Patience::new();
                }
            }
            for partition in self.muster.read::<Status>("/status").await.partitions {
                if let Some(pause) = partition.paused {
                    self.ends.stops.push(format!("Muster has paused `{}`: {}", partition.partition, pause.reason));
                    self.muster.must_order("resume", json!({ "partition": partition.partition })).await;
                }
            }

            if patience.wait(&self.muster, "", "").await.is_err() {
                return self.ends.stops.push(format!("{open} requests or ends wait for ever"));
            }
        }
    }

    async fn look(&mut self, moment: Moment) {
        must(self.muster.read_branch().await);
        let files = self.files().await;
        self.ends.look(moment, self.stories, &self.muster, &files).await;
    }
}

fn is_open(batch: &BatchAnswer) -> bool {
    batch.status == BatchStatus::Running && !batch.is_failing() && batch.merge_request.is_some() && batch.head_sha.is_some()
}

#[track_caller]
fn must(verdict: Verdict) {
    verdict.unwrap_or_else(|fault| panic!("{}: {}", fault.rule, fault.details));
}
