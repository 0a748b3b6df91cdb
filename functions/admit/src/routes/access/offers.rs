//! `GET /offers`: the targets that a caller may ask for, and by which rules.

use adapters::Request;
use api::lists::Listed;
use api::offers::{Offer, OfferPage, OfferedRule};
use model::ids::{PartitionKey, SubjectId, TargetKey};
use model::rules::{Rule, SELF, are_enough};
use model::state::Action;
use shared::read::admit::offers::{self as read, Candidate};
use shared::read::partitions::{Partition, partitions};
use shared::read::view::Page;

use crate::AdmitState;
use crate::caller::Caller;
use crate::caller::sight::{About, Act, Role, Sight};
use crate::web::answer::{self, Answered};
use crate::web::problems;
use crate::web::query::Query;

/// What the offers of one call depend on.
struct Asking<'c> {
    sight: Sight<'c>,
    /// The person for whom the caller wants to ask, if the query names one.
    subject: Option<SubjectId>,
    open_partitions: Vec<Partition>,
    /// The query names one target, so the caller also gets an offer that allows only a revoke.
    is_for_one_target: bool,
    /// The caller wants only the targets of which they may read all accesses, each with its owners and its number of accesses.
    is_for_review: bool,
}

pub(crate) async fn list(state: &AdmitState, caller: &Caller, request: &Request) -> Answered {
    let mut query = Query::of(request, &["view", "search", "target", "subject", "cursor", "limit"]);
    let is_for_review = query.one_of("view", &["all", "review"]) == Some("review");
    let search = query.optional("search", |text| Ok(text.trim().to_owned()));
    let target = query.optional("target", |text| match search {
        Some(_) => Err("send either target or search".to_owned()),
        None => TargetKey::parse(text).map_err(|why| why.to_string()),
    });
    let subject = query.optional("subject", |text| SubjectId::parse(text).map_err(|why| why.to_string()));
    let page = Page { after: query.optional("cursor", read::parse_cursor), limit: query.limit() };
    query.end()?;
    let partitions = partitions(&state.store).await.map_err(problems::store)?;
    let open_partitions = partitions.into_iter().filter(|partition| partition.closed_at.is_none()).collect();
    let sight = Sight::with_subject(state, caller, subject.as_ref()).await?;
    let asking = Asking { sight, subject, open_partitions, is_for_one_target: target.is_some(), is_for_review };
    let creates_targets = !state.admissions.terms().strict_targets;
    let Listed { mut items, next_cursor } = if let Some(target) = target {
        let stored = read::stored(&state.store, &target).await.map_err(problems::store)?;
        let candidate = stored.or_else(|| creates_targets.then(|| Candidate::unstored(target)));
        Listed { items: candidate.iter().filter_map(|candidate| asking.offer(candidate)).collect(), next_cursor: None }
    } else {
        let named = if creates_targets { asking.named_targets() } else { Vec::new() };
        let listed = read::scan(&state.store, &search.unwrap_or_default(), named, &page, |candidate| asking.offer(candidate)).await;
        listed.map_err(problems::store)?
    };
    if is_for_review {
        let targets: Vec<&TargetKey> = items.iter().map(|offer| &offer.target_key).collect();
        let counts = read::access_counts(&state.store, &targets).await.map_err(problems::store)?;
        for offer in &mut items {
            offer.access_count = counts.get(&offer.target_key).copied();
        }
    }
    answer::ok(&OfferPage { offers: items, next_cursor })
}

impl Asking<'_> {
    /// The targets that rules name exactly. A request creates a target only in the default partition.
    fn named_targets(&self) -> Vec<TargetKey> {
        let rules = self.sight.rule_set(PartitionKey::default_partition().as_str()).into_iter().flat_map(|set| &set.rules.rules);
        let rules = rules.filter(|rule| !self.is_for_review || rule.actions.contains(&Action::Grant));
        let names = rules.filter(|rule| !rule.names_no_target()).flat_map(|rule| &rule.targets).filter(|pattern| pattern.is_literal());
        names.filter_map(|name| TargetKey::parse(name.as_str()).ok()).collect()
    }

    /// `None`: the caller can do nothing with this target.
    fn offer(&self, Candidate { target_key: target, partition_key: partition, is_closed, .. }: &Candidate) -> Option<Offer> {
        let settings = &self.open_partitions.iter().find(|open| open.key == *partition)?.settings;
        let caller = self.sight.identity;
        let set = self.sight.rule_set(partition.as_str());
        let open_to = |action| set.into_iter().flat_map(move |set| set.rules.open_to(caller, action, target));
        let takes_grants = !is_closed && !set.is_some_and(|set| set.lacks(target));
        let rules: Vec<OfferedRule> =
            if takes_grants { open_to(Action::Grant).filter_map(|rule| self.offered(rule)).collect() } else { Vec::new() };
        let about = About::target(partition.as_str(), target);
        let allows_anything = self.sight.has(Role::OperatorWithoutRules, &about);
        let revokes = |rule: &Rule| {
            !rule.break_glass
                && self.for_whom().is_some_and(|subject| rule.has_subject(caller.person.as_ref(), subject, &self.sight.persons))
        };
        let may_revoke = allows_anything || open_to(Action::Revoke).any(revokes);
        let may_revoke_others = allows_anything || open_to(Action::Revoke).any(|rule| !rule.break_glass && self.is_for_others(rule));
        let is_owner = self.sight.has(Role::ApproverOfTarget, &about);
        let may_ask = allows_anything || !rules.is_empty() || may_revoke && self.is_for_one_target;
        let sees_all = self.sight.may(Act::ReadTarget, &about);
        let is_listed = sees_all || may_ask && !self.is_for_review;
        let owners = || set.iter().flat_map(|set| set.rules.owners(target)).cloned().collect();
        let subject = self.for_whom().map_or("", SubjectId::as_str);
        is_listed.then(|| Offer {
            target_key: target.clone(),
            partition: partition.clone(),
            has_rules: set.is_some(),
            is_closed: *is_closed,
            is_owner,
            may_revoke,
            may_revoke_others,
            rules,
            roles: if self.is_for_one_target { settings.access_layout().roles(subject, target.as_str()) } else { Vec::new() },
            needs_role: self.is_for_one_target
                && settings.places().demands(Some(target.as_str())).is_some_and(|demands| demands.needs_role),
            owners: self.is_for_review.then(owners),
            access_count: None,
        })
    }

    fn for_whom(&self) -> Option<&SubjectId> {
        self.subject.as_ref().or(self.sight.identity.person.as_ref())
    }

    fn is_for_others(&self, rule: &Rule) -> bool {
        rule.subjects.iter().any(|pattern| pattern.as_str() != SELF && !self.sight.identity.is(pattern.as_str()))
    }

    /// `None`: the rule is not for this subject, or has too few approvers who could decide.
    fn offered(&self, rule: &Rule) -> Option<OfferedRule> {
        let caller = self.sight.identity;
        let person = self.sight.identity.person.as_ref();
        let persons = &self.sight.persons;
        let for_self = person.is_some_and(|person| rule.has_subject(Some(person), person, persons));
        let for_others = self.is_for_others(rule);
        let has_subject = self.subject.as_ref().map_or(for_self || for_others, |subject| rule.has_subject(person, subject, persons));
        let approvers: Vec<&SubjectId> =
            self.for_whom().map_or_else(|| rule.listed_approvers().collect(), |subject| rule.approvers_of(caller.name(), subject, persons));
        let is_decidable = rule.needed() == 0 || rule.knows_requester(caller) && are_enough(&approvers, rule.needed());
        (has_subject && is_decidable).then(|| OfferedRule {
            name: rule.name.clone(),
            roles: rule.roles.clone(),
            longest_s: rule.longest.map(|longest| longest.0),
            approvals: rule.needed(),
            approvers: approvers.into_iter().cloned().collect(),
            break_glass: rule.break_glass,
            for_self,
            for_others,
            needs_reason: rule.needs_reason,
        })
    }
}
