//! Signs in with a browser, which brings the provider's code back to a port of this machine (RFC 8252).

use std::collections::HashMap;
use std::net::Ipv4Addr;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use axum::extract::Query;
use axum::http::StatusCode;
use oauth2::RedirectUrl;
use tokio::net::TcpListener;
use tokio::sync::mpsc;

use crate::client::failure::{Failure, Kind};
use crate::client::provider::{Provider, Tokens};
use crate::environment::variable;
use crate::screen::Screen;

const PATIENCE: Duration = Duration::from_secs(600);
/// The command that opens an address in the user's browser.
const OPENER: &str = if cfg!(target_os = "macos") {
    "open"
} else if cfg!(windows) {
    "rundll32 url.dll,FileProtocolHandler"
} else {
    "xdg-open"
};

/// `port`: the port that the provider requires, if any.
pub async fn sign_in(provider: &Provider, port: Option<u16>, screen: &Screen) -> Result<Tokens, Failure> {
    let port = port.unwrap_or(0);
    let no_port = |why: &dyn std::error::Error| {
        Failure::new(Kind::Usage, format!("cannot listen on 127.0.0.1:{port} ({why}); end the program that uses the port, or add --device"))
    };
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await.map_err(|why| no_port(&why))?;
    let here = listener.local_addr().map_err(|why| no_port(&why))?;
    let back_to = RedirectUrl::new(format!("http://{here}/")).map_err(|why| no_port(&why))?;
    let (address, state, verifier) = provider.authorization(&back_to);
    screen.progress(&format!("Sign in with your browser. If it does not open, go to this address on this machine:\n{address}"));
    open(address.as_str());
    let mut answer = answer(listener, state.secret().clone()).await?;
    let Some(code) = answer.remove("code") else {
        let reason = answer.get("error_description").or(answer.get("error")).map_or("no reason", String::as_str);
        return Err(Failure::new(Kind::SignIn, format!("the sign-in service refused the sign-in ({reason})")));
    };
    provider.exchange(code, verifier, back_to).await
}

/// The query of the first call that has this state. Any page in the browser can call the port, so other calls are ignored.
async fn answer(listener: TcpListener, state: String) -> Result<HashMap<String, String>, Failure> {
    let (sender, mut answers) = mpsc::channel(1);
    let take = async move |Query(query): Query<HashMap<String, String>>| {
        if query.get("state") != Some(&state) {
            return (StatusCode::BAD_REQUEST, "This answer belongs to another sign-in.");
        }
        let _ = sender.try_send(query);
        (StatusCode::OK, "You can close this tab. The terminal shows the result of the sign-in.")
    };
    tokio::spawn(async move { axum::serve(listener, axum::Router::new().route("/", axum::routing::get(take))).await });
    let answer = tokio::time::timeout(PATIENCE, answers.recv()).await.ok().flatten();
    answer.ok_or_else(|| {
        Failure::new(Kind::SignIn, format!("the browser sent no answer in {} minutes", PATIENCE.as_secs() / 60))
            .then("Run `muster login` again. If the browser runs on another machine, add --device.")
    })
}

/// `BROWSER` is a program, or a command with arguments. A failure is not reported, because the address is on the screen.
fn open(address: &str) {
    let command = variable("BROWSER").unwrap_or_else(|| OPENER.to_owned());
    let words: Vec<&str> = if Path::new(&command).is_file() { vec![&command] } else { command.split_whitespace().collect() };
    if let [program, arguments @ ..] = &words[..] {
        let _ = Command::new(program).args(arguments).arg(address).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
    }
}
