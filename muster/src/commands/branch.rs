//! Commands that compare accesses with the target branch.

use clap::Args;
use serde_json::{Value, json};

use super::look::text;
use super::operate::{event, with};
use super::orders::Signed;
use super::paged::{Parts, items};
use super::report::{self, sentences};
use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::screen::Screen;

const ADOPTED: Parts = Parts {
    next: "/next",
    numbers: &["/after/adopted", "/held", "/targets", "/vanished"],
    lists: &["/accesses", "/unreadable", "/unmatched", "/refused"],
};
const COMPARED: Parts = Parts {
    next: "/drift/next",
    numbers: &["/drift/accesses", "/drift/differing/count", "/drift/without_access/count"],
    lists: &["/drift/differing/accesses", "/drift/without_access/accesses", "/drift/unreadable", "/drift/unmatched"],
};

#[derive(Debug, Args)]
pub struct Place {
    /// Check all targets of this partition
    #[arg(default_value = "default")]
    partition: String,
    /// Check only this target
    #[arg(long, conflicts_with = "partition")]
    target: Option<String>,
}

#[derive(Debug, Args)]
pub struct Adopt {
    #[command(flatten)]
    place: Place,
    #[command(flatten)]
    signed: Signed,
}

impl Place {
    fn event(&self, action: &str) -> serde_json::Map<String, Value> {
        match &self.target {
            Some(target) => event(action, &[("target_key", json!(target))]),
            None => event(action, &[("partition", json!(self.partition))]),
        }
    }
}

/// An older server sends no `next`. It adopts as many accesses as its time allows, so the order is repeated while it makes progress.
pub async fn adopt(client: &Client, adopt: Adopt, screen: &Screen) -> Result<(), Failure> {
    let mut adopted = 0;
    let answer = loop {
        let event = with(adopt.place.event("adopt"), &adopt.signed);
        let progress =
            |sum: &Value| format!("So far {} new accesses, {} already recorded", count(&sum["after"]["adopted"]), count(&sum["held"]));
        let mut answer = ADOPTED.order(client, event, screen, progress).await?;
        let more = count(&answer["after"]["adopted"]);
        adopted += more;
        if answer.get("next").is_some() || more == 0 || count(&answer["left"]) == 0 {
            answer["after"]["adopted"] = json!(adopted);
            break answer;
        }
        screen.progress(&format!("{adopted} adopted, {} left", text(&answer["left"])));
    };
    screen.answer(&answer, |screen| {
        let did = if adopt.signed.dry_run { "Nothing was changed. The command would adopt" } else { "Adopted:" };
        screen.say(&format!("{did} {adopted}; already recorded: {}", text(&answer["held"])));
        report::accesses(&answer["accesses"], screen);
        for (name, what) in [("targets", "New targets without accesses"), ("vanished", "Recorded accesses that are missing on the branch")]
        {
            if count(&answer[name]) > 0 {
                screen.say(&format!("{what}: {}", answer[name]));
            }
        }
        sentences("not adopted", &answer["refused"], screen);
        sentences("not read", &answer["unreadable"], screen);
        sentences("no match", &answer["unmatched"], screen);
    });
    let why = match count(&answer["left"]) {
        0 if !items(&answer["refused"]).is_empty() => "some accesses were not adopted".to_owned(),
        0 => return all_read(&answer),
        left => format!("{left} accesses are not adopted yet; run the command again"),
    };
    Err(Failure::new(Kind::No, why).shown())
}

pub async fn drift(client: &Client, place: Place, screen: &Screen) -> Result<(), Failure> {
    let progress = |sum: &Value| format!("So far {} accesses compared", count(&sum["drift"]["accesses"]));
    let answer = COMPARED.order(client, place.event("drift"), screen, progress).await?;
    let drift = &answer["drift"];
    let [differing, without] = [&drift["differing"], &drift["without_access"]];
    screen.answer(&answer, |screen| {
        screen.say(&format!(
            "{} accesses compared; {} of them differ from the target branch",
            text(&drift["accesses"]),
            text(&differing["count"])
        ));
        report::differing(&differing["accesses"], screen);
        screen.say(&format!("{} accesses on the branch are not recorded in Muster; `muster adopt` records them", text(&without["count"])));
        report::accesses(&without["accesses"], screen);
        sentences("not read", &drift["unreadable"], screen);
        sentences("no match", &drift["unmatched"], screen);
    });
    let why = if drift["is_whole"] == false {
        "there was not enough time to check all accesses; check single targets with --target"
    } else if count(&differing["count"]) + count(&without["count"]) > 0 {
        "the accesses and the target branch differ"
    } else {
        return all_read(drift);
    };
    Err(Failure::new(Kind::No, why).shown())
}

fn all_read(answer: &Value) -> Result<(), Failure> {
    let why = match ["unreadable", "unmatched"].map(|name| items(&answer[name]).is_empty()) {
        [true, true] => return Ok(()),
        [false, _] => "some files or entries cannot be read, and they may contain accesses",
        [true, false] => "a place matches nothing on the target branch; correct the partition's places",
    };
    Err(Failure::new(Kind::No, why).shown())
}

fn count(number: &Value) -> u64 {
    number.as_u64().unwrap_or_default()
}
