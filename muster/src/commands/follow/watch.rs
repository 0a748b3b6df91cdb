//! `muster watch`: shows the progress of a request, a proposal or a promotion until it ends.

use std::time::Duration;

use api::sent_promotions::SentPromotion;
use clap::Args;
use tokio::time::Instant;

use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::ids::whole_id;
use crate::commands::base::outage::until_ctrl_c;
use crate::commands::base::promotions;
use crate::commands::base::waiting::{Goal, follow, to_its_end};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Watch {
    /// Id of the request, the proposal or the promotion; its last 8 characters are enough
    id: String,
    /// Also wait until the check that applies the files has passed; exit 9 if it fails
    #[arg(long)]
    applied: bool,
    /// Stop watching after this time: 90s, 30m or 8h
    #[arg(long, value_parser = crate::moment::timeout, value_name = "DURATION")]
    timeout: Option<Duration>,
}

pub async fn watch(client: &Client, watch: &Watch, screen: &Screen) -> Result<(), Failure> {
    if let Some(promotion) = promotions::find(client, &watch.id).await? {
        let stopped = format!("the command has stopped waiting, and Muster continues. Follow it again: muster watch {}", watch.id);
        return until_ctrl_c(&stopped, Box::pin(each_service(client, &promotion, watch, screen))).await;
    }
    follow(client, &whole_id(client, &watch.id).await?, Goal::of(watch.applied), watch.timeout, screen).await
}

/// The exit code is that of the failed services, or 1 if they have different ones.
async fn each_service(client: &Client, promotion: &SentPromotion, watch: &Watch, screen: &Screen) -> Result<(), Failure> {
    let until = watch.timeout.map(|limit| Instant::now() + limit);
    let mut kinds = Vec::new();
    let mut message = "the promotion has not succeeded".to_owned();
    for service in &promotion.services {
        screen.say(&format!("{}:", service.service));
        match to_its_end(client, service.id(), Goal::of(watch.applied), until, screen).await {
            Ok(_) => {}
            Err(failure) if failure.kind() == Kind::Unavailable => return Err(failure),
            Err(failure) => {
                screen.say(failure.message().lines().next().unwrap_or_default());
                message += &format!("\n- {}: {}", service.service, failure.message().replace('\n', "\n  "));
                kinds.push(failure.kind());
            }
        }
    }
    screen.answer(&promotions::read(client, &promotion.promotion_id).await?.json, |_| {});

    kinds.dedup();
    match kinds[..] {
        [] => Ok(()),
        [kind] => Err(Failure::new(kind, message).shown()),
        _ => Err(Failure::new(Kind::No, message).shown()),
    }
}
