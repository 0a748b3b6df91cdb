//! Keeps the settings that a person has written by hand, when `--provider` writes those of the same issuer again.

use clap::ValueEnum;

use super::Before;
use super::providers::Provider;
use crate::commands::start::setup::Changes;

/// Removes the changes of values that `setup` has not written for any provider. `client` is that of `--client-id`.
pub fn keep(changes: &mut Changes, before: &Before, client: Option<&str>) {
    let old_client = before.get("PAGE_CLIENT_ID").unwrap_or_default();
    let filled = |value: &str| value.replace("{client}", old_client).replace("{url}", before.get("PUBLIC_URL").unwrap_or_default());
    let usual: Vec<(&str, &str)> = Provider::value_variants().iter().flat_map(|provider| provider.settings()).collect();
    for name in ["PAGE_SCOPE", "GROUPS_CLAIM", "PAGE_AUDIENCE", "PAGE_TOKEN_ORIGIN", "LOGIN_PORT", "LOGIN_CLIENT_SECRET"] {
        let Some(stored) = before.get(name) else { continue };
        let is_usual = name != "LOGIN_PORT" && usual.iter().any(|(other, value)| *other == name && filled(value) == stored);
        let names_old_client = !old_client.is_empty() && client.is_some_and(|new| new != old_client) && stored.contains(old_client);
        if !is_usual && !names_old_client {
            changes.remove(name);
        }
    }
}

/// Keeps the audiences of other programs.
pub fn keep_audiences(changes: &mut Changes, before: &Before) {
    let Some(audiences) = changes.get_mut("JWT_AUDIENCE") else { return };
    let of_setup = ["PAGE_CLIENT_ID", "LOGIN_CLIENT_ID", "PUBLIC_URL"].map(|name| before.get(name));
    for stored in before.get("JWT_AUDIENCE").unwrap_or_default().split(',').map(|one| one.trim_matches([' ', '[', ']', '"'])) {
        if !stored.is_empty() && !of_setup.contains(&Some(stored)) && audiences.split(',').all(|one| one != stored) {
            *audiences = format!("{audiences},{stored}");
        }
    }
}
