//! `muster grant`: asks for an access, or for another role or end.

use std::time::Duration;

use api::admissions::NewRequest;
use clap::Args;
use model::state::Action;
use serde_json::json;

use super::asking::{Asking, ask};
use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::send_request::not_blank;
use crate::moment::{duration, until};
use crate::screen::Screen;
use crate::typed;

#[derive(Debug, Args)]
pub struct Grant {
    /// The person who gets the access
    subject: String,
    /// What the access is for, such as a team or a database
    target: String,
    /// The role, such as reader
    #[arg(long, value_parser = not_blank)]
    role: Option<String>,
    /// Another attribute; repeat the option for several attributes
    #[arg(long = "attribute", value_name = "NAME=VALUE")]
    attributes: Vec<String>,
    /// End of the access: 8h, 30d, 2027-01-31, a time with its zone, or never
    #[arg(long, value_name = "WHEN")]
    until: Option<String>,
    /// Give the access only for this time, such as 8h or 30d, from its approval; then the earlier role returns, or a new access ends
    #[arg(long = "for", value_name = "DURATION", value_parser = duration, conflicts_with = "until")]
    length: Option<Duration>,
    #[command(flatten)]
    asking: Asking,
}

pub async fn grant(client: &Client, grant: Grant, screen: &Screen) -> Result<(), Failure> {
    let mut attributes = typed::pairs("--attribute", &grant.attributes).map_err(|why| Failure::new(Kind::Usage, why))?;
    attributes.extend(grant.role.map(|role| ("role".to_owned(), json!(role))));
    let end = grant.until.as_deref().map(until).transpose().map_err(|why| Failure::new(Kind::Usage, format!("--until {why}")))?;
    let request = NewRequest {
        action: Action::Grant.into(),
        subject_id: grant.subject,
        target_key: grant.target,
        attributes,
        temporary: grant.length.is_some(),
        duration_s: grant.length.map(|length| length.as_secs()),
        expires_at: end,
        ..NewRequest::default()
    };
    ask(client, request, grant.asking, screen).await
}
