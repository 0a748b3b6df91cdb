//! The caller and the request that `muster rules check` explains.

use std::time::Duration;

use clap::{ArgGroup, Args};
use model::ids::{Principal, SubjectId, TargetKey};
use model::moment::Moment;
use model::no_target::NO_TARGET;
use model::request::{Change, FileChange, FileEdit, Request, Writes};
use model::rules::{Identity, Kind};
use model::state::Action;
use serde_json::json;

use crate::moment::duration;
use crate::typed::pairs;

/// A request with a duration gets the same answer at any time.
const ANY_TIME: &str = "2000-01-01T00:00:00Z";

#[derive(Debug, Args)]
#[command(group = ArgGroup::new("request").args(["target", "paths"]).multiple(true))]
pub struct Example {
    /// Explain a request for this target
    #[arg(long, value_parser = |name: &str| TargetKey::parse(name))]
    target: Option<TargetKey>,
    /// The caller is this signed-in person
    #[arg(long, requires = "request", value_parser = |name: &str| SubjectId::parse(name))]
    person: Option<SubjectId>,
    /// A group of the caller, who is a person only with --person; repeat the option for several groups
    #[arg(long = "group", value_name = "GROUP", requires = "request")]
    groups: Vec<String>,
    /// The caller has the API token with this name
    #[arg(long, value_name = "NAME", requires = "request", conflicts_with_all = ["person", "groups", "claims", "caller"])]
    token: Option<String>,
    /// A claim of the caller's token; without --person, the caller is a job
    #[arg(long = "claim", value_name = "NAME=VALUE", requires = "request")]
    claims: Vec<String>,
    /// The `sub` of the caller's token, or its IAM role
    #[arg(long, value_name = "PRINCIPAL", requires = "request")]
    caller: Option<String>,
    /// The caller is an operator
    #[arg(long, requires = "request")]
    operator: bool,
    /// grant, revoke or change [default: grant; change for --path without --target]
    #[arg(long, requires = "request", value_parser = action)]
    action: Option<Action>,
    /// Who gets or loses the access, or what changes [default: --person, or else the first --path]
    #[arg(long, requires = "request", value_parser = |name: &str| SubjectId::parse(name))]
    subject: Option<SubjectId>,
    /// The role that the access would have
    #[arg(long, requires = "request")]
    role: Option<String>,
    /// Another attribute that the access would have
    #[arg(long = "attribute", value_name = "NAME=VALUE", requires = "request")]
    attributes: Vec<String>,
    /// The access would end after this time [default: never]
    #[arg(long = "for", value_name = "DURATION", value_parser = duration, requires = "request")]
    length: Option<Duration>,
    /// A file that the request's own change writes; repeat the option for several files
    #[arg(long = "path", value_name = "PATH")]
    paths: Vec<String>,
    /// The request sets only this key in these files; repeat the option for several keys [default: it writes the whole files]
    #[arg(long = "key", value_name = "KEY", requires = "paths")]
    keys: Vec<String>,
    /// The request is a break-glass request
    #[arg(long, requires = "request")]
    break_glass: bool,
}

pub struct Imagined {
    pub identity: Identity,
    pub request: Request,
    pub now: Moment,
}

impl Example {
    /// `None`: the command line describes no request.
    pub fn imagined(&self) -> Result<Option<Imagined>, String> {
        let target = match &self.target {
            Some(target) => target,
            None if self.paths.is_empty() => return Ok(None),
            None => &TargetKey::parse(NO_TARGET).map_err(|why| why.to_string())?,
        };
        Ok(Some(Imagined { identity: self.identity()?, request: self.request(target)?, now: Moment::parse(ANY_TIME)? }))
    }

    fn identity(&self) -> Result<Identity, String> {
        let kind = match self {
            Self { token: Some(_), .. } => Kind::Token,
            _ if self.person.is_some() || !self.groups.is_empty() => Kind::SignedIn,
            _ if !self.claims.is_empty() => Kind::Job,
            _ if self.caller.is_some() || self.operator => Kind::Other,
            _ => return Err("name the caller with --person, --group, --token, --claim, --caller or --operator".to_owned()),
        };
        let principal = Principal::parse(self.token.as_deref().or(self.caller.as_deref()).unwrap_or("this-caller"));
        Ok(Identity {
            kind,
            person: self.person.clone(),
            groups: self.groups.clone(),
            claims: pairs("--claim", &self.claims)?,
            is_operator: self.operator,
            ..Identity::named(principal.map_err(|why| why.to_string())?)
        })
    }

    fn request(&self, target: &TargetKey) -> Result<Request, String> {
        let action = self.action.unwrap_or(if self.target.is_some() { Action::Grant } else { Action::Change });
        // The subject of a change begins with its file.
        let of_file = self.paths.first().filter(|_| action == Action::Change).and_then(|path| SubjectId::parse(format!("{path}:")).ok());
        let subject = self.subject.as_ref().or(self.person.as_ref()).or(of_file.as_ref());
        let subject = subject.ok_or("name the subject of the request with --subject")?;
        if action == Action::Change && self.paths.is_empty() {
            return Err("a change writes files; name them with --path".to_owned());
        }
        let mut attributes = pairs("--attribute", &self.attributes)?;
        attributes.extend(self.role.as_deref().map(|role| ("role".to_owned(), role.into())));
        let writes = self.writes()?;
        Ok(Request {
            action,
            attributes,
            duration_s: self.length.map(|length| length.as_secs()),
            change: (!self.paths.is_empty()).then(|| Change::of(action, writes)),
            is_break_glass: self.break_glass,
            reason: Some("an example".to_owned()),
            ..Request::found(subject.clone(), target.clone())
        })
    }

    fn writes(&self) -> Result<Writes, String> {
        let mut writes = Writes::default();
        for path in &self.paths {
            model::paths::check_path(path)?;
            if self.keys.is_empty() {
                writes.files.push(FileChange { path: path.clone(), content: None, base: None });
            }
            for key in &self.keys {
                let at = edits::read_key(&mut key.as_str()).map_err(|why| format!("--key {key}: {why}"))?;
                let edit = serde_json::from_value(json!({ "at": at, "set": "any" })).map_err(|why| format!("--key {key}: {why}"))?;
                writes.edits.push(FileEdit { path: path.clone(), edit });
            }
        }
        Ok(writes)
    }
}

fn action(name: &str) -> Result<Action, &'static str> {
    Action::from_name(&name.to_lowercase()).ok_or("write grant, revoke or change")
}
