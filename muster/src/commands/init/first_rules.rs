//! Proposes a first rules file. It grants nothing without approval.

use std::fs::OpenOptions;
use std::io::Write;
use std::path::Path;

use serde::Serialize;
use serde_json::json;
use shared::ids::SubjectId;
use shared::rules::{FILE, Rules};

use crate::client::failure::{Failure, Kind};
use crate::screen::Screen;

const REVOKES: &str = r#"# Who may ask for what, and who approves. The first rule that fits a request decides.
# Muster refuses a request that no rule allows. Check this file with `muster rules check`.
rules:
  # A person may give up their own access.
  - name: give-up
    actions: [revoke]
    targets: ["*"]
    callers: [everyone]
    subjects: [self]

  # Operators and the approvers of a target may end any access to it.
  - name: remove
    actions: [revoke]
    targets: ["*"]
    callers: [operators, owners]
    subjects: ["*"]

"#;

const GRANTS: &str = r#"- name: ask
  actions: [grant]
  targets: ["*"]
  callers: [everyone]
  subjects: [self]
  roles: ["*"]
  longest: 90d
"#;

#[derive(Debug, Serialize)]
pub struct FirstRules {
    content: String,
    /// The file, if the command has written it.
    output: Option<String>,
}

impl FirstRules {
    /// `has_requires`: a place adds other targets with a grant.
    pub fn new(approvers: &[SubjectId], has_requires: bool) -> Result<Self, Failure> {
        let (comment, mark, approvers) = match approvers {
            [] => ("To let persons ask for access, name the approvers, and remove the # from these lines.", "# ", json!(["NAME"])),
            named => ("A person may ask for their own access. One approver must agree, who is another person.", "", json!(named)),
        };
        let rule = format!("{GRANTS}{}  approvers: {approvers}", if has_requires { "  requires: [\"*\"]\n" } else { "" });
        let content = format!("{REVOKES}  # {comment}\n{}", rule.lines().map(|line| format!("  {mark}{line}\n")).collect::<String>());
        Rules::parse(&content).map_err(|problems| Failure::new(Kind::Usage, format!("--approver: {}", problems.join("; "))))?;
        Ok(Self { content, output: None })
    }

    /// Shows the rules, and writes them if they are accepted. Returns `None` if the checkout has rules: they are never replaced.
    pub fn propose(mut self, folder: &Path, is_accepted: impl FnOnce() -> bool, screen: &Screen) -> Result<Option<Self>, Failure> {
        let path = folder.join(FILE);
        let name = path.strip_prefix(".").unwrap_or(&path).display().to_string();
        if path.symlink_metadata().is_ok() {
            screen.say(&format!("{name} exists, and stays as it is.\n"));
            return Ok(None);
        }
        screen.say(&format!("Rules for {name}\n{}", self.content));
        if is_accepted() {
            let file = OpenOptions::new().write(true).create_new(true).open(&path);
            file.and_then(|mut file| file.write_all(self.content.as_bytes()))
                .map_err(|why| Failure::new(Kind::Usage, format!("{name}: {why}")))?;
            self.output = Some(name);
        }
        Ok(Some(self))
    }

    /// What the user does next, if the file was written.
    pub fn next(&self) -> Option<String> {
        let steps = "muster rules on --reason 'Require approvals'";
        Some(format!(
            "Wrote {}. It has no effect yet. Adapt it, commit it to the target branch, and then run:\n  {steps}",
            self.output.as_ref()?
        ))
    }
}
