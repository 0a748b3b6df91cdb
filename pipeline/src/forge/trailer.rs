//! The line of a commit message that names the commit's batch.

/// Name of the trailer in our commit, merge and squash messages.
pub const TRAILER: &str = "Muster-Batch";
/// Begins each line above the trailer that names a request.
pub const REQUEST_LINE: &str = "Request ";

/// Whether one whole line says `Muster-Batch: <token>`, with exactly this token.
pub fn carries(message: &str, token_hex: &str) -> bool {
    let expected = format!("{TRAILER}: {token_hex}");
    message.lines().any(|line| line.trim_end() == expected)
}

/// The token in the last trailer of a message.
pub fn token_of(message: &str) -> Option<&str> {
    message.lines().rev().find_map(|line| line.trim_end().strip_prefix(TRAILER)?.strip_prefix(": "))
}
