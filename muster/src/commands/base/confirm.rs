//! Asks the person at the terminal for a yes.

use std::io::{BufRead, IsTerminal, Write};

use super::send_order::Done;
use crate::client::failure::{Failure, Kind};

/// Asks the person at the terminal, and waits for a yes.
pub async fn agreed(what: &str, question: impl AsyncFnOnce() -> Result<String, Failure>) -> Done {
    if !std::io::stdin().is_terminal() {
        return Err(Failure::new(Kind::Usage, format!("{what}, and there is no terminal to confirm it: add --yes")));
    }
    if is_confirmed(&question().await?) { Ok(()) } else { Err(Failure::new(Kind::No, "nothing was done")) }
}

/// Whether a person reads the output, and can answer.
pub fn can_ask(screen: &crate::screen::Screen) -> bool {
    screen.is_terminal() && std::io::stdin().is_terminal()
}

pub fn is_confirmed(question: &str) -> bool {
    let mut terminal = std::io::stderr();
    let _ = write!(terminal, "{}? [y/N] ", crate::screen::plain(question)).and_then(|()| terminal.flush());
    let mut typed = String::new();
    let read = std::io::stdin().lock().read_line(&mut typed);
    read.is_ok() && matches!(typed.trim().to_lowercase().as_str(), "y" | "yes")
}
