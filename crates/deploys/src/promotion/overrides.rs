//! Finds the key by which an environment's own file overrides an inherited version.

use edits::images::KeyKind;
use edits::{Edit, Step};
use model::decide::values::Kept;
use model::request::FileEdit;
use serde_json::Value;

use super::copied::{Copied, Override};
use super::layers::Layered;
use crate::file::{File, Files};
use crate::file_names::is_kustomization;
use crate::leaves::{INNER, item, keys_of, name_of, place_at, text_of};
use crate::outline::{is_set_by_kustomize, kustomize_image};
use crate::versions::whole_value;

/// Kustomize merges the containers of these kinds by their names. A patch replaces any other list as a whole.
const WORKLOADS: [&str; 7] = ["Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "Job", "CronJob", "Pod"];

/// `None`: no own file can override the value without changing something else.
pub(super) fn find(copied: &Copied, inherited: &Layered, files: &Files<'_>) -> Option<Override> {
    let new = match &copied.new {
        Kept::Value(new) => new,
        // Only a `null` takes an inherited value away.
        Kept::Missing if kustomize_image(&copied.pair.to.edit).is_none() => &Value::Null,
        Kept::Missing | Kept::Unknown | Kept::Digest(_) => return None,
    };
    let can_override = |path: &&String| copied.later.iter().any(|place| place.path == **path);
    inherited.own_files.iter().rev().filter(can_override).find_map(|path| {
        let file = files.get(path.as_str())?.as_ref().ok()?;
        let (edit, value) =
            if is_kustomization(path) { in_images(copied, new, inherited)? } else { in_same_key(copied, new, inherited, file)? };
        Some(Override { place: FileEdit { path: path.clone(), edit }, value })
    })
}

fn in_images(copied: &Copied, new: &Value, inherited: &Layered) -> Option<(Edit, Value)> {
    // An own value needs an entry only if an open change adds one.
    let needs_entry = inherited.is_inherited || copied.underway.is_some();
    if new.is_null() || !needs_entry || !inherited.may_set_image || !is_set_by_kustomize(&copied.pair.to.edit) {
        return None;
    }
    let key = match *keys_of(&copied.pair.to.edit.at).last()? {
        edits::TAG | "newTag" => "newTag",
        "digest" => "digest",
        _ => return None,
    };
    let at = vec![Step::Key("images".to_owned()), item("name", inherited.image.as_deref()?), Step::Key(key.to_owned())];
    Some((place_at(at), text_of(new).into()))
}

fn in_same_key(copied: &Copied, new: &Value, inherited: &Layered, file: &File<'_>) -> Option<(Edit, Value)> {
    // A patch cannot have the `images` of a kustomization, but the source may show which container to set.
    let places = [&copied.pair.to.edit, &copied.pair.from.edit];
    let model = places.into_iter().find(|place| kustomize_image(place).is_none())?;
    let keys = keys_of(&model.at);
    if keys.contains(&INNER) || keys.contains(&edits::REF) {
        return None;
    }

    let at = whole_value(&model.at);
    let is_tag = at.len() < model.at.len();
    if is_tag && KeyKind::of_place(at) != KeyKind::Image && keys_of(at).last() != Some(&"value") {
        return None;
    }
    let value = if is_tag { format!("{}:{}", inherited.image.as_deref()?, text_of(new)).into() } else { new.clone() };

    let (named, document) = document_for(file.documents().ok()?, inherited.object.as_deref())?;
    let edit = Edit { named, format: file.format, ..place_at(at.to_vec()) };

    let is_workload = document["kind"].as_str().is_some_and(|kind| WORKLOADS.contains(&kind));
    let keeps_list = |end: usize| {
        let has_item = file.raw_value(&Edit { at: at[..=end].to_vec(), ..edit.clone() }).is_ok_and(|found| found.is_some());
        has_item || is_workload && matches!(keys_of(&at[..end]).last(), Some(&("containers" | "initContainers")))
    };
    let keeps_lists = (0..at.len()).filter(|end| matches!(at[*end], Step::Item(_))).all(keeps_list);
    keeps_lists.then_some((edit, value))
}

/// The document that patches the object, with its selector if the file has several.
fn document_for<'d>(documents: &'d [Value], object: Option<&str>) -> Option<(Option<String>, &'d Value)> {
    let is_it = |document: &&Value| object.is_some() && name_of(document).as_deref() == object;
    match documents {
        [] => object.is_none().then_some((None, &Value::Null)),
        [only] => {
            let has_same_kind = only["kind"].as_str() == object.and_then(|object| object.split('/').next());
            let may_be_it = object.is_none() || has_same_kind && name_of(only).is_none();
            (may_be_it || is_it(&only)).then_some((None, only))
        }
        _ => documents.iter().find(is_it).map(|document| (object.map(str::to_owned), document)),
    }
}
