//! Turns the values that a service copies into the edits and the conditions of its request.

use std::collections::{BTreeMap, BTreeSet};

use api::doubts::Code;
use edits::Edit;
use model::request::FileEdit;
use serde_json::json;

use super::{Plan, Planner, is_same_place};
use crate::doubts::patches;
use crate::promotion::aliases::{self, FileEdits};
use crate::promotion::copied::{Copied, is_same_key};
use crate::promotion::pairs::Service;
use crate::promotion::trials::{self, Trial};
use crate::promotion::{State, locks};
use crate::versions::whole_value;

impl Planner<'_> {
    pub(super) fn finish(&self, service: &Service, plan: &mut Plan) -> Result<(), String> {
        if plan.values.is_empty() {
            plan.state = State::Same;
        }
        let locks = locks::copies(&plan.values, self.files, self.direction)?;
        plan.values.extend(locks);
        plan.doubts.extend(locks::outdated(&plan.values, self.files));
        let behind_ranges = locks::behind_ranges(service, &plan.values, self.files, self.direction);
        plan.doubts.extend(behind_ranges.into_iter().map(|words| Code::StaysBehind.because(words)));

        let mut by_path = BTreeMap::<String, Vec<Edit>>::new();
        for FileEdit { path, edit } in plan.values.iter().map(Copied::edit) {
            let edit = if self.anchors { Edit { anchors: true, anchored_value: true, ..edit } } else { edit };
            by_path.entry(path).or_default().push(edit);
        }
        for (path, own) in by_path {
            self.add_edits(service, &path, own, plan)?;
        }

        plan.doubts.extend(service.sides.iter().flat_map(|sides| patches::of_promotion(sides, &plan.edits, self.files)));

        // A key that the request sets has its own condition.
        let mut set = BTreeMap::<_, Vec<&FileEdit>>::new();
        for place in plan.values.iter().map(Copied::place) {
            set.entry(steps_of(place)).or_default().push(place);
        }
        let mut seen = BTreeSet::new();
        plan.expects.retain(|condition| {
            let is_set = set.get(&steps_of(condition)).into_iter().flatten().any(|place| is_same_place(place, condition));
            !is_set && seen.insert(json!(condition).to_string())
        });
        Ok(())
    }

    fn add_edits(&self, service: &Service, path: &str, own: Vec<Edit>, plan: &mut Plan) -> Result<(), String> {
        let Some(Ok(file)) = self.files.get(path) else { return Err(format!("{} lacks {path}", self.direction.to)) };
        let own = own.iter().map(|edit| file.with_format(edit));
        let (repeated, written): (Vec<Edit>, Vec<Edit>) = own.partition(|edit| file.is_repeated(edit));

        let is_written = |one: &&Copied| one.place().path == path && written.iter().any(|edit| is_same_key(edit, &one.place().edit));
        let must_change = plan.values.iter().filter(is_written).any(|one| one.underway.is_none() && !one.stays());
        let trial = Trial { edits: written.clone(), must_change };
        plan.edits.extend(written.iter().map(|edit| FileEdit { path: path.to_owned(), edit: edit.clone() }));

        if repeated.is_empty() && !(self.anchors && file.has_aliases()) {
            plan.trials.insert(path.to_owned(), trial);
            return Ok(());
        }

        // The aliases are compared with the edited file, so its edits must work.
        if let Some(reason) = trials::refusals(file, &[&trial]).remove(0) {
            return Err(reason);
        }
        // The request itself can change these.
        plan.expects.retain(|condition| condition.path != path || !file.is_repeated(&condition.edit));

        let no_files = Default::default();
        let sides = service.sides.iter().find(|sides| sides[1].iter().any(|file| file == path)).unwrap_or(&no_files);
        plan.notes.extend(aliases::changed(&FileEdits { file, written, repeated, sides }, self.files, self.direction)?);
        Ok(())
    }
}

/// Equal for the same places, so that a plan with many keys need not compare each with each.
fn steps_of(place: &FileEdit) -> String {
    json!([place.path, whole_value(&place.edit.at)]).to_string()
}
