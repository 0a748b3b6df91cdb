//! Plans the settings of the sign-in. A later run changes only what its options name.

use adapters::config::MemberClaims;
use clap::ValueEnum;

use super::at_forge::{AtForge, Registration, forge_provider};
use super::providers::{LOGIN_CLAIM, Provider};
use super::questions::{self, Questions};
use super::{Before, Names, own_settings};
use crate::client::failure::Failure;
use crate::commands::base::sign_in::{Discovered, origin};
use crate::commands::start::setup::question::Question;
use crate::commands::start::setup::{Changes, wrong};
use crate::environment::variable;
use crate::screen::Screen;

const GOOGLE: &str = "https://accounts.google.com";
/// Stands for the client's id until the forge has given it.
const NEW_CLIENT: &str = "(the new client)";

#[derive(Default)]
pub struct SignInPlan {
    pub settings: Changes,
    pub warnings: Vec<String>,
    pub steps: Vec<String>,
    issuer: String,
    forge: Option<AtForge>,
}

impl SignInPlan {
    /// `listed` is the kind of names that the repository has.
    pub(super) async fn ask(
        asking: &Questions<'_>,
        before: &Before,
        url: &str,
        organization: &str,
        listed: Option<Names>,
    ) -> Result<Self, Failure> {
        let (chosen, issuer) = provider_and_issuer(asking, before)?;
        let found = Discovered::at(&issuer, url).await;
        let found =
            found.map_err(|why| wrong(format!("nothing was done, because {why}")).then("--issuer names the provider's address."))?;
        let mut plan = Self { forge: AtForge::of(before, &found.issuer, url), issuer: found.issuer, ..Self::default() };
        let provider = chosen.or_else(|| plan.forge.as_ref().map(AtForge::provider));
        plan.settings.insert("JWT_ISSUER", plan.issuer.clone());
        plan.settings.extend(chosen.into_iter().flat_map(Provider::settings).map(|(name, value)| (name, value.replace("{url}", url))));
        let is_same_issuer = plan.kept(before, "JWT_ISSUER").is_some();
        if is_same_issuer {
            own_settings::keep(&mut plan.settings, before, asking.options.client_id.as_deref());
        } else {
            // These settings trust the claims of one provider.
            plan.settings.extend(["NAMES_CLAIM", "PAGE_ISSUER"].map(|name| (name, String::new())));
            plan.settings.extend(before.get("ASSUME_EMAIL_VERIFIED").map(|_| ("ASSUME_EMAIL_VERIFIED", "false".to_owned())));
        }
        plan.choose_names(asking.options.names, listed, provider, before)?;
        plan.ask_groups(asking, before, provider, organization).await?;
        match chosen {
            Some(provider) => plan.ask_clients(asking, before, provider, url).await?,
            None => Self::refuse_other_clients(asking, before)?,
        }
        if is_same_issuer {
            own_settings::keep_audiences(&mut plan.settings, before);
        }
        if plan.kept(before, "PUBLIC_URL").is_some_and(|old| old.trim_end_matches('/') != url) {
            plan.steps.push(format!("At the provider, add the redirect address {url}/ to Muster's client."));
        }
        if !found.allows_page && provider == Some(Provider::Gitea) {
            let lines = format!("  [cors]\n  ENABLED = true\n  ALLOW_DOMAIN = {}", origin(url));
            plan.steps.push(format!("Let the page call Gitea. Add this to its app.ini, and restart Gitea:\n{lines}"));
        } else if !found.allows_page {
            plan.steps.push(format!("At the provider, allow calls from the origin {} (CORS).", origin(url)));
        }
        Ok(plan)
    }

    /// A stored setting, if the provider stays the same.
    fn kept<'b>(&self, before: &'b Before, name: &str) -> Option<&'b str> {
        if before.get("JWT_ISSUER") == Some(self.issuer.as_str()) { before.get(name) } else { None }
    }

    /// A setting as it will be.
    fn after<'b>(&'b self, before: &'b Before, name: &str) -> Option<&'b str> {
        self.settings.get(name).map(String::as_str).or_else(|| before.get(name))
    }

    fn choose_names(
        &mut self,
        given: Option<Names>,
        listed: Option<Names>,
        provider: Option<Provider>,
        before: &Before,
    ) -> Result<(), Failure> {
        let has_logins = provider.is_none_or(Provider::has_logins);
        let of_address = self.settings.get("PERSON_CLAIM").map_or("email", String::as_str).to_owned();
        let claim = match (given, self.kept(before, "PERSON_CLAIM")) {
            (Some(Names::Logins), _) if !has_logins => return Err(wrong("--names: the tokens of this provider have no logins")),
            (Some(Names::Logins), _) => LOGIN_CLAIM,
            (Some(Names::Addresses), None | Some(LOGIN_CLAIM)) => of_address.as_str(),
            (_, Some(kept)) => kept,
            (None, None) if has_logins && listed != Some(Names::Addresses) => LOGIN_CLAIM,
            (None, None) => of_address.as_str(),
        };
        if self.kept(before, "PERSON_CLAIM") == Some(claim) {
            self.settings.remove("PERSON_CLAIM");
            return Ok(());
        }
        if before.get("JWT_ISSUER").is_some() {
            self.warnings.push("each person who has signed in before is refused, until an operator runs `muster bind`".to_owned());
        }
        if listed.is_some_and(|listed| (listed == Names::Logins) != (claim == LOGIN_CLAIM)) {
            self.steps.push("Your lists have other names than the sign-in. Link them with `muster link --file names.csv`.".to_owned());
        }
        if provider == Some(Provider::Gitea) && claim != LOGIN_CLAIM {
            self.warnings
                .push("a member can enter any free address in Gitea, unless it has REGISTER_EMAIL_CONFIRM and a mailer".to_owned());
        }
        self.settings.insert("PERSON_CLAIM", claim.to_owned());
        Ok(())
    }

    async fn ask_groups(
        &mut self,
        asking: &Questions<'_>,
        before: &Before,
        provider: Option<Provider>,
        organization: &str,
    ) -> Result<(), Failure> {
        let is_google = provider == Some(Provider::Google) || self.issuer == GOOGLE;
        let is_gitea = provider == Some(Provider::Gitea);
        let group = |text: &str| {
            let text = text.trim().trim_start_matches("group:");
            questions::name(&provider.map_or_else(|| text.to_owned(), |provider| provider.group(text)))
        };
        let groups_claim = self.after(before, "GROUPS_CLAIM").unwrap_or("groups").to_owned();
        let kept = self.kept(before, "OPERATOR_VALUE");
        let given = asking.options.operators.as_deref();
        let are_same = given.is_none_or(|given| group(given).ok().as_deref() == kept) && asking.options.members.is_none();
        let old_claim = before.get("GROUPS_CLAIM").unwrap_or("groups");
        if kept.is_some() && are_same && old_claim == groups_claim {
            return Ok(());
        }

        // A default must not let more people in than before.
        let default = (self.forge.is_some() && before.get("MEMBER_CLAIMS").is_none()).then_some(organization);
        let text = if is_google { "The domain whose accounts may sign in" } else { "The groups that may sign in, with commas" };
        let question = Question { text, option: "--members", given: asking.options.members.as_deref(), default };
        let mut members = asking.ask(&question, |text| text.split(',').map(group).collect::<Result<Vec<String>, String>>())?;

        let owners = format!("{organization}:owners");
        let default = kept.or((is_gitea && self.forge.is_some()).then_some(owners.as_str()));
        let text = if is_google { "The address of the operator" } else { "The group of the operators, in which you are" };
        // A person has chosen another claim for the operators, so their value is no group.
        let own_claim = self.kept(before, "OPERATOR_CLAIM").filter(|claim| *claim != old_claim && !is_google);
        let operators = asking.ask(&Question { text, option: "--operators", given, default }, |text| {
            if own_claim.is_some() && Some(text) == kept {
                return Ok(text.to_owned());
            }
            let name = group(text)?;
            if is_gitea && name.split_once(':').is_none_or(|(_, team)| team.is_empty()) {
                return Err(format!("name a team as ORG:TEAM, such as {owners}"));
            }
            if is_google && !members.iter().any(|domain| name.ends_with(&format!("@{domain}"))) {
                return Err("give an address in the domain of the members".to_owned());
            }
            Ok(name)
        })?;
        let own_claim = if Some(operators.as_str()) == kept { own_claim } else { None };
        // An operator who is no member could not sign in.
        if !is_google && own_claim.is_none() && !members.contains(&operators) {
            members.push(operators.clone());
        }
        if let Some(forge) = &self.forge {
            for name in &members {
                if forge.lacks_group(name).await {
                    self.warnings.push(format!("Gitea shows no group {name} to this token; check its spelling, or create it"));
                }
            }
        }
        let (member_claim, operator_claim) =
            if is_google { ("hd", "email") } else { (groups_claim.as_str(), own_claim.unwrap_or(&groups_claim)) };
        let members = members.iter().map(|name| format!("{member_claim}={name}")).collect::<Vec<_>>().join(",");
        let wanted = MemberClaims::parse(&members).ok_or_else(|| wrong(format!("--members: Muster cannot require {members}")))?;
        let stored = self.kept(before, "MEMBER_CLAIMS").and_then(MemberClaims::parse).unwrap_or_default();
        let members = stored.replaced(if is_google { member_claim } else { old_claim }, wanted);
        self.settings.extend([("MEMBER_CLAIMS", members), ("OPERATOR_CLAIM", operator_claim.to_owned()), ("OPERATOR_VALUE", operators)]);
        Ok(())
    }

    async fn ask_clients(&mut self, asking: &Questions<'_>, before: &Before, provider: Provider, url: &str) -> Result<(), Failure> {
        let mut known = asking.options.client_id.as_deref().or(self.kept(before, "PAGE_CLIENT_ID")).map(str::to_owned);
        let mut advice = provider.registration().replace("{url}", url).replace("{issuer}", self.issuer.trim_end_matches('/'));
        if known.is_none()
            && let Some(forge) = &self.forge
        {
            match forge.registration().await {
                Registration::Exists(id) => known = Some(id),
                Registration::Possible => known = Some(NEW_CLIENT.to_owned()),
                Registration::NotAllowed => advice += &format!("\nMuster does that for you if FORGE_TOKEN is {}.", forge.needed_token()),
            }
        }
        if known.is_none() {
            eprintln!("{advice}");
        }
        let ask =
            |text: &str, option: &str, given: Option<&str>| asking.ask(&Question { text, option, given, default: None }, questions::name);
        let client = ask("The id of Muster's client", "--client-id", known.as_deref())?;
        self.fill("{client}", &client);
        let given = asking.options.login_client_id.as_deref().or(self.kept(before, "LOGIN_CLIENT_ID"));
        if !provider.has_two_clients() && given.is_none() {
            return Ok(());
        }
        if provider == Provider::Dex && given.is_none() && known.is_some() {
            self.warnings
                .push("with one client at Dex, the page and `muster login` end each other's sessions; add --login-client-id".to_owned());
            return Ok(());
        }
        let of_login = ask("The id of the client for `muster login`", "--login-client-id", given)?;
        if of_login == client {
            return Err(wrong("--login-client-id: give another client than that of the page"));
        }
        if provider == Provider::Google {
            let secret = variable("LOGIN_CLIENT_SECRET");
            let given = secret.as_deref().or(self.kept(before, "LOGIN_CLIENT_SECRET"));
            self.settings.insert("LOGIN_CLIENT_SECRET", ask("The secret of the desktop client", "LOGIN_CLIENT_SECRET", given)?);
        }
        if self.settings.get("JWT_AUDIENCE") == Some(&client) {
            self.settings.insert("JWT_AUDIENCE", format!("{client},{of_login}"));
        }
        self.settings.insert("LOGIN_CLIENT_ID", of_login);
        Ok(())
    }

    /// Other settings contain the id of a client, and only the provider's kind says which.
    fn refuse_other_clients(asking: &Questions<'_>, before: &Before) -> Result<(), Failure> {
        let given = [("PAGE_CLIENT_ID", &asking.options.client_id), ("LOGIN_CLIENT_ID", &asking.options.login_client_id)];
        if given.iter().any(|(name, id)| id.is_some() && id.as_deref() != before.get(name)) {
            return Err(wrong("nothing was done; to change a client, also give --provider"));
        }
        Ok(())
    }

    fn fill(&mut self, mark: &str, client: &str) {
        self.settings.values_mut().for_each(|value| *value = value.replace(mark, client));
    }

    /// The operators, as a rule names approvers. `None`: they are neither a group nor a person.
    pub fn approver(&self, before: &Before) -> Option<String> {
        let claim = self.after(before, "OPERATOR_CLAIM")?;
        let value = self.after(before, "OPERATOR_VALUE")?;
        if claim == self.after(before, "GROUPS_CLAIM").unwrap_or("groups") {
            return Some(format!("group:{value}"));
        }
        (self.after(before, "PERSON_CLAIM") == Some(claim)).then(|| value.to_owned())
    }

    fn needs_client(&self) -> bool {
        self.settings.get("PAGE_CLIENT_ID").is_some_and(|id| id == NEW_CLIENT)
    }

    pub fn describe(&self) -> Vec<String> {
        let names = match self.settings.get("PERSON_CLAIM").map(String::as_str) {
            Some(LOGIN_CLAIM) => ", with their logins as names",
            Some(_) => ", with their addresses as names",
            None => "",
        };
        let mut lines = vec![format!("people sign in at {}{names}", self.issuer)];
        if self.needs_client() {
            lines.push("registers Muster there as a client".to_owned());
        }
        lines
    }

    pub async fn register(&mut self, screen: &Screen) -> Result<(), Failure> {
        if self.needs_client()
            && let Some(forge) = &self.forge
        {
            let id = forge.register().await?;
            screen.say(&format!("Registered the client {id}."));
            self.fill(NEW_CLIENT, &id);
        }
        Ok(())
    }
}

/// Without a provider, the stored settings of the issuer stay.
fn provider_and_issuer(asking: &Questions<'_>, before: &Before) -> Result<(Option<Provider>, String), Failure> {
    let given = asking.options.issuer.as_deref();
    let stored = before.get("JWT_ISSUER").map(|stored| stored.trim_end_matches('/'));
    let is_same = given.is_none_or(|given| questions::address(given).ok().as_deref() == stored);
    let provider = match (asking.options.provider, stored) {
        (Some(provider), _) => provider,
        (None, Some(stored)) if is_same && before.has_sign_in() => return Ok((None, stored.to_owned())),
        (None, _) => {
            let is_forge = given.or(stored).is_none_or(|issuer| questions::address(issuer).ok().as_deref() == before.get("FORGE_URL"));
            let default = if is_forge { forge_provider(before).and(before.get("FORGE")) } else { None };
            let text = "Where people sign in: gitea, gitlab, dex (for GitHub), keycloak, entra, okta, auth0 or google";
            let parse = |text: &str| Provider::from_str(text, true).map_err(|_| "give one of these names".to_owned());
            asking.ask(&Question { text, option: "--provider", given: None, default }, parse)?
        }
    };
    let known = match provider {
        Provider::Google => Some(GOOGLE),
        _ if forge_provider(before) == Some(provider) => before.get("FORGE_URL").filter(|url| questions::address(url).is_ok()),
        _ => None,
    };
    let question = Question { text: "The provider's address, with https", option: "--issuer", given: given.or(known), default: stored };
    Ok((Some(provider), asking.ask(&question, questions::address)?))
}
