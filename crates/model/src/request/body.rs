//! Reads and checks the members of a request's body, and its change.

mod fields;

use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Map, Value};

use self::fields::Fields;
use super::json::{self, Members};
use super::limits::NESTING_MAX;
use super::text::other_than_json;
use super::unused::remove_unused;
use super::writes::{Base, FileChange, FileEdit, Writes};
use super::{OrderOptions, PRIORITY_MAX, PromotionPart, REASON_MAX, WrittenIn};
use crate::ids::PartitionKey;
use crate::input_error::InputError;
use crate::moment::Span;
use crate::no_target::{NO_TARGET, no_target_in};
use crate::state::Action;
use crate::{invisible, paths};

/// Most files in one request. Each file adds reads and calls of the forge to a round.
pub const FILES_MAX: usize = 50;
/// Most entries that one request changes.
pub const EDITS_MAX: usize = 250;
/// Highest `sequence`: every JSON library reads whole numbers up to this one exactly.
const SEQUENCE_MAX: u64 = (1 << 53) - 1;

/// The members of a body before they are checked. A member that a form sent empty counts as missing.
#[derive(Debug, Default)]
pub(super) struct Body<'j> {
    /// Only in an item of a batch. A single request has its key in the header.
    pub idempotency_key: Option<String>,
    pub subject_id: Option<String>,
    pub target_key: Option<String>,
    pub names_no_repository: bool,
    pub action: Option<Action>,
    pub expires_at: Option<String>,
    pub attributes: Map<String, Value>,
    pub approval_ref: Option<String>,
    pub change: Option<BodyChange<'j>>,
    pub priority: u64,
    pub temporary: bool,
    pub sequence: Option<u64>,
    pub order: OrderOptions,
    pub duration_s: Option<u64>,
    pub reason: Option<String>,
    pub break_glass: bool,
}

#[derive(Debug, Default)]
pub(super) struct BodyChange<'j> {
    files: Option<Vec<BodyFile>>,
    edits: Option<Vec<&'j RawValue>>,
    pub promotion: Option<Box<PromotionPart>>,
    pub written_in: Option<Vec<WrittenIn>>,
    pub keep_type: Option<Vec<usize>>,
    pub keep_form: Option<Vec<usize>>,
    pub anyway: bool,
    expects: Option<Vec<&'j RawValue>>,
}

/// An edit needs a condition for each other file of its environment.
const EXPECTS_MAX: usize = 4 * EDITS_MAX;
const MEMBERS: [&str; 19] = [
    "idempotency_key",
    "subject_id",
    "target_key",
    "action",
    "expires_at",
    "attributes",
    "approval_ref",
    "change",
    "priority",
    "temporary",
    "sequence",
    "sequence_of_place",
    "hold",
    "overwrite",
    "wait_in_turn",
    "duration_s",
    "reason",
    "break_glass",
    "partition",
];

impl<'j> Body<'j> {
    /// An error means that the text is no JSON object. Errors in single members are added to `problems`.
    pub fn read(text: &'j str, problems: &mut Vec<InputError>) -> Result<Self, String> {
        if text.trim_start().starts_with('[') {
            return Err("the body is a list; send one request as an object, or several to /requests/batch".to_owned());
        }
        let unread = |why| other_than_json(text).map_or_else(|| format!("the body is not a request: {why}"), str::to_owned);
        let Members(members) = serde_json::from_str(text).map_err(unread)?;
        let mut fields = Fields::new("", &MEMBERS, members, problems);
        let action_name = fields.given("action").and_then(|text| serde_json::from_str::<String>(text.get()).ok());
        let action = action_name.and_then(|name| Action::from_name(&name.trim().to_lowercase()));
        let is_change = match action {
            Some(action) => action == Action::Change,
            // The action gets its own error. An error about a missing subject would mislead the sender of a change.
            None => fields.given("change").is_some(),
        };
        let mut body = Self {
            action,
            idempotency_key: fields.text("idempotency_key"),
            subject_id: if is_change { fields.text("subject_id") } else { fields.needed("subject_id") },
            target_key: if is_change { fields.text("target_key") } else { fields.needed("target_key") },
            expires_at: fields.text("expires_at"),
            approval_ref: fields.text("approval_ref"),
            reason: fields.text("reason").map(|text| text.trim().to_owned()).filter(|text| !text.is_empty()),
            ..Self::default()
        };
        let partition = fields.text("partition");
        if is_change && body.target_key.is_none() {
            body.target_key = Some(NO_TARGET.into());
            body.names_no_repository = partition.is_none();
        }
        if let Some(key) = partition {
            if !is_change || body.target_key.as_deref() != Some(NO_TARGET) {
                fields.problems.push(InputError::invalid(
                    "partition",
                    "partition is only for a change without target_key, because a target has its own partition",
                ));
            } else if let Some(key) = keep(fields.problems, PartitionKey::parse(key).map_err(InputError::from)) {
                body.target_key = Some(no_target_in(&key));
            }
        }
        if let Some(name) = fields.needed("action")
            && action.is_none()
        {
            fields.problems.push(InputError::invalid("action", format!("action is {name:?}; send \"grant\", \"revoke\" or \"change\"")));
        }
        if let Some(text) = fields.filled("priority") {
            let number = text.get().trim_matches('"').trim().parse();
            let whole = number.map_err(|_| {
                InputError::invalid("priority", format!("priority is {:.40}; send a whole number from 0 to {PRIORITY_MAX}", text.get()))
            });
            body.priority = keep(fields.problems, whole).unwrap_or_default();
        }
        body.sequence = fields.whole("sequence", 0..=SEQUENCE_MAX);
        body.order = OrderOptions {
            sequence_of_place: fields.flag("sequence_of_place"),
            hold: fields.flag("hold"),
            overwrite: fields.flag("overwrite"),
            wait_in_turn: fields.flag("wait_in_turn"),
        };
        body.duration_s = fields.whole("duration_s", 1..=Span::MAX.0);
        body.temporary = fields.flag("temporary");
        body.break_glass = fields.flag("break_glass");
        if let Some(Members(attributes)) = fields.filled("attributes").and_then(|text| fields.object("attributes", text)) {
            for (name, value) in attributes {
                let whole = format!("attributes.{name}");
                let Some(value) =
                    keep(fields.problems, json::read(&whole, value, NESTING_MAX).map_err(|why| InputError::invalid(&whole, why)))
                else {
                    continue;
                };
                if body.attributes.insert(name, value).is_some() {
                    fields.problems.push(InputError::invalid(&whole, format!("{whole} appears twice; send it once")));
                }
            }
        }
        let known = fields.problems.len();
        body.change = fields.given("change").and_then(|text| fields.object("change", text)).map(|Members(members)| {
            let mut fields = Fields::new(
                "change.",
                &["files", "edits", "promotion", "written_in", "keep_type", "keep_form", "expects", "anyway"],
                members,
                fields.problems,
            );
            BodyChange {
                files: fields.list("files"),
                edits: fields.list("edits"),
                promotion: fields.typed("promotion"),
                written_in: fields.list("written_in"),
                keep_type: fields.list("keep_type"),
                keep_form: fields.list("keep_form"),
                expects: fields.list("expects"),
                anyway: fields.flag("anyway"),
            }
        });
        // A member that could not be read has its own problem, and is not reported as missing.
        if fields.problems.len() != known {
            body.change = None;
        }
        if body.action == Some(Action::Change) && fields.given("change").is_none() {
            fields
                .problems
                .push(InputError::missing("change", "change is missing; with the action \"change\", it names the files or edits"));
        }
        Ok(body)
    }

    pub fn problems_of_reason_and_end(&self) -> Vec<InputError> {
        let mut problems = InputError::each("reason", self.reason.iter().filter_map(|reason| check_reason("reason", reason).err()));
        if self.break_glass && self.reason.is_none() {
            problems.push(InputError::invalid("break_glass", "break_glass needs a reason, which the owners of the target will read"));
        }
        if self.duration_s.is_some() && self.expires_at.is_some() {
            problems.push(InputError::invalid("expires_at", "expires_at and duration_s both give the end; send one of them"));
        }
        problems
    }
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct BodyFile {
    path: String,
    #[serde(default)]
    content: Option<String>,
    #[serde(default)]
    delete: Option<bool>,
    #[serde(default)]
    base: Option<String>,
}

/// Checks a person's explanation. It may have several lines.
pub fn check_reason(name: &str, text: &str) -> Result<(), String> {
    let is_wrong = text.chars().count() > REASON_MAX || text.chars().any(|c| c.is_control() && !matches!(c, '\n' | '\r' | '\t'));
    if is_wrong { Err(format!("{name} is longer than {REASON_MAX} characters or contains a control character")) } else { Ok(()) }
}

/// Returns the value, or adds the error to the problems.
pub(super) fn keep<T, E>(problems: &mut Vec<E>, value: Result<T, E>) -> Option<T> {
    value.map_err(|why| problems.push(why)).ok()
}

/// The change in its canonical form, and the positions of the edits with `insist`.
/// Its files are sorted, so the order in which they are sent does not matter.
pub(super) fn check_change(problems: &mut Vec<InputError>, body: BodyChange<'_>, action: Option<Action>) -> (Writes, Vec<usize>) {
    match (&body.files, &body.edits) {
        (None, None) => problems.push(InputError::invalid("change", "change has neither files nor edits; omit change, or add one of them")),
        (Some(files), _) if files.is_empty() => {
            problems.push(InputError::invalid("change.files", "change.files is empty; omit change, or name at least one file"));
        }
        (_, Some(edits)) if edits.is_empty() => {
            problems.push(InputError::invalid("change.edits", "change.edits is empty; omit it, or name at least one entry"));
        }
        _ => {}
    }
    let files = body.files.unwrap_or_default();
    let edits = body.edits.unwrap_or_default();
    let counts = [
        ("files", files.len(), FILES_MAX),
        ("edits", edits.len(), EDITS_MAX),
        ("written_in", body.written_in.map_or(0, |all| all.len()), EDITS_MAX),
        ("keep_type", body.keep_type.map_or(0, |all| all.len()), EDITS_MAX),
        ("keep_form", body.keep_form.map_or(0, |all| all.len()), EDITS_MAX),
    ];
    for (name, count, most) in counts {
        if count > most {
            problems.push(InputError::invalid(
                &format!("change.{name}"),
                format!("change.{name} has {count} items, but a request may have {most}; split it into several requests"),
            ));
            return Default::default();
        }
    }
    let mut files: Vec<FileChange> = files.into_iter().enumerate().map(|(at, file)| check_file(problems, at, file)).collect();
    files.sort_by(|a, b| a.path.cmp(&b.path));
    let (edits, insists): (Vec<FileEdit>, Vec<bool>) =
        edits.into_iter().enumerate().filter_map(|(at, edit)| check_edit(problems, &format!("change.edits[{at}]"), edit, action)).unzip();
    let writes = Writes { files, edits };
    check_paths(problems, &writes);
    (writes, (0..insists.len()).filter(|at| insists[*at]).collect())
}

fn check_file(problems: &mut Vec<InputError>, at: usize, file: BodyFile) -> FileChange {
    let mut own = Vec::new();
    let is_written = file.content.is_some();
    if let Err(why) = paths::check_path(&file.path).and_then(|()| if is_written { paths::check_names(&file.path) } else { Ok(()) }) {
        own.push(why);
    }
    let base = file.base.and_then(|base| keep(&mut own, check_base(&file.path, base)));
    let content = match (file.content, file.delete.unwrap_or_default()) {
        (Some(content), false) => Some(content),
        (None, true) => None,
        _ => {
            own.push(format!("file {:?} needs either \"content\" or \"delete\": true", file.path));
            None
        }
    };
    if content.is_none() && base == Some(Base::Absent) {
        own.push(format!("file {:?} is to be deleted, but its base says that it is absent", file.path));
    }
    let name = format!("change.files[{at}]");
    problems.extend(own.iter().map(|why| InputError::invalid(&name, format!("{name}: {why}"))));
    FileChange { path: file.path, content, base }
}

/// An error of serde quotes a text that stands in the place of a list or an object. That text may be a secret.
fn without_sent_text(error: &str) -> String {
    match (error.split_once("invalid type: string "), error.rsplit_once(", expected ")) {
        (Some((start, _)), Some((_, expected))) => format!("{start}invalid type: string, expected {expected}"),
        _ => error.to_owned(),
    }
}

/// `None`: the change has no conditions.
pub(super) fn check_expects(problems: &mut Vec<InputError>, body: &BodyChange<'_>) -> Option<Vec<FileEdit>> {
    let expects = body.expects.as_ref()?;
    if expects.len() > EXPECTS_MAX {
        problems.push(InputError::invalid("change.expects", format!("change.expects has more than {EXPECTS_MAX} items")));
        return None;
    }
    let checked = |(at, edit): (usize, &&RawValue)| check_edit(problems, &format!("change.expects[{at}]"), edit, Some(Action::Change));
    Some(expects.iter().enumerate().filter_map(checked).map(|(file, _)| file).collect())
}

/// The edit, and whether its sender insists on its value.
fn check_edit(problems: &mut Vec<InputError>, name: &str, edit: &RawValue, action: Option<Action>) -> Option<(FileEdit, bool)> {
    let mut edit = keep(problems, json::read(name, edit, NESTING_MAX).map_err(|why| InputError::invalid(name, why)))?;
    if let Some(members) = edit.as_object_mut() {
        remove_unused(members);
    }
    let insist = edit.as_object_mut().and_then(|members| members.remove("insist"));
    let file = FileEdit::deserialize(edit).map_err(|why| without_sent_text(&why.to_string()));
    let file = keep(problems, file.map_err(|why| InputError::invalid(name, format!("{name}: {why}"))))?;
    let size = paths::check_size(&file.path).and_then(|()| file.edit.check_steps().map_err(|why| why.to_string()));
    keep(problems, size.map_err(|why| InputError::invalid(name, format!("{name}: {why}"))))?;

    let mut own = Vec::from_iter(paths::check_path(&file.path).err());
    if insist.as_ref().is_some_and(|insist| !insist.is_boolean() || action != Some(Action::Change)) {
        own.push("\"insist\" is true or false, and only for the action \"change\"".to_owned());
    }
    if action == Some(Action::Change) {
        own.extend(invisible::check_edit(&file.edit).err());
    } else if file.edit.is_only_for_changes() {
        own.push(format!("the edit of {:?} has a format, a selector or anchors that only the action \"change\" may use", file.path));
    }
    problems.extend(own.iter().map(|why| InputError::invalid(name, format!("{name}: {why}"))));
    Some((file, insist == Some(Value::Bool(true))))
}

/// Checks that each file is either written as a whole, and only once, or edited.
fn check_paths(problems: &mut Vec<InputError>, writes: &Writes) {
    let mut set = paths::PathSet::default();
    // A path past its limits has its problem already.
    for path in writes.paths().into_iter().filter(|path| paths::check_size(path).is_ok()) {
        if set.touches(path) {
            problems.push(InputError::invalid("change", format!("file {path:?} is named twice, or lies under another file of the change")));
        }
        set.insert(path);
    }
}

fn check_base(path: &str, base: String) -> Result<Base, String> {
    if base == "absent" {
        return Ok(Base::Absent);
    }
    let is_hash = base.len() == 64 && base.bytes().all(|b| b.is_ascii_digit() || (b'a'..=b'f').contains(&b));
    if is_hash {
        Ok(Base::Sha256(base))
    } else {
        Err(format!("base of file {path:?} is neither \"absent\" nor 64 lower-case hex digits of a SHA-256"))
    }
}
