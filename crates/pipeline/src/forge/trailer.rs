//! The line of a commit message that names the commit's batch.

/// Name of the trailer in our commit, merge and squash messages.
pub const TRAILER: &str = "Muster-Batch";

/// Whether one whole line says `Muster-Batch: <token>`, with exactly this token.
pub fn carries(message: &str, token_hex: &str) -> bool {
    let expected = format!("{TRAILER}: {token_hex}");
    message.lines().any(|line| line.trim_end() == expected)
}

/// The token in the last trailer of a message.
pub fn token_of(message: &str) -> Option<&str> {
    message.lines().rev().find_map(|line| line.trim_end().strip_prefix(TRAILER)?.strip_prefix(": "))
}

#[cfg(test)]
mod tests {
    use super::carries;

    #[test]
    fn a_trailer_must_be_a_whole_line_with_the_exact_token() {
        assert!(carries("Grant 3 requests\n\nMuster-Batch: 0a1b\n", "0a1b"));
        assert!(carries("Merge\r\n\r\nMuster-Batch: 0a1b\r\nSigned-off-by: x", "0a1b"));
        assert!(!carries("Grant\n\nMuster-Batch: 0a1b2c", "0a1b"));
        assert!(!carries("Grant\n\nsee Muster-Batch: 0a1b", "0a1b"));
        assert!(!carries("Grant\n\n  Muster-Batch: 0a1b", "0a1b"));
        assert!(!carries("Grant", "0a1b"));
    }
}
