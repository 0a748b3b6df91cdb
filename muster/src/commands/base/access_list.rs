//! Reads the list of accesses, and words its cells.

use admit::csv;
use api::accesses::{Access, AccessPage, ReturningAccess};
use serde_json::{Map, Value};

use super::options;
use crate::client::failure::{Failure, Kind};
use crate::client::{Call, Client};
use crate::moment::at;

/// The API's largest page.
const PAGE: &str = "100";

/// `filters` are those by which the list was read.
pub fn access_table(all: &AccessPage<Value>, filters: &[(&'static str, Option<String>)]) -> String {
    let form = if is_period(filters) { csv::Form::Period } else { csv::Form::Moment };
    let is_past = is_period(filters) || filters.iter().any(|(name, value)| *name == "at" && value.is_some());

    let mut table = form.start();
    table.extend(all.accesses.iter().map(|access| form.row(access)));
    table.extend(all.behind.iter().map(csv::not_up_to_date));
    table.extend(all.gaps.iter().map(csv::not_complete));
    table.extend((all.is_unknown_target && is_past).then(csv::unknown_target));
    table
}

pub fn is_period(filters: &[(&'static str, Option<String>)]) -> bool {
    filters.iter().any(|(name, value)| matches!(*name, "since" | "until") && value.is_some())
}

/// All accesses that fit the filters, as the server wrote them. A partition is behind if any page says so.
///
/// `since_option` is the option that has given the filter `since`.
///
/// # Errors
/// If a call fails.
pub async fn all_pages(
    client: &Client,
    filters: &[(&'static str, Option<String>)],
    since_option: &'static str,
) -> Result<AccessPage<Value>, Failure> {
    let mut all = AccessPage {
        accesses: Vec::new(),
        next_cursor: None,
        behind: Vec::new(),
        renamed_to: None,
        is_partial: false,
        is_unknown_target: false,
        gaps: Vec::new(),
    };
    let names = [options::OF_LIST, &[("since", since_option), ("until", "--until")]].concat();
    let mut cursor = None;
    loop {
        let mut query: Vec<(&str, String)> = filters.iter().filter_map(|(name, value)| Some((*name, value.clone()?))).collect();
        query.push(("limit", PAGE.to_owned()));
        query.extend(cursor.map(|cursor| ("cursor", cursor)));
        let answer = client.call(Call { query, ..Call::get("/accesses") }).await.map_err(|failure| options::named(&failure, &names))?;
        let page: AccessPage<Value> = serde_json::from_value(answer)
            .map_err(|why| Failure::new(Kind::Usage, format!("this version of muster cannot read the list of accesses ({why})")))?;
        all.accesses.extend(page.accesses);
        all.renamed_to = page.renamed_to;
        all.is_partial = page.is_partial;
        all.is_unknown_target = page.is_unknown_target;
        all.gaps.extend(page.gaps);
        for behind in page.behind {
            if all.behind.iter().all(|known| known.partition != behind.partition) {
                all.behind.push(behind);
            }
        }
        cursor = page.next_cursor;
        if cursor.is_none() {
            return Ok(all);
        }
    }
}

/// The role, and then the other attributes.
pub fn role(access: &Access) -> String {
    role_in(access.attributes.clone().unwrap_or_default())
}

/// Such as `writer until 2027-01-31 09:00 UTC, then reader`. `None`: nothing returns.
pub fn afterwards(states: &[ReturningAccess]) -> Option<String> {
    let in_words = |state: &ReturningAccess| {
        let role = if state.attributes.is_empty() { "the access without a role".to_owned() } else { role_in(state.attributes.clone()) };
        state.expires_at.as_deref().map_or(role.clone(), |end| format!("{role} until {}", at(end)))
    };
    (!states.is_empty()).then(|| states.iter().map(in_words).collect::<Vec<_>>().join(", then "))
}

/// Adds the roles that return to the words for an end.
pub fn with_afterwards(end: String, states: &[ReturningAccess]) -> String {
    match afterwards(states) {
        Some(roles) => format!("{end}, then {roles}"),
        None => end,
    }
}

fn role_in(mut attributes: Map<String, Value>) -> String {
    let role = attributes.remove("role").map(|role| csv::words(&role));
    let others = (!attributes.is_empty()).then(|| csv::words(&attributes.into()));
    role.into_iter().chain(others).collect::<Vec<_>>().join(", ")
}

pub fn approvers(access: &Access) -> String {
    const BREAK_GLASS: &str = "BREAK-GLASS";
    let present = if access.origin.break_glass { BREAK_GLASS.to_owned() } else { access.origin.approvers.join(", ") };
    let mut earlier = access.earlier_approvers.clone();
    if access.earlier_break_glass {
        earlier.insert(0, BREAK_GLASS.to_owned());
    }
    with_earlier(&present, &earlier.join(", "))
}

pub fn reasons(access: &Access) -> String {
    let by_hand = access.by_hand.as_ref().map(|edit| format!("{edit}{}", if edit.confirmed { "" } else { ", not confirmed" }));
    let present: Vec<String> = access.origin.reason.iter().cloned().chain(by_hand).collect();
    with_earlier(&present.join("; "), &access.earlier_reasons.join(", "))
}

/// Such as `cy@example.com (earlier: bob@example.com)`.
fn with_earlier(present: &str, earlier: &str) -> String {
    if earlier.is_empty() || earlier == present {
        return present.to_owned();
    }
    format!("{present} (earlier: {earlier})").trim_start().to_owned()
}
