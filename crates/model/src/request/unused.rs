//! Generated clients send `null` for the members of an edit that their user has not set.

use serde_json::{Map, Value};

/// The actions that take a value. That value can be `null`.
const WITH_VALUE: [&str; 3] = ["add", "remove", "set"];
/// The members for which `null` is no value.
const NEVER_NULL: [&str; 11] = ["at", "unset", "by", "format", "document", "in_text", "create", "any_case", "order", "anchors", "insist"];

/// Removes each `null` that only says that its member is not used.
pub(super) fn remove_unused(edit: &mut Map<String, Value>) {
    edit.retain(|name, value| !(value.is_null() && NEVER_NULL.contains(&name.as_str())));

    let has_value = |name: &str| edit.get(name).is_some_and(|value| !value.is_null());
    let has_action = WITH_VALUE.into_iter().any(has_value) || has_value("unset");
    if !has_action {
        return;
    }

    // `"was": null` expects that the key is missing. A client that sends `null` for an unused action also sends it for an unused `was`.
    let has_null_action = WITH_VALUE.into_iter().any(|name| edit.get(name).is_some_and(Value::is_null));
    let is_was_unused = has_null_action || has_value("add") || has_value("remove");

    let is_unused = |name: &str| WITH_VALUE.contains(&name) || name == "was" && is_was_unused;
    edit.retain(|name, value| !(value.is_null() && is_unused(name)));
}
