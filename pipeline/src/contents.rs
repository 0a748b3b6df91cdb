//! Files of the forge as rendering needs them.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::try_join_all;
use model::decide::claim::render::{
    Listed, Members, Rendered, attribute_files, explicit_part, folders_written, mismatched, render_with_places, texts_of, unexplained,
};
use model::decide::claim::twins::{Names, folders_of_new_names, twins};
use model::decide::settle::landed::{self, Judged};
use model::files::{BaseFile, BaseFiles, Kind};
use model::paths::folders_above;
use model::request::{Base, Change, blob_id};
use model::secrets::Patterns;
use places::{Places, Wish};
use shared::transactions::settle::record_render::Expelled;

use crate::forge::{At, Depth, EDITED_BYTES_MAX, FileContent, ForgeResult, PathQuery};
use crate::sources;

/// Single reads that run at once. For so few files, a call for many files saves no time.
const FILES_AT_ONCE: usize = 4;

/// The text of a file, or why its entries cannot be changed.
pub type Text = Result<String, String>;

/// Reads the files and folders at a commit that the members' changes depend on, with the text of each file that is edited or may contain an
/// entry of their accesses.
pub async fn base(at: At<'_>, places: &Places, members: &Members) -> ForgeResult<BaseFiles> {
    base_for(Purpose::Reading, at, places, members).await
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    Reading,
    /// Also needs each `.gitattributes` above the files.
    Writing,
}

/// As [`base`], without the texts.
pub(crate) async fn base_ids(at: At<'_>, places: &Places, members: &Members) -> ForgeResult<BaseFiles> {
    Ok(ids_for(Purpose::Reading, at, places, members).await?.0)
}

async fn base_for(purpose: Purpose, at: At<'_>, places: &Places, members: &Members) -> ForgeResult<BaseFiles> {
    let (mut found, edited) = ids_for(purpose, at, places, members).await?;
    let unexplained = unexplained(members, &found);
    let hashed: Vec<PathQuery> = unexplained.into_iter().map(|path| PathQuery { path, hash: true }).collect();
    found.extend(exist(at, &hashed).await?);
    read_texts(at, &mut found, &edited).await?;
    Ok(found)
}

/// Also returns the paths whose texts rendering needs.
async fn ids_for(purpose: Purpose, at: At<'_>, places: &Places, members: &Members) -> ForgeResult<(BaseFiles, BTreeSet<String>)> {
    let changes = || members.iter().map(|(_, change)| change);
    let whole = changes().flat_map(Change::all_files);
    let mut queries: Vec<PathQuery> =
        whole.map(|file| PathQuery { path: file.path.clone(), hash: matches!(file.base, Some(Base::Sha256(_))) }).collect();
    let mut edited: BTreeSet<String> =
        changes().flat_map(|change| change.all_edits().chain(change.expects())).map(|file| file.path.clone()).collect();
    queries.extend(edited.iter().map(|path| PathQuery { path: path.clone(), hash: false }));
    queries.extend(folders_written(members).into_iter().map(|path| PathQuery { path, hash: false }));
    let sources = sources::of_wishes(at, places, &wishes_of(places, members)).await?;
    let named: BTreeSet<&str> = queries.iter().map(|query| query.path.as_str()).collect();
    let more: BTreeSet<&str> = sources.paths.iter().flat_map(|path| folders_above(path).chain([path.as_str()])).collect();
    let more: Vec<PathQuery> = more.difference(&named).map(|path| PathQuery { path: (*path).to_owned(), hash: false }).collect();
    queries.extend(more);
    if purpose == Purpose::Writing {
        let paths = queries.iter().map(|query| query.path.as_str()).chain(sources.listed.iter().map(|file| file.path.as_str()));
        let attributes: BTreeSet<String> = paths.flat_map(attribute_files).collect();
        queries.extend(attributes.iter().map(|path| PathQuery { path: path.clone(), hash: false }));
        edited.extend(attributes);
    }
    let mut found = exist(at, &queries).await?;
    let of_entries = sources.add_to(&mut found);
    if places.needs_texts() {
        edited.extend(of_entries);
        // A revoke with its own change must not add an access to a file of the layout.
        let of_revokes = changes().filter(|change| change.wish().is_some()).flat_map(Change::files);
        edited.extend(of_revokes.map(|file| file.path.clone()).filter(|path| places.is_source(path, None)));
    }
    Ok((found, edited))
}

pub(crate) fn wishes_of(places: &Places, members: &Members) -> Vec<Wish> {
    let mut wishes = Vec::new();
    for (_, change) in members {
        wishes.extend(change.wishes(places));
        let Some(grant) = change.as_grant() else { continue };

        // A grant must know the entries of linked names. A temporary one must also know those that its access has before it.
        let mut read = grant.linked_accesses();
        read.retain(|access| places.allows_name(access));
        read.extend(grant.own_temporary().map(|purpose| purpose.access.clone()));
        wishes.extend(read.into_iter().map(|access| Wish { access, attributes: Some(places::Attributes::new()), skips_unreadable: false }));
    }
    wishes
}

pub(crate) async fn exist(at: At<'_>, queries: &[PathQuery]) -> ForgeResult<BaseFiles> {
    if queries.is_empty() {
        return Ok(BaseFiles::new());
    }
    let existing = at.forge.existing_paths(at.project, at.commit, queries).await?;
    let file = |found: crate::forge::ExistingFile| BaseFile { kind: found.kind, blob_id: found.blob_id, sha256: found.sha256, text: None };
    Ok(existing.into_iter().map(|(path, found)| (path, file(found))).collect())
}

/// What the commit has at these paths, without texts and hashes.
///
/// # Errors
/// The forge did not answer.
pub async fn at_paths(at: At<'_>, paths: &[impl AsRef<str> + Sync]) -> ForgeResult<BaseFiles> {
    let queries: Vec<PathQuery> = paths.iter().map(|path| PathQuery { path: path.as_ref().to_owned(), hash: false }).collect();
    exist(at, &queries).await
}

/// The object ids of the paths that are files.
///
/// # Errors
/// The forge did not answer.
pub async fn file_ids(at: At<'_>, paths: &[impl AsRef<str> + Sync]) -> ForgeResult<BTreeMap<String, String>> {
    let found = at_paths(at, paths).await?;
    Ok(found.into_iter().filter(|(_, file)| file.kind == Kind::File).map(|(path, file)| (path, file.blob_id)).collect())
}

/// Reads the texts of the paths that are files.
pub(crate) async fn read_texts(at: At<'_>, files: &mut BaseFiles, paths: &BTreeSet<String>) -> ForgeResult<()> {
    let unread = |path: &String| files.get(path).filter(|file| file.kind == Kind::File && file.text.is_none());
    let wanted: Vec<(String, String)> = paths.iter().filter_map(|path| Some((path.clone(), unread(path)?.blob_id.clone()))).collect();
    for ((path, _), text) in wanted.iter().zip(texts(at, &wanted).await?) {
        if let Some(file) = files.get_mut(path) {
            file.text = Some(text);
        }
    }
    Ok(())
}

/// The texts of the paths that the commit has, without folders.
pub(crate) async fn texts_at(at: At<'_>, paths: &BTreeSet<String>) -> ForgeResult<deploys::inheritance::Texts> {
    let mut files = at_paths(at, &Vec::from_iter(paths)).await?;
    files.retain(|_, file| file.kind != Kind::Folder);
    read_texts(at, &mut files, paths).await?;
    Ok(files.into_iter().map(|(path, file)| (path, file.text.unwrap_or_else(|| Err(file.kind.name().to_owned())))).collect())
}

/// The text of each file, which is given by its path and its blob id.
pub async fn texts(at: At<'_>, files: &[(String, String)]) -> ForgeResult<Vec<Text>> {
    let mut texts = Vec::with_capacity(files.len());
    each_text(at, files, |_, text| texts.push(text)).await?;
    Ok(texts)
}

/// As [`texts`], but gives each text to `take` with the number of its file. So only the texts of one call are in memory.
pub(crate) async fn each_text(at: At<'_>, files: &[(String, String)], mut take: impl FnMut(usize, Text) + Send) -> ForgeResult<()> {
    let sentence = |why: Unread| match why {
        Unread::NotText(why) => why.to_string(),
        Unread::TooLarge => format!("the file has more than {EDITED_BYTES_MAX} bytes, so its entries cannot be changed"),
    };
    each_content(at, files, |number, text| take(number, text.map_err(sentence))).await
}

/// Why a file has no text.
pub(crate) enum Unread {
    NotText(edits::NotText),
    TooLarge,
}

/// As [`each_text`], but the caller finds the words for a file without a text.
pub(crate) async fn each_content(
    at: At<'_>,
    files: &[(String, String)],
    mut take: impl FnMut(usize, Result<String, Unread>) + Send,
) -> ForgeResult<()> {
    let mut numbers = 0..;
    for some in files.chunks(at.forge.features().files_a_call) {
        let many = if some.len() > FILES_AT_ONCE { at.forge.read_many(at.project, at.commit, some).await } else { Ok(Vec::new()) };
        // If the forge is down, the single reads report that.
        let many = many.inspect_err(|error| tracing::warn!(event = "files_read_singly", %error)).unwrap_or_default();
        let by_id: BTreeMap<String, String> =
            many.into_iter().filter(|text| text.len() <= EDITED_BYTES_MAX).map(|text| (blob_id(&text), text)).collect();
        for few in some.chunks(FILES_AT_ONCE) {
            let reads: Vec<_> = few.iter().map(|file| text_of(at, file, by_id.get(&file.1))).collect();
            try_join_all(reads).await?.into_iter().zip(&mut numbers).for_each(|(text, number)| take(number, text));
        }
    }
    Ok(())
}

async fn text_of(at: At<'_>, file: &(String, String), known: Option<&String>) -> ForgeResult<Result<String, Unread>> {
    if let Some(text) = known {
        return Ok(Ok(text.clone()));
    }
    Ok(match at.forge.read_file(at.project, at.commit, &file.0, &file.1).await? {
        FileContent::Text(text) => Ok(text),
        FileContent::NotText(why) => Err(Unread::NotText(why)),
        FileContent::TooLarge => Err(Unread::TooLarge),
    })
}

/// Most calls that look for names which differ only in letter case. With this limit a round makes few calls, even if it writes to many
/// folders.
const LISTING_CALLS_MAX: usize = 4;
/// Names that one of these calls returns.
const NAMES_A_CALL: usize = 100;

/// Renders the members on this commit for the first time. Only the first rendering looks for names that differ only in letter case. Also
/// returns the files that the changes depend on.
pub async fn first_rendering(
    at: At<'_>,
    places: &Places,
    members: &Members,
    allowed_prefixes: &[String],
    patterns: &Patterns,
) -> ForgeResult<(BaseFiles, Rendered)> {
    let mut base = base_for(Purpose::Writing, at, places, members).await?;
    let mismatched = mismatched(members, &base);
    read_texts(at, &mut base, &mismatched).await?;
    let rendered = render_with_places(places, members, &base, allowed_prefixes, patterns);
    let left = without(members, &rendered.expelled);
    let names = names(at, folders_of_new_names(&left, &base)).await?;
    let twins = twins(&left, &base, &names);
    if twins.is_empty() {
        return Ok((base, rendered));
    }
    let mut again = render_with_places(places, &without(&left, &twins), &base, allowed_prefixes, patterns);
    again.expelled.extend(rendered.expelled.into_iter().chain(twins));
    Ok((base, again))
}

/// Copies only if a member is expelled, because contents may be large.
fn without<'m>(members: &'m Members, expelled: &[Expelled]) -> Cow<'m, Members> {
    if expelled.is_empty() {
        return Cow::Borrowed(members);
    }
    let left = members.iter().filter(|(operation, _)| expelled.iter().all(|gone| gone.operation != *operation)).cloned();
    Cow::Owned(left.collect())
}

async fn names(at: At<'_>, folders: Vec<String>) -> ForgeResult<Names> {
    let mut names = Names::new();
    let mut calls_left = LISTING_CALLS_MAX;
    for folder in folders {
        if calls_left == 0 {
            break;
        }
        let found = at.forge.list_folder(at.project, at.commit, &folder, Depth::Calls(calls_left)).await?;
        calls_left = calls_left.saturating_sub(found.len().div_ceil(NAMES_A_CALL).max(1));
        names.extend(found.into_iter().map(|entry| entry.path));
    }
    Ok(names)
}

/// The members with a change that is missing at `landed_by`, the commit that brought the batch to the target branch.
/// `now`: the [`base`] of the members there. A moved file stands at its earlier path.
pub(crate) async fn missing(
    landed_by: At<'_>,
    start: &str,
    places: &Places,
    members: &Members,
    judged: Judged,
    mut now: BaseFiles,
) -> ForgeResult<Vec<Expelled>> {
    let mut unheld = landed::unheld_wishes(places, members, &now);
    let listed = Listed::read(places, &texts_of(places, &now));
    let members: Members = members.iter().map(|(operation, change)| (operation.clone(), explicit_part(change, &listed, &now))).collect();
    let members = &members;
    // A folder at the path means that there is no file.
    now.retain(|_, found| found.kind != Kind::Folder);
    let whole: Vec<PathQuery> =
        members.iter().flat_map(|(_, change)| change.files()).map(|file| PathQuery { path: file.path.clone(), hash: false }).collect();
    let start = At { commit: start, ..landed_by };
    let mut before = BaseFiles::new();
    if !landed::missing(members, &before, &now, Judged::AsRendered).is_empty() {
        before = exist(start, &whole).await?;
        let doubtful = landed::in_doubt(members, &before, &now);
        read_texts(start, &mut before, &doubtful).await?;
        read_texts(landed_by, &mut now, &doubtful).await?;
    }
    let mut missing = landed::missing(members, &before, &now, judged);
    unheld.retain(|one| missing.iter().all(|other| other.operation != one.operation));
    missing.append(&mut unheld);
    Ok(missing)
}
