//! Names the values that a promotion does not copy: a version that only one environment has, and a setting.

use api::doubts::{Code, in_words};
use edits::Step;
use model::paths::{SERVICES_FILE, file_name};
use model::request::FileEdit;

use super::{Plan, Planner};
use crate::app_version::is_empty;
use crate::file_names::chart_beside;
use crate::leaves::place_at;
use crate::promotion::copied::{Copied, is_same_version, is_set};
use crate::promotion::files::{read, read_last};
use crate::promotion::hidden::quoted;
use crate::promotion::pairs::{Service, Version, Writing};
use crate::promotion::{Direction, Pair, State, underway};

impl Planner<'_> {
    /// A version of only the source stays a doubt, if the destination has a file from which it may run the service.
    pub(super) fn leave_out_as_missing(&self, service: &Service, is_in_source: bool, plan: &mut Plan) {
        let lacking = in_words(&plan.doubts);
        plan.state = State::Missing;
        plan.reason = Some(if lacking.is_empty() { format!("{} has no version of it", self.direction.from) } else { lacking });

        let has_file = service.sides.iter().filter_map(|sides| sides[1].last()).any(|path| self.files.contains_key(path.as_str()));
        let may_run = has_file || service.may_inherit_all;
        if !is_in_source || !may_run {
            plan.doubts.clear();
        }
    }

    /// An error stops the whole service.
    pub(super) fn name_one_sided(&self, version: &Version, copied: &Copied, plan: &mut Plan) -> Result<(), String> {
        let Direction { from, to } = self.direction;
        let place = copied.shown().file_and_key();
        if !is_set(&copied.new) {
            let mut underway = copied.deciding().filter_map(|place| underway::other_value(place, copied, self.open, self.files));
            let gets = underway.find(is_set).unwrap_or_else(|| copied.old.clone());
            if !is_set(&gets) {
                return Ok(());
            }

            let words = format!("{place} is {} in {to}, and {from} has no such value", quoted(&gets, &copied.pair.to, self.files));
            plan.doubts.insert(if may_follow_chart(copied) {
                Code::EmptyTag.because(format!(
                    "{words}. Without a tag, Helm takes the appVersion of the chart, or another default. Muster knows that version only \
                     if {SERVICES_FILE} declares the chart's values.yaml, and the templates take appVersion"
                ))
            } else {
                Code::StaysBehind.because(words)
            });
            return Ok(());
        }

        let has_file = self.files.contains_key(copied.pair.to.path.as_str());
        if let Some((shared, value)) = read_last(&copied.pair.to, &version.sides[1], self.files)
            && has_file
            && is_empty(&value)
        {
            return Err(format!(
                "{to} lacks {place}, and probably inherits the empty value of {shared}, which stands for the appVersion of a chart. \
                 To let Muster add an override, declare both files in {SERVICES_FILE}"
            ));
        }
        match &version.writing {
            Writing::ProbablyInherited { path, value, layout } if has_file && !is_same_version(value, &copied.new) => {
                return Err(format!(
                    "{to} lacks {place}, and probably inherits {} from {path}. To let Muster add an override, declare that in {SERVICES_FILE}:\n{layout}",
                    quoted(value, &FileEdit { path: path.clone(), edit: copied.pair.to.edit.clone() }, self.files)
                ));
            }
            Writing::ProbablyInherited { path, .. } if has_file => {
                plan.notes.insert(format!("{to} lacks {place}, and probably inherits the same from {path}."));
            }
            Writing::ProbablyInherited { .. } | Writing::InPlace | Writing::Layered(_) => {
                plan.doubts.insert(Code::StaysBehind.because(format!("{to} lacks {place}")));
            }
        }
        Ok(())
    }

    /// The paths beside the two files of a guessed service, if they differ, and if both files leave `image.tag` empty.
    pub(super) fn charts_of_empty_tags(&self, sides: &[Vec<String>; 2]) -> Option<[String; 2]> {
        let [source, destination] = sides.each_ref().map(|paths| {
            let tag =
                FileEdit { path: paths.last()?.clone(), edit: place_at(vec![Step::Key("image".to_owned()), Step::Key("tag".to_owned())]) };
            read(&tag, self.files).is_ok_and(|value| is_empty(&value)).then(|| chart_beside(&tag.path))
        });
        Some([source?, destination?]).filter(|[source, destination]| source != destination)
    }

    /// A note, because the environments may differ in a setting.
    pub(super) fn differing_setting(&self, pair: &Pair) -> Option<String> {
        let setting = Copied::read(pair.clone(), self.files).ok()?;
        let differs = is_set(&setting.old) && !setting.stays();
        differs.then(|| {
            format!("{} is a setting, and no version of an image or a chart. It stays in {}.", setting.shown().key, self.direction.to)
        })
    }
}

/// Whether the source has an empty tag, or lacks the tag that `helm create` leaves empty.
fn may_follow_chart(copied: &Copied) -> bool {
    let FileEdit { path, edit } = &copied.pair.from;
    let is_main_tag = edits::place(&edit.at) == "image.tag" && file_name(path).starts_with("values");
    is_main_tag || is_empty(&copied.new) && edits::images::is_image_tag(&edit.at)
}
