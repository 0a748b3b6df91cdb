//! `muster whoami`: who the server takes the caller for, and why.

use api::caller::Me;
use serde::Serialize;
use serde_json::{Value, json};

use crate::client::credentials::Credentials;
use crate::client::failure::Failure;
use crate::client::{Call, Client};
use crate::screen::Screen;

/// What `--json` prints: the server's answer, and what only the command knows.
#[derive(Serialize)]
struct Document<'c> {
    #[serde(flatten)]
    me: Value,
    url: &'c str,
    credentials: &'static str,
}

/// Where the credentials of a command come from.
struct Source {
    code: &'static str,
    words: &'static str,
}

pub async fn whoami(client: &Client, screen: &Screen) -> Result<(), Failure> {
    let url = &client.profile().url;
    let source = source(client);
    let document = Document { me: client.call(Call::get("/me")).await?, url, credentials: source.code };
    let invokes_functions = client.invokes_functions().await;
    let shown = screen.typed_answer(&json!(document), |me: Me, screen| {
        screen.say(&format!("You are {} at {url}.", me.shown_name()));
        if !me.other_names.is_empty() {
            screen.say(&format!("Your other names: {}.", me.other_names.join(", ")));
        }
        screen.say(&rights(&me, invokes_functions));
        screen.say(source.words);
        match me.waiting_for_me {
            0 => {}
            1 => screen.say("1 request waits for your decision: muster inbox"),
            count => screen.say(&format!("{count} requests wait for your decision: muster inbox")),
        }
        for warning in &me.warnings {
            screen.progress(&format!("warning: {warning}"));
        }
    });
    client.understood(shown).await
}

fn rights(me: &Me, invokes_functions: bool) -> String {
    let mut sentences = vec![if me.is_operator {
        "You are an operator."
    } else if invokes_functions {
        "Your AWS permissions decide whether you are an operator."
    } else {
        "You are not an operator."
    }];
    if me.is_owner {
        sentences.push("The rules name you as an approver.");
    }
    if me.is_reader {
        sentences.push("The rules name you as a reader.");
    }
    let groups = format!("Your groups in the rules: {}.", me.groups.join(", "));
    if !me.groups.is_empty() {
        sentences.push(&groups);
    }
    sentences.join(" ")
}

fn source(client: &Client) -> Source {
    let profile = client.profile();
    match profile.credentials {
        Credentials::None if profile.signer.is_some() => Source { code: "aws", words: "Commands use your AWS credentials." },
        Credentials::None => Source { code: "none", words: "Commands send no token." },
        Credentials::Variable(_) => Source { code: "variable", words: "Commands use the token in MUSTER_TOKEN." },
        Credentials::Printed(..) => Source { code: "token_command", words: "Commands use the token from the profile's token_command." },
        Credentials::Session(_) | Credentials::Unstored(_) => {
            Source { code: "session", words: "Commands use your session from `muster login`." }
        }
        Credentials::Local(_) => Source { code: "local", words: "Commands use the token that `muster serve` keeps on this machine." },
        Credentials::GitHubJob(_) => Source { code: "github_job", words: "Commands use the token of this job of GitHub Actions." },
    }
}
