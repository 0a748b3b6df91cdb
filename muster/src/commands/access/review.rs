//! `muster review`: lists the accesses that are due for a review, and keeps or removes them.

use admit::csv;
use api::caller::Me;
use api::reviews::{DECIDED_MAX, Decided, DecisionPage, DueReview, NewDecisions, ReviewPage, SeenAccess};
use clap::Args;
use model::state::ReviewVerdict;
use reqwest::Method;
use serde_json::{Value, json};

use crate::client::failure::{Failure, Kind};
use crate::client::{Call, Client};
use crate::commands::base::access_list::{approvers, reasons, role};
use crate::commands::base::confirm::agreed;
use crate::commands::base::phrases::beside_list;
use crate::commands::base::repository::Served;
use crate::screen::{Screen, put};

/// The API's largest page.
const PAGE: &str = "100";

#[allow(clippy::struct_excessive_bools)]
#[derive(Debug, Args)]
pub struct Review {
    /// Only accesses to this target
    target: Option<String>,
    /// Confirm the accesses of these persons
    #[arg(long, value_name = "PERSON", num_args = 1.., requires = "target")]
    keep: Vec<String>,
    /// Revoke the accesses of these persons
    #[arg(long, value_name = "PERSON", num_args = 1.., requires = "target")]
    remove: Vec<String>,
    /// Confirm all other due accesses to the target
    #[arg(long, requires = "target", conflicts_with = "keep")]
    keep_rest: bool,
    /// A comment for the audit
    #[arg(long, short = 'm', value_name = "TEXT")]
    comment: Option<String>,
    /// Do not ask for confirmation
    #[arg(long, short)]
    yes: bool,
    /// Also list the due accesses that you may see, but not decide
    #[arg(long, conflicts_with_all = ["keep", "remove", "keep_rest"])]
    all: bool,
    /// Print all past decisions as CSV for an auditor
    #[arg(long, conflicts_with_all = ["json", "keep", "remove", "keep_rest", "all"])]
    csv: bool,
}

pub async fn review(client: &Client, review: &Review, screen: &Screen) -> Result<(), Failure> {
    let target = review.target.as_deref();
    if review.csv {
        put(&decision_table(client, target).await?);
        return Ok(());
    }
    let ReviewPage { reviews: due, lacks_target, is_forbidden, .. } = due(client, target, if review.all { "all" } else { "inbox" }).await?;
    let cause = match target {
        Some(target) if is_forbidden => {
            Some(format!("Muster knows no target {target} with reviews that you may see. Only its owners, readers and operators see them."))
        }
        Some(target) if lacks_target => Some(format!(
            "Muster knows no target {target} with reviews that you may see. Check the spelling, and that its rule has review_every."
        )),
        None if review.all && due.is_empty() => why_no_reviews(client).await,
        _ => None,
    };
    if review.keep_rest || !review.keep.is_empty() || !review.remove.is_empty() {
        if let Some(cause) = &cause {
            screen.progress(cause);
        }
        return decide(client, review, &due, screen).await;
    }
    let served = Served::for_labels(client).await;
    let mut document = json!(due);
    document.as_array_mut().into_iter().flatten().for_each(|one| served.add_label(&mut one["access"]));
    screen.answer(&document, |screen| {
        if let Some(cause) = &cause {
            return beside_list(cause, screen);
        }
        if due.is_empty() && screen.is_terminal() {
            return screen.say(if review.all { "No review is due." } else { "No access waits for your review." });
        }
        let row = |one: &DueReview| {
            let due = format!("{}{}", one.due_at.get(..10).unwrap_or_default(), if one.is_overdue { " overdue" } else { "" });
            let access = &one.access;
            let target = if screen.is_terminal() {
                served.label(Some(&access.partition)).after(&access.target_key)
            } else {
                access.target_key.clone()
            };
            [target, access.subject_id.clone(), role(access), due, approvers(access), reasons(access)]
        };
        screen.table(&["TARGET", "PERSON", "ROLE", "DUE", "APPROVED BY", "REASON"], due.iter().map(row));
        if screen.is_terminal() && due.iter().any(|one| one.may_decide) {
            screen.say("\nDecide: muster review TARGET --keep PERSON --remove PERSON");
        }
    });
    Ok(())
}

/// Why no review can ever be due for this caller to see. `None`: one can.
async fn why_no_reviews(client: &Client) -> Option<String> {
    let me = client.read::<Me>(Call::get("/me")).await.ok()?.typed;
    let cause = if me.is_operator || me.is_reader || me.is_owner {
        "No rule asks for reviews. To get them, add review_every to a rule."
    } else {
        "Only owners, readers and operators see reviews."
    };
    (!me.has_reviews).then(|| cause.to_owned())
}

fn page_query(target: Option<&str>, cursor: Option<String>) -> Vec<(&'static str, String)> {
    let mut query = vec![("limit", PAGE.to_owned())];
    query.extend(target.map(|target| ("target", target.to_owned())));
    query.extend(cursor.map(|cursor| ("cursor", cursor)));
    query
}

async fn due(client: &Client, target: Option<&str>, view: &str) -> Result<ReviewPage, Failure> {
    let mut found = Vec::new();
    let mut cursor = None;
    loop {
        let mut query = page_query(target, cursor);
        query.push(("view", view.to_owned()));
        let page = client.read::<ReviewPage>(Call { query, ..Call::get("/reviews") }).await?.typed;
        found.extend(page.reviews);
        cursor = page.next_cursor;
        if cursor.is_none() {
            return Ok(ReviewPage { reviews: found, lacks_target: page.lacks_target, is_forbidden: page.is_forbidden, next_cursor: None });
        }
    }
}

async fn decision_table(client: &Client, target: Option<&str>) -> Result<String, Failure> {
    let mut table = csv::headings(&csv::DECISIONS);
    let mut cursor = None;
    loop {
        let call = Call { query: page_query(target, cursor), ..Call::get("/reviews/decisions") };
        let page = client.read::<DecisionPage<Value>>(call).await?.typed;
        table.extend(page.decisions.iter().map(|decision| csv::cells(&csv::DECISIONS, decision)));
        cursor = page.next_cursor;
        if cursor.is_none() {
            return Ok(table);
        }
    }
}

/// The verdict for each access that the options name. A wrong name stops all, because `--keep-rest` would keep the person whom it meant.
fn verdicts<'d>(review: &Review, due: &'d [DueReview]) -> Result<Vec<(ReviewVerdict, &'d DueReview)>, Failure> {
    let is_named = |name: &String, one: &DueReview| edits::folded(name) == edits::folded(&one.access.subject_id);
    if let Some(name) = review.keep.iter().chain(&review.remove).find(|name| !due.iter().any(|one| is_named(name, one))) {
        let target = review.target.as_deref().unwrap_or_default();
        let message =
            format!("no access of {name} to {target} waits for your review, so nothing was done. List those that wait: muster review");
        return Err(Failure::new(Kind::No, message));
    }
    let mut verdicts = Vec::new();
    for one in due {
        let is_kept = review.keep.iter().any(|name| is_named(name, one));
        let is_removed = review.remove.iter().any(|name| is_named(name, one));
        if is_kept && is_removed {
            return Err(Failure::new(Kind::Usage, format!("--keep and --remove both name {}", one.access.subject_id)));
        } else if is_removed {
            verdicts.push((ReviewVerdict::Remove, one));
        } else if is_kept || review.keep_rest {
            verdicts.push((ReviewVerdict::Keep, one));
        }
    }
    Ok(verdicts)
}

/// Each decision names the version that this command has shown.
async fn decide(client: &Client, review: &Review, due: &[DueReview], screen: &Screen) -> Result<(), Failure> {
    let verdicts = verdicts(review, due)?;
    if verdicts.is_empty() {
        screen.answer(&json!(Decided::default()), |screen| screen.say("No access to this target waits for your review."));
        return Ok(());
    }
    if !screen.is_json() {
        let row = |(verdict, DueReview { access, .. }): &(ReviewVerdict, &DueReview)| {
            [verdict.to_string(), access.subject_id.clone(), role(access), approvers(access), reasons(access)]
        };
        screen.table(&["DECISION", "PERSON", "ROLE", "APPROVED BY", "REASON"], verdicts.iter().map(row));
    }
    if !review.yes {
        agreed("this decides the review", async || Ok("\nDo you decide so".to_owned())).await?;
    }
    let mut decided = Decided::default();
    for verdict in [ReviewVerdict::Remove, ReviewVerdict::Keep] {
        let seen = |(_, one): &(ReviewVerdict, &DueReview)| SeenAccess {
            subject_id: one.access.subject_id.clone(),
            target_key: one.access.target_key.clone(),
            version: one.version,
        };
        let accesses: Vec<SeenAccess> = verdicts.iter().filter(|(given, _)| *given == verdict).map(seen).collect();
        for chunk in accesses.chunks(DECIDED_MAX) {
            let body = json!(NewDecisions { verdict, accesses: chunk.to_vec(), comment: review.comment.clone() });
            let call = Call { method: Method::POST, body: Some(&body), ..Call::get("/reviews/decisions") };
            decided.results.extend(client.read::<Decided>(call).await?.typed.results);
        }
    }
    report(&decided, screen)
}

fn report(decided: &Decided, screen: &Screen) -> Result<(), Failure> {
    let count = |result: &str| decided.results.iter().filter(|one| one.result == result).count();
    let done = format!("You kept {}, and removed {}.", count("kept"), count("removed"));
    let refusals = decided.results.iter().filter_map(|one| Some(format!("\n  {}: {}", one.subject_id, one.refusal.as_ref()?)));
    let refusals: String = refusals.collect();
    if !refusals.is_empty() {
        return Err(Failure::new(Kind::No, format!("{done} These accesses got no decision:{refusals}")).with(json!(decided)));
    }
    let next = if count("removed") > 0 { " The next merge carries out each removal." } else { "" };
    screen.answer(&json!(decided), |screen| screen.say(&format!("\n{done}{next}")));
    Ok(())
}
