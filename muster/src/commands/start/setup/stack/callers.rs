//! `muster setup --stack --callers`: checks the file of API tokens and issuers of CI jobs as the functions do, and stores it.

use std::collections::BTreeSet;
use std::path::Path;

use adapters::config::Issuer;
use admit::bearer::{Entries, Mistakes};

use super::aws::Account;
use super::deployed::Stack;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::shell::quoted;
use crate::commands::start::setup::{DRY_RUN, Setup, confirm, wrong};
use crate::input;
use crate::screen::Screen;

pub const OUTPUT: &str = "CallersSecret";

pub async fn store(account: &Account, stack: &Stack, path: &Path, options: &Setup, screen: &Screen) -> Result<(), Failure> {
    let Some(secret) = stack.output(OUTPUT) else {
        let why = format!("nothing was done, because the stack {} takes no API tokens", stack.name);
        return Err(wrong(why).then("Deploy it with CallersSignInWith=tokens first."));
    };
    let refused = |why: &str| wrong(format!("nothing was done, because {} {why}", path.display()));
    let text = input::unicode(path).map_err(|why| refused(&format!("cannot be read: {why}")))?;
    if text.trim().is_empty() {
        return Err(refused("is empty; to remove all callers, give a file with only a comment"));
    }
    let wanted = parse(&text, stack).map_err(|mistakes| refused(&format!("is not valid: {}", mistakes.description)))?;
    // The functions accept such a file, because a stack may have one already.
    if let Some((first, second)) = wanted.tokens_with_one_hash() {
        let why = format!("has the same sha256 for the tokens {} and {}, so only the last one would count", first.name, second.name);
        return Err(refused(&why).then("Remove one entry, or make its own token with `muster token NAME`."));
    }
    let stored_text = account.text(secret).await?;
    if stored_text == text {
        screen.say("The stack has these callers already.");
        return Ok(());
    }
    screen.say(&format!("Muster replaces the callers of the stack {} in {}.", stack.name, account.region()));
    for name in names(&wanted) {
        screen.say(&format!("  accepts {name}"));
    }
    match parse(&stored_text, stack) {
        Ok(mut ending) => {
            ending.tokens.retain(|token| !wanted.tokens.contains(token));
            ending.job_issuers.retain(|issuer| !wanted.job_issuers.contains(issuer));
            for name in names(&ending) {
                let what = if names(&wanted).contains(&name) { "the present entry for " } else { "" };
                screen.say(&format!("  REMOVES {what}{name}"));
            }
        }
        Err(_) => screen.say("  The stored file has a mistake, so Muster cannot say which callers it removes."),
    }
    if options.dry_run {
        screen.say(DRY_RUN);
        return Ok(());
    }
    confirm(options)?;
    account.replace(secret, &text).await?;
    screen.say("Stored. The functions use the file within a minute.");
    Ok(())
}

/// The function `ops` may not read this secret, so its `doctor` cannot make this check.
pub async fn check_stored(account: &Account, stack: &Stack, screen: &Screen) -> Result<(), Failure> {
    let Some(secret) = stack.output(OUTPUT) else { return Ok(()) };
    match account.text(secret).await {
        Ok(text) => parse(&text, stack).map(drop).map_err(|mistakes| {
            let why = format!("API tokens and CI jobs cannot sign in, because the secret {secret} is not valid: {}", mistakes.description);
            Failure::new(Kind::No, why).then(&format!("Correct your file, and run `{}`.", command(stack)))
        }),
        // The rest of the setup needs no right to this secret.
        Err(failure) => {
            screen.progress(&format!("Warning: the callers were not checked. {}", failure.message()));
            Ok(())
        }
    }
}

/// The names of the stored API tokens. The setup needs no right to this secret, so a failure is only a warning.
pub async fn token_names(account: &Account, stack: &Stack, screen: &Screen) -> Vec<String> {
    let Some(secret) = stack.output(OUTPUT) else { return Vec::new() };
    let text = account.text(secret).await.map_err(|failure| failure.message().to_owned());
    match text.and_then(|text| parse(&text, stack).map_err(|mistakes| mistakes.description)) {
        Ok(entries) => entries.tokens.iter().map(|token| token.name.clone()).collect(),
        Err(why) => {
            screen.progress(&format!("Warning: the stack's API tokens were not read, so first rules do not name them. {why}"));
            Vec::new()
        }
    }
}

pub fn command(stack: &Stack) -> String {
    format!("muster setup --stack {} --callers FILE", quoted(&stack.name))
}

fn parse(text: &str, stack: &Stack) -> Result<Entries, Mistakes> {
    let audiences = stack.parameter("JwtAudience").unwrap_or_default().split(',').map(|one| one.trim().to_owned()).collect();
    let company = stack.parameter("JwtIssuer").map(|url| Issuer { url: url.to_owned(), audiences });
    Entries::parse(text, company.as_ref())
}

fn names(Entries { tokens, job_issuers }: &Entries) -> BTreeSet<String> {
    let tokens = tokens.iter().map(|token| format!("the {}token {}", if token.operator { "operator's " } else { "" }, token.name));
    tokens.chain(job_issuers.iter().map(|issuer| format!("the jobs of {}", issuer.name))).collect()
}
