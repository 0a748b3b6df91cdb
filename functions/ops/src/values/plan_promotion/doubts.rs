//! The reasons not to promote a service that its files do not show.

use std::collections::BTreeMap;

use api::promotions::State;
use deploys::promotion::{self, Copied, Direction, History, Plan};
use model::decide::values::changed::Landed;
use model::decide::values::order::{Mark, Stage};
use model::request::ChangedPlace;
use model::request::FileEdit;
use model::settings::apply_checks::checks_of;
use shared::StoreError;
use shared::store::Store;

use super::reach::Reach;

/// The doubts that the caller has overruled.
#[derive(Clone, Copy)]
pub(super) struct Allowed {
    pub unapplied: bool,
    pub rolled_back: bool,
    pub other_image: bool,
}

pub(super) struct Doubts<'d> {
    pub store: &'d Store,
    pub reach: &'d Reach<'d>,
    /// The newest change of each key.
    pub present: &'d [Landed],
    /// The holds that wait, also for an approval, and the FAILED ones that are in force.
    pub unmerged_holds: &'d [&'d Mark],
    /// The holds in force.
    pub holds: &'d [&'d Mark],
    pub direction: Direction<'d>,
    pub allowed: Allowed,
    /// By path. Many services can share a file.
    pub histories: BTreeMap<String, History>,
}

impl Doubts<'_> {
    /// A doubt stops the service. If the caller has allowed it, it becomes a note.
    pub async fn raise(&mut self, plan: &mut Plan) -> Result<(), StoreError> {
        self.refuse_during_rollback(plan);

        let mut rolled_back = None;
        let mut unapplied = None;
        for copied in plan.values.iter().filter(|copied| copied.changes_version()) {
            if rolled_back.is_none() {
                rolled_back = self.rollback_or_hotfix(copied).await?;
            }
            let from = &copied.pair.from.path;
            let has_check = self.reach.partition_of(from).is_some_and(|own| !checks_of(&own.settings.apply_checks, from).is_empty());
            if has_check && unapplied.is_none() {
                self.read_history(from).await?;
                unapplied = promotion::unapplied(copied, &self.histories[from], self.direction);
            }
        }

        let doubts = [
            (rolled_back, State::RolledBack, self.allowed.rolled_back),
            (unapplied, State::Unapplied, self.allowed.unapplied),
            (plan.other_image.take(), State::OtherImage, self.allowed.other_image),
        ];
        for (doubt, state, is_allowed) in doubts {
            let Some(doubt) = doubt else { continue };
            if is_allowed || plan.state != State::Ready {
                plan.notes.insert(format!("{doubt}."));
            } else {
                plan.state = state;
                plan.reason = Some(doubt);
            }
        }

        self.refuse_past_hold(plan);
        self.note_hold(plan);
        Ok(())
    }

    async fn read_history(&mut self, path: &str) -> Result<(), StoreError> {
        if !self.histories.contains_key(path) {
            let changes = self.reach.history(self.store, path, self.present).await?;
            self.histories.insert(path.to_owned(), History::new(changes));
        }
        Ok(())
    }

    /// The changes of one key that have reached an environment through any of its files.
    async fn received(&mut self, places: &[FileEdit]) -> Result<Vec<Landed>, StoreError> {
        for place in places {
            self.read_history(&place.path).await?;
        }
        let layers: Vec<_> = places.iter().map(|place| (place, &self.histories[&place.path])).collect();
        Ok(promotion::received(&layers))
    }

    async fn rollback_or_hotfix(&mut self, copied: &Copied) -> Result<Option<String>, StoreError> {
        let [in_source, in_destination] = copied.places();
        let destination = self.received(in_destination).await?;
        if let Some(doubt) = promotion::rolled_back(copied, &destination, self.direction) {
            return Ok(Some(doubt));
        }

        // The history of the source can only end the doubt, so most services need no read of it.
        if promotion::hotfix(copied, &[], &destination, self.direction).is_none() {
            return Ok(None);
        }
        Ok(promotion::hotfix(copied, &self.received(in_source).await?, &destination, self.direction))
    }

    /// The admission refuses a change of a held key. This finds the holds of the keys that an override would pass.
    fn refuse_past_hold(&self, plan: &mut Plan) {
        let hold = self.holds.iter().find(|hold| plan.expects.iter().any(|place| sets(hold, place)));
        if let (State::Ready, Some(hold)) = (plan.state, hold) {
            plan.reason = Some(format!("{} gets a held value: {}", self.direction.to, hold.hold_in_words()));
            plan.state = State::Refused;
        }
    }

    /// The service keeps its request, because the refusal of the admission has its own exit code.
    fn note_hold(&self, plan: &mut Plan) {
        let is_in_the_way = |hold: &Mark| plan.values.iter().any(|copied| copied.changes_version() && sets(hold, &copied.pair.to));
        let hold = self.holds.iter().find(|hold| is_in_the_way(hold));
        if let (State::Ready, Some(hold)) = (plan.state, hold) {
            plan.notes.insert(format!("Muster refuses this service until its hold ends: {}.", hold.hold_in_words()));
        }
    }

    /// Until a rollback of the source has merged, its file still has the bad version.
    ///
    /// A rollback of the destination holds nothing while it waits for an approval, so a promotion would end it.
    fn refuse_during_rollback(&self, plan: &mut Plan) {
        if plan.state != State::Ready {
            return;
        }

        let is_in_the_way = |mark: &Mark, copied: &Copied| {
            let is_in_source = promotion::in_source(copied).iter().flat_map(|source| &source.places).any(|place| sets(mark, place));
            is_in_source
                || sets(mark, &copied.pair.from)
                || mark.stage() == Stage::Proposed && copied.deciding().any(|place| sets(mark, place))
        };
        let mut holds = self.unmerged_holds.iter();
        let Some(hold) = holds.find(|mark| plan.values.iter().any(|copied| is_in_the_way(mark, copied))) else { return };

        let state = match hold.stage() {
            Stage::Proposed => "waits for an approval; wait for its result",
            Stage::Failed => "has FAILED; send it again or release it",
            _ => "has not merged yet; wait for its result",
        };
        plan.reason = Some(format!("a rollback or a hold of {} {state}, and promote again", hold.path));
        plan.state = State::Refused;
    }
}

fn sets(mark: &Mark, file: &FileEdit) -> bool {
    mark.path == file.path && mark.each_place().any(|place| place.touches(ChangedPlace(Some(&file.edit))))
}
