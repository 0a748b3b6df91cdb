//! What Muster knows about each provider of sign-in. In these texts, `{url}` is Muster's address, and `{client}` the id of its client.

use clap::ValueEnum;

pub const LOGIN_CLAIM: &str = "preferred_username";

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Provider {
    Gitea,
    Gitlab,
    Dex,
    Keycloak,
    Entra,
    Okta,
    Auth0,
    Google,
}

/// They apply unless a provider has its own value. An empty value removes the setting of an earlier provider.
const USUAL: [(&str, &str); 11] = [
    ("JWT_AUDIENCE", "{client}"),
    ("PAGE_CLIENT_ID", "{client}"),
    ("PAGE_TOKEN", "id"),
    ("PAGE_SCOPE", "openid profile email"),
    ("PERSON_CLAIM", "email"),
    ("GROUPS_CLAIM", "groups"),
    ("PAGE_AUDIENCE", ""),
    ("PAGE_TOKEN_ORIGIN", ""),
    ("LOGIN_CLIENT_ID", ""),
    ("LOGIN_CLIENT_SECRET", ""),
    ("LOGIN_PORT", ""),
];
const ACCESS_TOKEN: (&str, &str) = ("PAGE_TOKEN", "access");
const FIXED_PORT: (&str, &str) = ("LOGIN_PORT", "8765");
const RENEWAL: (&str, &str) = ("PAGE_SCOPE", "openid profile email offline_access");

impl Provider {
    /// A later value replaces an earlier one of the same name.
    pub fn settings(self) -> Vec<(&'static str, &'static str)> {
        let own: &[(&str, &str)] = match self {
            // Without `read:user`, the access token could write to repositories.
            Self::Gitea => &[("PAGE_SCOPE", "openid profile email groups read:user")],
            Self::Gitlab => &[("GROUPS_CLAIM", "groups_direct")],
            Self::Dex => &[("PAGE_SCOPE", "openid profile email groups offline_access"), FIXED_PORT],
            Self::Keycloak => &[ACCESS_TOKEN, ("GROUPS_CLAIM", "realm_access.roles")],
            Self::Entra => {
                &[ACCESS_TOKEN, FIXED_PORT, ("PAGE_SCOPE", "openid profile offline_access api://{client}/muster"), ("PERSON_CLAIM", "upn")]
            }
            Self::Okta => &[ACCESS_TOKEN, FIXED_PORT, RENEWAL, ("JWT_AUDIENCE", "{url}")],
            Self::Auth0 => &[
                ACCESS_TOKEN,
                FIXED_PORT,
                RENEWAL,
                ("JWT_AUDIENCE", "{url}"),
                ("PAGE_AUDIENCE", "{url}"),
                ("PERSON_CLAIM", "https://muster/email"),
                ("GROUPS_CLAIM", "https://muster/groups"),
            ],
            Self::Google => &[("PAGE_TOKEN_ORIGIN", "https://oauth2.googleapis.com")],
        };
        [USUAL.as_slice(), own].concat()
    }

    /// Whether its tokens have a login in [`LOGIN_CLAIM`].
    pub fn has_logins(self) -> bool {
        matches!(self, Self::Gitea | Self::Gitlab | Self::Dex | Self::Keycloak)
    }

    /// Whether `muster login` needs another client than the page. Dex keeps only one refresh token for each user and client.
    pub fn has_two_clients(self) -> bool {
        matches!(self, Self::Dex | Self::Okta | Self::Auth0 | Self::Google)
    }

    /// How a person registers Muster.
    pub fn registration(self) -> &'static str {
        match self {
            Self::Gitea => {
                "Create an OAuth2 application at {issuer}/user/settings/applications\n\
                 - redirect addresses: {url}/ and http://127.0.0.1/\n\
                 - turn off \"Confidential Client\""
            }
            Self::Gitlab => {
                "Add an application at {issuer}/-/user_settings/applications\n\
                 - redirect addresses: {url}/ and http://127.0.0.1/\n\
                 - turn off \"Confidential\"\n\
                 - scopes: openid, profile and email"
            }
            Self::Dex => {
                "Add two entries with `public: true` to staticClients in the configuration of Dex:\n\
                 - one for the page, with {url}/ in redirectURIs\n\
                 - one for `muster login`, with http://127.0.0.1:8765/\n\
                 - also add {url} to web.allowedOrigins"
            }
            Self::Keycloak => {
                "Create a client without client authentication in your realm:\n\
                 - redirect addresses: {url}/ and http://127.0.0.1/\n\
                 - web origin: {url}\n\
                 - a mapper that adds the client's id to the audience of the access token"
            }
            Self::Entra => {
                "Register an application in Entra ID:\n\
                 - as a single-page application, with the redirect address {url}/\n\
                 - as a desktop application, with http://127.0.0.1:8765/ in the manifest\n\
                 - expose the scope muster\n\
                 - access tokens of version 2, with the claim upn and the groups that are assigned to the application"
            }
            Self::Okta => {
                "Create these in Okta:\n\
                 - a custom authorization server with the audience {url} and the claims email, email_verified and groups\n\
                 - there, map sub to user.id, because a user name can pass to another person\n\
                 - a single-page application with the redirect address {url}/, and that address as a trusted origin\n\
                 - a native application with http://127.0.0.1:8765/; allow refresh tokens in both"
            }
            Self::Auth0 => {
                "Create these in Auth0:\n\
                 - an API with the identifier {url}, which allows offline access\n\
                 - a single-page application with the redirect address {url}/\n\
                 - a native application with http://127.0.0.1:8765/\n\
                 - an action that adds https://muster/email, https://muster/email_verified and https://muster/groups to the access token"
            }
            Self::Google => {
                "Create an internal application in the Google Cloud console:\n\
                 - a web client with the redirect address {url}/\n\
                 - a desktop client, whose secret Muster shows to all callers"
            }
        }
    }

    /// A group as the tokens have it. People also write `@acme/Leads` for the team `acme:leads`.
    pub fn group(self, typed: &str) -> String {
        let typed = typed.trim_start_matches('@');
        match (self, typed.split_once([':', '/'])) {
            (Self::Gitea, Some((organization, team))) => format!("{organization}:{}", team.to_lowercase()),
            (Self::Google, _) => typed.to_lowercase(),
            _ => typed.to_owned(),
        }
    }
}
