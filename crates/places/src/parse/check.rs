//! Finds members of places that contradict each other.

use edits::Format;

use crate::form::Form;
use crate::place::{Place, Shape, Way};
use crate::text::{Marks, Mode, Part, ROLE, SUBJECT, TARGET, Text, braced};

pub(super) fn contradictions(place: &Place) -> Vec<String> {
    let mut problems = Vec::new();
    let mut refuse = |is_wrong: bool, problem: &str| problems.extend(is_wrong.then(|| problem.to_owned()));
    let is_captured = |name: &str| place.location().any(|one| one.name == name) || place.forms().iter().all(|form| form.has(name));
    refuse(!is_captured(SUBJECT), "{subject_id} must be in \"path\", in \"at\" or in every form of \"entry\"");
    for name in place.target.captures().map(|capture| &capture.name) {
        let problem = format!("{} must be in \"path\", in \"at\" or in every form of \"entry\"; or give another \"target\"", braced(name));
        refuse(!is_captured(name), &problem);
    }
    for name in place.requires.iter().flat_map(Text::captures).map(|capture| &capture.name) {
        refuse(!is_captured(name), &format!("\"requires\" has {}, which the place does not capture", braced(name)));
    }
    let names = || std::iter::once(&place.target).chain(&place.requires);
    refuse(names().any(|name| name.has(SUBJECT) || name.has_wildcard()), "\"target\" and \"requires\" cannot have {subject_id} or \"*\"");
    let has = |name: &str| place.captures().any(|capture| capture.name == name && !capture.is_id);
    refuse(has(TARGET), "the place captures {target_key}, but \"target\" does not use it");
    refuse(has(ROLE) && place.role.is_some(), "a place has a fixed \"role\" or captures {role}, not both");
    refuse(
        place.role.as_ref().is_some_and(|role| role.contains('{')),
        "\"role\" is a fixed text; capture {role} in \"at\" or \"entry\" instead",
    );
    if let Shape::Item(forms) = &place.shape {
        refuse(!forms.iter().all(Form::has_id), "each form of \"entry\" must name the person or the target");
        let is_repeated =
            place.is_below_person() && forms.iter().all(|form| matches!(form, Form::Text(text) if text.0.len() == 1 && text.has(SUBJECT)));
        let problem =
            "\"path\" or \"at\" names the person, so give \"entry\" or \"value\"; for one file for each access, use path_template";
        refuse(is_repeated, problem);
    }
    let end = if let Some(Part::Literal(end)) = place.path.0.last() { end.as_str() } else { "" };
    let format = place.format_of(end);
    let is_open =
        !end.contains(['.', '/']) && place.path.has_wildcard() || end.ends_with('.') || end.is_empty() && place.pattern.contains(".{");
    refuse(format.is_none() && !is_open, "the path does not show the format; give \"format\": yaml, json, toml, hcl or lines");
    if format == Some(Format::Lines) {
        let are_texts = matches!(&place.shape, Shape::Item(forms) if forms.iter().all(|form| matches!(form, Form::Text(_))));
        refuse(!place.at.is_empty() || !are_texts, "in a file of lines, \"at\" is empty and each form of \"entry\" is a text");
    }
    refuse(
        matches!(format, Some(Format::Toml | Format::Hcl)) && place.at.is_empty() && matches!(place.shape, Shape::Item(_)),
        "\"at\" is missing",
    );
    refuse(place.at.first() == Some(&Way::Yaml), "\"|yaml\" must follow the key of a text");
    problems
}

/// A fixed target in `requires` must have a place, and a place that requires its own target needs another one.
pub(super) fn requirements(places: &[Place]) -> Vec<String> {
    let problem = |place: &Place| {
        let required = place.requires.as_ref()?;
        let can_have = |other: &Place| match required.fill(&Marks::new()) {
            Ok(target) => !other.is_excepted(&target) && !other.target.matches(&target, &Marks::new(), Mode::Name).is_empty(),
            Err(_) => true,
        };
        let is_met = places.iter().any(|other| !other.requires_own_target() && can_have(other));
        (!is_met)
            .then(|| format!("place {}: no other place has the target {:?} of \"requires\"", place.index + 1, required.show(&Marks::new())))
    };
    places.iter().filter_map(problem).collect()
}
