//! Finds the members whose result would differ from what they report.

use std::collections::BTreeSet;

use edits::Action;
use places::{Access, Files, Outcome, Places, Wish};

use super::{Listed, Outcomes, overlay, texts_of};
use crate::decide::access::typed_name::meant;
use crate::decide::claim::render::encrypted::encrypted;
use crate::decide::claim::render::rollback::restored;
use crate::decide::claim::render::{Expelled, Members, OBSTRUCTED, at, render};
use crate::decide::values::order::CHANGED_BY_OTHERS;
use crate::files::{BaseFiles, Kind};
use crate::ids::OperationId;
use crate::paths;
use crate::request::{Base, Change, GrantChange, Purpose, RevokeChange, Undoing, is_same_attribute};
use crate::secrets::Patterns;

/// Code of a revoke if the file that should contain the entry does not exist. The entry may be in a file that Muster does not read.
const ENTRY_FILE_MISSING: &str = "entry_file_missing";

/// Code of a grant if Muster does not add the access that it requires.
pub const REQUIREMENT_REFUSED: &str = "requirement_refused";

type Misfit = (&'static str, String);

fn expel(operation: &OperationId, (code, reason): Misfit) -> Expelled {
    Expelled { operation: operation.clone(), code, reason }
}

/// Checks that need only the start commit.
pub(super) fn before(places: &Places, members: &Members, start: &Listed, base: &BaseFiles) -> Vec<Expelled> {
    let linked = members.iter().flat_map(|(_, change)| change.revoked_too());
    let revoked: BTreeSet<_> = linked.map(|access| crate::access_layout::folded(&access)).collect();
    let is_revoked = |purpose: &Purpose| revoked.contains(&crate::access_layout::folded(&purpose.access));
    let misfit = |member @ (_, change): &(OperationId, Change)| match change {
        Change::Grant(grant) if grant.purpose.as_ref().is_some_and(is_revoked) => {
            Some(("contradicted", "the same batch revokes this access under a linked name; send it again if you still want it".to_owned()))
        }
        Change::Value(_) => alters_access(places, change, base),
        Change::Grant(grant) if grant.is_restore => {
            restores_lost_access(places, grant, start, base).or_else(|| overwrites_edit(places, grant, start))
        }
        Change::Grant(grant) => overwrites_edit(places, grant, start).or_else(|| repeats_login(grant, start)),
        Change::Revoke(_) => adds_access(places, member, start, base),
    };
    members.iter().filter_map(|member| Some(expel(&member.0, misfit(member)?))).collect()
}

/// Admission takes `@fox9` for `fox9` only if Muster has recorded the entries of the target.
fn repeats_login(grant: &GrantChange, start: &Listed) -> Option<Misfit> {
    let (Some(Purpose { access, .. }), Some(_)) = (&grant.purpose, &grant.listed) else { return None };
    let logins = meant(&access.subject);
    second_entry(access, logins.iter().map(|login| Access { subject: login.to_string(), target: access.target.clone() }), start)
}

/// The grants whose person has an entry under a linked name. Admission has chosen their names by the entries that Muster knew then.
/// Links can change, so this is no part of the rendering, which must give the same files each time.
pub fn beside_linked_entries(places: &Places, members: &Members, base: &BaseFiles) -> Vec<Expelled> {
    let mut linked = Vec::new();
    for (operation, change) in members {
        let others = change.as_grant().map(GrantChange::linked_accesses).unwrap_or_default();
        if let Some(purpose) = change.purpose()
            && !others.is_empty()
        {
            linked.push((operation, &purpose.access, others));
        }
    }
    if linked.is_empty() {
        return Vec::new();
    }

    let start = Listed::read(places, &texts_of(places, base));
    let mut refused = Vec::new();
    for (operation, access, others) in linked {
        let Some((code, reason)) = second_entry(access, others.into_iter(), &start) else { continue };
        refused.push(expel(operation, (code, format!("{reason}; if that fails too, an operator must run `muster adopt`"))));
    }
    refused
}

/// `others`: the same access under other names.
fn second_entry(access: &Access, mut others: impl Iterator<Item = Access>, start: &Listed) -> Option<Misfit> {
    if !start.of(access).is_empty() {
        return None;
    }
    let name = others.find(|other| !start.of(other).is_empty())?.subject;
    Some(("edit_refused", format!("{} already has {name}, so {} would be a second entry; ask for {name}", access.target, access.subject)))
}

/// An access that a person has removed from the branch gets no earlier state back.
fn restores_lost_access(places: &Places, grant: &GrantChange, start: &Listed, base: &BaseFiles) -> Option<Misfit> {
    let access = &grant.purpose.as_ref()?.access;
    let is_deleted = grant.writes.files.iter().any(|file| matches!(file.base, Some(Base::Written(_))) && at(base, &file.path).is_none());
    let is_listed = grant.listed.is_some() || grant.writes.edits.iter().any(|file| places.is_source(&file.path, None));
    let is_removed = is_listed && start.of(access).is_empty();
    let reason = "the access is not on the target branch any more, so its earlier state is not restored";
    (is_deleted || is_removed).then(|| ("base_mismatch", reason.to_owned()))
}

/// A change of an access was decided for the entry that Muster knew. It does not undo what a person has done to that entry since.
fn overwrites_edit(places: &Places, grant: &GrantChange, start: &Listed) -> Option<Misfit> {
    let purpose = grant.purpose.as_ref()?;
    let (replaced, wanted) = purpose.replaced.as_ref().zip(grant.listed.as_ref())?;
    let entries = start.of(&purpose.access);
    let is_edited = |(name, now): (&String, &serde_json::Value)| {
        [replaced, wanted].iter().all(|attributes| attributes.get(name).is_some_and(|value| !is_same_attribute(value, now)))
    };
    let edit = if entries.is_empty() && (start.has_list(&purpose.access.target) || start.unreadable.is_empty()) {
        "removed"
    } else if places.attributes(&entries).iter().any(is_edited) {
        "changed"
    } else {
        return None;
    };
    let advice = "if you still want this grant, send it again; if that fails too, an operator must run `muster adopt`";
    Some((CHANGED_BY_OTHERS, format!("a commit that Muster did not make has {edit} the entry of this access; {advice}")))
}

/// A change never adds, alters or removes an access. Admission checks its edits; this checks their result, with the present layout.
fn alters_access(places: &Places, change: &Change, base: &BaseFiles) -> Option<Misfit> {
    let accesses = |path: &str, text: Option<&str>| {
        let entries = text.map(|text| places.read(path, text).entries).unwrap_or_default();
        entries.into_iter().map(|entry| (entry.access, entry.attributes)).collect::<Vec<_>>()
    };
    let differs = |(path, edits): (&str, Vec<edits::Edit>)| {
        let before = at(base, path).and_then(|file| file.text.as_ref()?.as_deref().ok());
        if !places.is_source(path, None) {
            return None;
        }
        let after = if change.is_rollback() {
            restored(change, path, before, Patterns::NONE).ok()?
        } else {
            edits::apply(path, before, &[edits]).text
        };
        (accesses(path, before) != accesses(path, after.as_deref())).then(|| path.to_owned())
    };
    let whole = change.files().iter().find(|file| places.touches_access(&file.path, None)).map(|file| file.path.clone());
    let path = whole.or_else(|| change.writes().edits_by_path().into_iter().find_map(differs))?;
    Some(("change_alters_access", format!("the change would alter an access in {path:?}; send a grant or a revoke for that")))
}

/// A revoke never adds an access.
fn adds_access(places: &Places, member: &(OperationId, Change), start: &Listed, base: &BaseFiles) -> Option<Misfit> {
    let change = &member.1;
    let written = change.files().iter().filter(|file| file.content.is_some()).map(|file| &file.path);
    let added = change.edits().iter().filter(|file| matches!(file.edit.action, Action::Add { .. } | Action::Set(_))).map(|file| &file.path);
    if !written.chain(added).any(|path| places.is_source(path, None)) {
        return None;
    }
    let alone = render(std::slice::from_ref(member), base, &[String::new()]);
    let mut files = Files::new();
    overlay(&mut files, alone.files.iter().map(|file| (&file.path, &file.content)));
    let after = Listed::read(places, &files);
    let new = after.not_in(start)?;
    Some((
        "revoke_adds_access",
        format!("the change would add an access to {} in {:?}; a revoke never adds one", new.access.target, new.path),
    ))
}

/// Checks of what the places did. `idle`: the members whose own files and edits changed nothing.
pub(super) fn after(
    places: &Places,
    members: &Members,
    outcomes: &Outcomes<'_>,
    idle: &BTreeSet<OperationId>,
    start: &Listed,
    base: &BaseFiles,
    allowed_prefixes: &[String],
) -> Vec<Expelled> {
    let misfit = |(operation, change): &(OperationId, Change)| {
        let (wish, outcome) = outcomes.get(operation)?;
        let is_unchanged = idle.contains(operation) && outcome.edits.is_empty() && start.of(&wish.access).is_empty();
        let lost = if is_unchanged { lost_file(places, change, wish, outcome, start, base) } else { None };
        lost.or_else(|| outlasting(change, outcome))
            .or_else(|| outcome.edits.keys().find_map(|path| wrong_path(path, change, wish, base, allowed_prefixes)))
    };
    members.iter().filter_map(|member| Some(expel(&member.0, misfit(member)?))).collect()
}

/// A revoke found nothing to remove. That is no proof if the file which had the entry is gone.
fn lost_file(places: &Places, change: &Change, wish: &Wish, outcome: &Outcome, start: &Listed, base: &BaseFiles) -> Option<Misfit> {
    let Change::Revoke(RevokeChange { undoing: Some(Undoing { needs_file: true, .. }), .. }) = change else { return None };
    if start.has_list(&wish.access.target) && change.has_entries() {
        return None;
    }
    let is_lost = |path: &&String| at(base, path).is_none() && (outcome.is_file_missing || !places.is_source(path, Some(wish)));
    let place = match change.edits().iter().map(|file| &file.path).find(is_lost) {
        Some(path) => path,
        None if change.writes().is_empty() && outcome.is_file_missing => &outcome.looked_at,
        None => return None,
    };
    let reason = format!(
        "the file with the entry was not found ({place}), so the access may still exist. If the file has moved, correct the places of the \
         partition. If the target does not exist any more, close it with `muster target set`. Then revoke again"
    );
    Some((ENTRY_FILE_MISSING, reason))
}

/// An access that `requires` adds has no end, so the earlier state would not return.
fn outlasting(change: &Change, outcome: &Outcome) -> Option<Misfit> {
    let grant = change.as_grant()?;
    let required = &outcome.implied.iter().find(|wish| grant.is_temporary && wish.attributes.is_some())?.access.target;
    let reason = format!("the person must also have {required}, which would stay after this temporary grant; grant {required} first");
    Some((REQUIREMENT_REFUSED, reason))
}

/// A revoke may write outside the allowed prefixes, because an access must stay revocable.
fn wrong_path(path: &str, change: &Change, wish: &Wish, base: &BaseFiles, allowed_prefixes: &[String]) -> Option<Misfit> {
    if let Err(why) = paths::check_path(path).and_then(|()| paths::check_names(path)) {
        return Some(("path_not_allowed", why));
    }
    if wish.attributes.is_some() && !paths::is_allowed(path, allowed_prefixes) {
        return Some(("path_not_allowed", format!("{path:?} is outside the path prefixes that the partition allows")));
    }
    if wish.attributes.is_some()
        && let Some(refusal) = encrypted(path, base)
    {
        return Some(refusal);
    }
    if change.files().iter().any(|file| file.path == path) {
        return Some(("entry_stays", format!("the access would still be in {path:?} after the change; remove it there")));
    }
    let is_in_the_way = |part: &&str| base.get(*part).is_some_and(|found| (found.kind == Kind::Folder) == (*part == path));
    let taken = paths::folders_above(path).chain([path]).find(is_in_the_way)?;
    Some((OBSTRUCTED, format!("{taken:?} is {} on the target branch, so {path:?} cannot be written", base[taken].kind.name())))
}

/// Members whose result another member takes back by `requires`. The revoke stays in the batch, because an access that must go, goes.
pub(super) fn contradicted(
    places: &Places,
    operations: &[&OperationId],
    wishes: &[Wish],
    outcomes: &Outcomes<'_>,
    files: &Files,
) -> Vec<Expelled> {
    let mut expelled = Vec::new();
    for ((operation, wish), held) in operations.iter().zip(wishes).zip(places.holds(files, wishes)) {
        let Err(why) = held else { continue };
        let adds_it = |(_, (_, outcome)): &(&&OperationId, &(&Wish, Outcome))| {
            outcome.implied.iter().any(|other| {
                other.attributes.is_some() && crate::access_layout::folded(&other.access) == crate::access_layout::folded(&wish.access)
            })
        };
        let is_revoke = wish.attributes.is_none();
        let loser = if is_revoke { outcomes.iter().find(adds_it).map_or(operation, |(grant, _)| grant) } else { operation };
        let reason = format!("another request of the same batch contradicts this one ({why}); send it again if you still want it");
        expelled.push(expel(loser, ("contradicted", reason)));
    }
    expelled.sort_by(|a, b| a.operation.cmp(&b.operation));
    expelled.dedup_by(|a, b| a.operation == b.operation);
    expelled
}
