//! `--dry-run` of `set` and `submit`. It reads the checkout with the code of a round, and asks the server for the repository and for its doubts.

use std::path::Path;
use std::time::Duration;

use api::admissions::{Admitted, ItemResult, ItemResults, NewRequest};
use api::doubts::{Doubt, Doubts, TriedChange, TryChange, rejection};
use api::values::{NoValue, RefusedValue};
use deploys::doubts::{of_edits, other_uses};
use deploys::file::File;
use model::decide::claim::misspelled::MissingName;
use model::decide::claim::render::{Rendered, render};
use model::decide::claim::words::{added, left_out};
use model::files::{BaseFile, BaseFiles, Kind as FileKind};
use model::ids::OperationId;
use model::paths::folders_above;
use model::request::{Change, FileEdit, Request, check_form, keep_types};
use model::secrets::Patterns;
use places::Places;
use reqwest::Method;
use serde::Deserialize;
use serde_json::{Value, json};
use uuid::Uuid;

use super::location::Location;
use super::{Options, addressed, diff, forms, show_dry_run, wrong};
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, BATCH_PATH, Call, Client, Connection};
use crate::commands::base::options;
use crate::commands::base::repository::Files;
use crate::screen::Screen;

const NOT_ASKED: &str = "Not checked, because Muster was not asked: the target branch, your rights, holds, and newer changes.";
const NOT_CHECKED: &str = "Not checked: the files on the target branch, your rights, holds, and newer changes.";
const ONLY_DOUBTS: &str = "Not checked: --was, items of lists, holds in other files, and newer changes.";
/// The server reads files from the forge.
const TRIAL_LIMIT: Duration = Duration::from_secs(30);

pub(super) async fn show(
    connection: &Connection,
    Options { which, sending, .. }: &Options,
    files: Files<'_>,
    body: NewRequest,
    asked: &str,
    diff: Option<&str>,
    screen: &Screen,
) -> Result<(), Failure> {
    let to = which.for_dry_run(connection, files, screen).await?;
    let is_asked = to.is_some();
    let mut notes = vec![if is_asked { NOT_CHECKED } else { NOT_ASKED }.to_owned()];
    let to = to.unwrap_or_else(|| which.unchecked());
    if diff.is_some() && to.is_elsewhere {
        notes.extend(to.label.words().map(|words| format!("Warning: the diff shows the local files, but the command changes {words}.")));
    }
    let body = addressed(body, &to);
    let sent = serde_json::to_vec(&edits::AsWritten(&json!(body))).unwrap_or_default();
    Request::parse_body(&sent).map_err(|problems| wrong(options::mistakes(&problems, options::OF_REQUEST)))?;

    if let Some(change) = body.change.as_ref().filter(|change| is_asked && change["edits"].is_array()) {
        let checked = async {
            let client = Client::connect(connection).await?;
            let explained = |failure| to.label.explain(Options::explained(failure, &body, &to, screen));
            let admission = rehearse(&client, sending.key.as_deref(), &body).await.map_err(explained)?;
            Ok::<_, Failure>(tried(&client, &to.target, change).await?.into_iter().chain(admission))
        };
        let checked = Box::pin(checked).await;
        if let (Err(_), Some(diff), false) = (&checked, diff, screen.is_json()) {
            screen.content(diff);
        }
        notes.splice(..1, checked?);
    }
    show_dry_run(&body, &to.label, asked, diff, &notes, screen);
    Ok(())
}

/// Lets the server admit the request without storing it. Returns a note.
pub(super) async fn rehearse(client: &Client, key: Option<&str>, body: &NewRequest) -> Result<Option<String>, Failure> {
    let mut item = json!(body);
    item["idempotency_key"] = json!(key.map_or_else(|| format!("muster-{}", Uuid::now_v7()), str::to_owned));
    let batch = json!({ "requests": [item], "dry_run": true });
    let mut answer: ItemResults<ItemResult<Value>> = match client
        .read(Call { method: Method::POST, body: Some(&batch), ..Call::get(BATCH_PATH) })
        .await
    {
        Ok(answer) => answer.typed,
        // The policy of the caller may allow only single requests.
        Err(failure) if failure.is_denied_by_gateway() => return Ok(Some(format!("Not checked: your rights ({}).", failure.message()))),
        Err(failure) => return Err(failure),
    };
    match answer.results.pop() {
        Some(ItemResult { problem: Some(problem), http_status, .. }) => Err(Failure::of_problem(http_status, problem)),
        Some(ItemResult { request: Some(Admitted::Proposal(_)), .. }) => Ok(Some("It would wait for an approval.".to_owned())),
        _ => Ok(None),
    }
}

/// Fails if a round would reject the change. Returns notes, which name the cause if the server could not try it.
async fn tried(client: &Client, target: &str, change: &Value) -> Result<Vec<String>, Failure> {
    let not_tried = |why: &str| Ok(vec![format!("Not checked: the files on the target branch ({why}).")]);
    let rejected = |why: &str| Failure::new(Kind::No, format!("a round would reject this change: {why}"));

    let order = TryChange { target_key: target.to_owned(), change: serde_json::to_string(&edits::AsWritten(change)).unwrap_or_default() };
    let Ok(answer) = tokio::time::timeout(TRIAL_LIMIT, Box::pin(client.order_by_api(&order))).await else {
        return not_tried("the forge has not answered in time");
    };
    let doubts = match answer.and_then(Answer::<TriedChange>::of) {
        Ok(answer) => answer.typed.doubts,
        Err(failure) if RefusedValue::deserialize(failure.to_json()).is_ok_and(|refused| refused.code == NoValue::Unreadable) => {
            return Err(rejected(failure.message()));
        }
        // The real call needs no right to read, and waits while the forge is down.
        Err(failure) => return not_tried(failure.message()),
    };

    if !doubts.is_empty() && change["anyway"] != true {
        return Err(rejected(&rejection(&doubts)).with(json!({ "code": "doubtful", "doubts": doubts })));
    }
    Ok([ONLY_DOUBTS.to_owned()].into_iter().chain(doubts.iter().map(Doubt::as_warning)).collect())
}

/// The diff that a round would make of the working tree. `None`: one of the files is not there.
pub(super) fn rendered(location: &Location, change: &Change, screen: &Screen) -> Result<Option<String>, Failure> {
    let mut base = BaseFiles::new();
    let mut missing = Vec::new();
    for path in change.writes().paths() {
        if let Some((name, file)) = read(&location.root, path).map_err(|why| wrong(format!("{path} cannot be read: {why}")))? {
            base.insert(name.to_owned(), file);
            continue;
        }
        missing.push(path);
        let is_created = change.edits().iter().any(|file| file.path == path && file.edit.create);
        if !is_created && let Some(meant) = meant_file(&location.root, path) {
            screen.progress(&format!("{path} is not in the working tree, so there is no diff. Did you mean {meant}?"));
            continue;
        }
        screen.progress(&if location.is_checkout {
            format!(
                "{path} is not in the working tree, so there is no diff. If the target branch lacks it too, a new value needs --create."
            )
        } else {
            format!("There is no diff, because the current folder is not in a Git checkout. To compare {path}, run the command in one.")
        });
    }
    check_doubtful_texts(change, &base, screen).map_err(wrong)?;
    let mut found = change.clone();
    // The target branch may have a file that the working tree lacks, so its edits are not judged as those of a new file.
    for file in found.writes_mut().edits.iter_mut().filter(|file| missing.contains(&file.path.as_str())) {
        file.edit.create = false;
    }
    let refused = |why: &str| Failure::new(Kind::No, format!("with the files of your working tree: {why}"));
    if let Some((_, unclear)) = keep_types([&mut found], &base).pop_first() {
        return Err(refused(&unclear.to_string()));
    }
    found.writes_mut().edits.retain(|file| !missing.contains(&file.path.as_str()));
    let rendered = render(&[(OperationId::new(), found)], &base, &[String::new()]);
    if let Some(rejected) = rendered.expelled.first() {
        return Err(refused(&rejected.reason));
    }
    let doubts = doubts_in_files(change, &base, &rendered);
    if !doubts.is_empty() && !change.accepts_doubts() {
        return Err(refused(&rejection(&doubts)));
    }
    for key in rendered.learnt.iter().flat_map(|(_, change)| added(change)) {
        screen.progress(&format!("This key is missing, and would be added: {key}"));
    }
    for item in rendered.learnt.iter().flat_map(|(_, change)| left_out(change, Patterns::NONE)) {
        screen.progress(&format!("The list already has this item, so it would be left out: {item}"));
    }
    let mut diffs = String::new();
    for (path, before) in base {
        match rendered.files.iter().find(|file| file.path == path) {
            Some(after) => diffs += &diff(&path, before.text.and_then(Result::ok).as_deref(), after.content.as_deref()),
            None => screen.progress(&format!("{path} already has these values in the working tree.")),
        }
    }
    Ok(missing.is_empty().then_some(diffs))
}

/// A file of the working tree with a similar path.
fn meant_file(root: &Path, path: &str) -> Option<String> {
    let missing = MissingName::of(path, |start| root.join(start).exists())?;
    let entries = std::fs::read_dir(root.join(missing.folder())).ok()?;
    let names: Vec<String> = entries.flatten().filter_map(|entry| entry.file_name().into_string().ok()).collect();
    missing.corrected(&names).filter(|meant| root.join(meant).is_file())
}

/// Without its file, a doubtful text gets only a warning.
fn check_doubtful_texts(change: &Change, base: &BaseFiles, screen: &Screen) -> Result<(), String> {
    for FileEdit { path, edit } in forms::doubtful(change) {
        let text = base.get(path).and_then(|file| file.text.as_ref()?.as_ref().ok());
        if let Some(Ok(present)) = text.map(|text| edits::value_at(path, text, edit)) {
            check_form(edit, present.as_ref()).map_err(|mistake| forms::refusal(&mistake, edit))?;
        } else if let Err(mistake) = check_form(edit, None) {
            screen.progress(&format!(
                "Warning: {}. Muster takes it only if the present value has this form too.",
                mistake.in_words(&edit.at)
            ));
        }
    }
    Ok(())
}

/// These need no server. Only the server knows whether a file belongs to one service.
fn doubts_in_files(change: &Change, base: &BaseFiles, rendered: &Rendered) -> Doubts {
    let places = Places::of_path_template("access/{target_key}/{subject_id}.json");
    let mut doubts = Doubts::new();
    for file in &rendered.files {
        let edits = Vec::from_iter(change.edits().iter().filter(|own| own.path == file.path).map(|own| &own.edit));
        let before = base.get(&file.path).and_then(|found| found.text.as_ref()?.as_deref().ok());
        let format = edits.first().and_then(|edit| edit.format);
        let [before, after] =
            [before, file.content.as_deref()].map(|text| File::new(&file.path, text.unwrap_or_default(), &places, Patterns::NONE, format));
        doubts.extend(of_edits(&after, &edits));
        doubts.extend(other_uses(&before, &edits, &edits, false));
    }
    doubts
}

/// The file, or the link or submodule on its path. Git follows no link.
fn read<'p>(root: &Path, path: &'p str) -> std::io::Result<Option<(&'p str, BaseFile)>> {
    let object = |kind, text| BaseFile { kind, blob_id: String::new(), sha256: None, text };
    for name in folders_above(path).chain([path]) {
        if root.join(name).is_symlink() {
            return Ok(Some((name, object(FileKind::Link, None))));
        }
        if root.join(name).join(".git").exists() {
            return Ok(Some((name, object(FileKind::Submodule, None))));
        }
    }
    let file = root.join(path);
    let bytes = file.try_exists()?.then(|| std::fs::read(file)).transpose()?;
    let text = bytes.map(edits::text_of).transpose().map_err(std::io::Error::other)?;
    Ok(text.map(|text| (path, object(FileKind::File, Some(Ok(text))))))
}
