//! `muster promote`: shows the server's plan, and sends one ordinary change for each service.

mod report;

use api::promotions::{PlanPromotion, PromotedService, Promotion, State};
use clap::Args;
use clap::builder::NonEmptyStringValueParser;

use super::outcome::Outcome;
use super::{Options, present, send_planned, wrong};
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Client};
use crate::commands::base::confirm::agreed;
use crate::commands::base::describe;
use crate::commands::base::repository::{Destination, WhichBranch};
use crate::commands::base::send_request::Sending;
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Promote {
    /// The services, as `muster deploys` names them
    #[arg(value_name = "SERVICE", required_unless_present = "all", conflicts_with = "all")]
    services: Vec<String>,
    /// Promote each service that both environments have
    #[arg(long)]
    all: bool,
    /// The environment that has the versions
    #[arg(long, value_name = "ENV", value_parser = NonEmptyStringValueParser::new())]
    from: String,
    /// The environment that gets them
    #[arg(long, value_name = "ENV", value_parser = NonEmptyStringValueParser::new())]
    to: String,
    /// Also promote a version that the check of the source has not applied
    #[arg(long)]
    unapplied: bool,
    /// Also promote a version that the destination has rolled back, or has replaced by a hotfix
    #[arg(long)]
    rolled_back: bool,
    /// Also promote a version if the environments name different images or charts
    #[arg(long)]
    other_image: bool,
    /// Also change a value with a YAML anchor, and so each alias of it
    #[arg(long)]
    anchors: bool,
    /// Also promote a service if the destination may not get all that the source runs
    #[arg(long)]
    anyway: bool,
    /// The subject of the request for one service, if a rule needs one [default: FILE:KEY]
    #[arg(long)]
    subject: Option<String>,
    #[command(flatten)]
    which: WhichBranch,
    /// Do not ask for confirmation
    #[arg(long, short)]
    yes: bool,
    /// Show the changes, and send nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    sending: Sending,
}

pub async fn promote(client: &Client, promote: Promote, screen: &Screen) -> Result<(), Failure> {
    if promote.from == promote.to {
        return Err(wrong("--from and --to name the same environment".to_owned()));
    }
    let to = promote.which.choose_branch(client, screen).await?;
    let plan = read_plan(client, &promote, &to).await.map_err(|failure| to.label.explain(failure))?;

    let ready = plan.services.iter().filter(|service| service.request.is_some()).count();
    if ready > 1 && promote.subject.is_some() {
        return Err(wrong("nothing was sent, because each service needs its own --subject; promote them one by one".to_owned()));
    }
    to.label.tell(screen);
    show(&plan, promote.all, screen);
    if ready > 0 && !promote.yes && !promote.dry_run {
        let question = format!("Promote {} from {} to {}", describe::counted(ready, "service"), plan.from, plan.to);
        agreed("this promotes", async || Ok(question)).await?;
    }

    let Promote { services, all, anyway, subject, which, dry_run, sending, .. } = promote;
    let options = Options { subject, which, sequence: None, hold: false, overwrite: false, dry_run, sending };
    let may_be_missing =
        |service: &PromotedService| all && (anyway || service.doubts.is_empty()) || is_only_a_part(service, &plan, &services);
    let mut outcomes: Vec<Outcome<'_>> =
        plan.services.iter().map(|service| Outcome::new(service, obstacle(service, may_be_missing(service), all))).collect();
    send_planned::all(client, &options, &to, &mut outcomes, screen).await?;
    let id = if dry_run { None } else { report::promotion_id(client, &outcomes).await };
    if let Some(id) = &id
        && outcomes.iter().any(Outcome::needs_approval)
    {
        screen.progress(&format!("One decision of an approver covers all services: muster approve {}", screen.id(id)));
    }
    if options.sending.wait && !dry_run {
        send_planned::wait(client, &options.sending, &mut outcomes, screen).await?;
    }
    report::report(&plan, id.as_deref(), &outcomes, &options, &to, screen)
}

async fn read_plan(client: &Client, promote: &Promote, to: &Destination) -> Result<Answer<Promotion>, Failure> {
    let order = PlanPromotion {
        target_key: to.target.clone(),
        from: promote.from.clone(),
        to: promote.to.clone(),
        services: promote.services.clone(),
        all: promote.all,
        unapplied: promote.unapplied,
        rolled_back: promote.rolled_back,
        other_image: promote.other_image,
        anchors: promote.anchors,
        anyway: promote.anyway,
    };
    client.read_order(&order).await.map_err(|failure| {
        let answer = failure.to_json();
        if answer["code"] == "ambiguous" {
            return wrong(failure.message().to_owned()).with(answer);
        }
        present::explained(failure)
    })
}

/// Each old and new value. The question follows on standard error, so a person sees both even if the result goes into a pipe.
fn show(plan: &Promotion, is_for_all: bool, screen: &Screen) {
    plan.layout_problem.iter().for_each(|problem| screen.progress(&format!("Warning: {problem}")));
    for service in &plan.services {
        let name = &service.service;
        let is_same = service.state == State::Same;
        if is_same && is_for_all && service.notes.is_empty() && service.doubts.is_empty() {
            continue;
        }
        screen.progress(&match &service.reason {
            _ if is_same && service.left_behind > 0 => format!("{name}: Muster has nothing to copy, but {} may differ", plan.to),
            _ if is_same => format!("{name}: {} has the versions of {} already", plan.to, plan.from),
            Some(reason) => format!("{name}: left out, because {reason}"),
            None => format!("{name}:"),
        });
        service.values.iter().for_each(|value| screen.progress(&format!("  {}", value.in_words())));
        service.notes.iter().for_each(|note| screen.progress(&format!("  Note: {note}")));
        // In these states, the reason has them.
        if service.state != State::Doubtful && service.state != State::Missing {
            service.doubts.iter().for_each(|doubt| screen.progress(&format!("  {}", doubt.as_warning())));
        }
    }
}

/// `promote cart` also selects `cart/debug`, which only one environment may have.
fn is_only_a_part(service: &PromotedService, plan: &Promotion, typed: &[String]) -> bool {
    if typed.iter().any(|name| format!("/{}", service.service).ends_with(&format!("/{name}"))) {
        return false;
    }
    let mut wholes = service.service.match_indices('/').map(|(slash, _)| &service.service[..slash]);
    wholes.any(|name| plan.services.iter().any(|whole| whole.service == name && whole.state != State::Missing))
}

/// Why the plan has no request for a service that the user wants to promote.
fn obstacle(service: &PromotedService, may_be_missing: bool, is_for_all: bool) -> Option<Failure> {
    let reason = service.reason.clone()?;
    Some(match service.state.known() {
        Some(State::Missing) if may_be_missing => return None,
        Some(State::Missing) if is_for_all => {
            Failure::new(Kind::No, format!("{reason}; add that by a commit, or name the other services. To accept that, add --anyway"))
        }
        Some(State::Missing) => Failure::new(Kind::NotFound, reason),
        Some(State::Unapplied) => Failure::new(Kind::No, format!("{reason}; to promote it anyway, add --unapplied")),
        Some(State::RolledBack) => Failure::new(Kind::No, format!("{reason}; to promote it anyway, add --rolled-back")),
        Some(State::OtherImage) => Failure::new(Kind::No, format!("{reason}; if both have this version, add --other-image")),
        Some(State::Doubtful) => Failure::new(Kind::No, format!("{reason}. To accept that, add --anyway")),
        Some(State::Refused | State::Ready | State::Same) | None => Failure::new(Kind::No, reason),
    })
}
