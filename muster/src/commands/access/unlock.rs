//! `muster unlock` and `bind`.

use api::ops::orders;
use api::ops::persons::{Accounts, BoundAccount};

use crate::client::Client;
use crate::commands::base::confirm::Done;
use crate::commands::base::orders::{Bind, Unlock};
use crate::commands::base::send::order;
use crate::commands::base::words::result;
use crate::screen::Screen;

pub async fn unlock(client: &Client, Unlock { subject, signed }: Unlock, screen: &Screen) -> Done {
    order(client, &orders::Unlock { subject_id: subject.clone() }, &signed).await?.print(screen, |answer, screen| {
        screen.say(&result(
            answer.outcome,
            format!("{subject} may use Muster again. The accesses do not return; `muster grant` asks for them."),
            format!("let {subject} use Muster again."),
            format!("{subject} is not locked out."),
        ));
    });
    Ok(())
}

pub async fn bind(client: &Client, Bind { subject, issuer, sub, signed }: Bind, screen: &Screen) -> Done {
    let account = format!("the account {sub} of {issuer}");
    order(client, &orders::Bind { subject_id: subject.clone(), issuer, sub }, &signed).await?.print(screen, |answer, screen| {
        screen.say(&result(
            answer.outcome,
            format!("{subject} now signs in with {account}."),
            format!("let {subject} sign in with {account}."),
            format!("{subject} already signs in with {account}."),
        ));
        if let Some(Accounts::Replaced { replaced }) = &answer.before {
            let belongs = if signed.dry_run { "would no longer belong" } else { "no longer belongs" };
            for BoundAccount { person, issuer, sub } in replaced {
                screen.say(&format!("The account {sub} of {issuer} {belongs} to {person}."));
            }
        }
    });
    Ok(())
}
