//! Sends one request. It has one idempotency key, so repeated sending has one effect.

use std::time::Duration;

use api::admissions::{Admitted, NewRequest};
use clap::Args;
use reqwest::Method;
use serde_json::json;
use uuid::Uuid;

use super::{describe, look, proposals, waiting};
use crate::client::failure::Failure;
use crate::client::{Answer, Call, Client};
use crate::screen::Screen;

// Options of every command that sends one request. Clap would show a documentation comment as the help of these commands.
#[derive(Debug, Args)]
pub struct Sending {
    /// Why you ask, for the approvers and the audit
    #[arg(long, short = 'm', value_name = "TEXT", value_parser = not_blank)]
    reason: Option<String>,
    /// In an emergency: use a break-glass rule, which needs no approval and tells the owners
    #[arg(long, requires = "reason")]
    break_glass: bool,
    /// Reference of an approval outside Muster, such as a ticket; Muster does not check it
    #[arg(long, value_name = "REFERENCE")]
    approval: Option<String>,
    /// Priority: each step counts as five minutes of waiting time
    #[arg(long, value_name = "0-9")]
    priority: Option<u8>,
    /// Idempotency key: set it in a script that may run this command again [default: a new key]
    #[arg(long)]
    pub key: Option<String>,
    /// Wait until the request has ended, as `watch` does
    #[arg(long)]
    pub wait: bool,
    /// Also wait until the check that applies the files has passed; exit 9 if it fails
    #[arg(long, requires = "wait")]
    pub applied: bool,
    /// Stop waiting after this time: 90s, 30m or 8h
    #[arg(long, value_parser = crate::moment::timeout, value_name = "DURATION", requires = "wait")]
    pub timeout: Option<Duration>,
}

pub fn not_blank(text: &str) -> Result<String, String> {
    if text.trim().is_empty() { Err("the value is empty".to_owned()) } else { Ok(text.to_owned()) }
}

impl Sending {
    /// Adds the members that every request has.
    pub fn completed(&self, request: NewRequest) -> NewRequest {
        let approval_ref = self.approval.clone();
        let reason = self.reason.clone();
        NewRequest { approval_ref, reason, break_glass: self.break_glass, priority: self.priority, ..request }
    }

    pub async fn post(&self, client: &Client, request: &NewRequest) -> Result<Answer<Admitted>, Failure> {
        let key = self.key.clone().unwrap_or_else(|| format!("muster-{}", Uuid::now_v7()));
        client.read(Call { method: Method::POST, key: Some(&key), body: Some(&json!(request)), ..Call::get("/requests") }).await
    }

    /// The pause or the freeze that stops an admitted request. With `--wait`, the progress names it.
    pub async fn stop(&self, client: &Client, admitted: &Admitted, screen: &Screen) -> Option<String> {
        if self.wait || screen.is_json() || !matches!(admitted, Admitted::Request(_)) {
            return None;
        }
        let request = look::request(client, admitted.id()).await.ok()?;
        let waits = request.details.waits.as_ref().filter(|waits| matches!(waits.code.as_str(), "paused" | "frozen"))?;
        Some(format!("It waits, because {}", describe::waiting_for(waits)))
    }

    /// Prints the answer to an admitted request. `asked` describes the request, and each note gets a line below it.
    pub fn show(&self, admitted: &Answer<Admitted>, asked: &str, notes: &[String], screen: &Screen) {
        let id = screen.id(admitted.id());
        let mut notes = notes.to_vec();
        let (kind, status, is_repeated) = match &admitted.typed {
            Admitted::Request(request) => ("Request", request.status.to_string(), request.duplicate),
            Admitted::Proposal(proposal) => {
                // With --wait, the progress names the owners.
                if !self.wait {
                    notes.push(proposals::who_must_approve(proposal.needed, &proposal.deadline, &proposal.approvers));
                }
                ("Proposal", proposal.status.to_string(), proposal.duplicate)
            }
            Admitted::EndedProposal { status, .. } => {
                let said = format!("There is no access to revoke. Its proposal {id} is now {status}.");
                return screen.answer(&admitted.json, |screen| screen.say(&said));
            }
        };
        let notes: String = notes.iter().map(|note| format!("\n{note}")).collect();
        if self.wait {
            return screen.say(&format!("{kind} {id}: {asked}{notes}"));
        }
        let again = if is_repeated { " (it was requested before)" } else { "" };
        screen.answer(&admitted.json, |screen| {
            screen.say(&format!("{kind} {id} is {status}{again}: {asked}{notes}\nFollow it: muster watch {id}"))
        });
    }

    /// With `--wait`: watches the request or the proposal until it ends.
    pub async fn follow(&self, client: &Client, admitted: &Admitted, screen: &Screen) -> Result<(), Failure> {
        if !self.wait || matches!(admitted, Admitted::EndedProposal { .. }) {
            return Ok(());
        }
        waiting::follow(client, admitted.id(), waiting::Goal::of(self.applied), self.timeout, screen).await
    }
}
