//! Variables of `migrate`.

use shared::Tls;

use super::reading::Reading;
use super::{ConfigError, Lookup, Secret, SecretKey};

/// Key of the database URL in each secret.
const KEY: &str = "database_url";

/// Source of the database URLs: that of `migrate` and those of the other functions.
#[derive(Debug, Clone)]
pub enum Addresses {
    /// `DATABASE_URL`: one URL for all functions, which then have no users of their own.
    Given(Secret),
    /// `SECRET_NAME`: the common name of the secrets, one below it for each function.
    Secrets(String),
    /// `SECRET_NAME` with `DATABASE_ADMIN_SECRET`: the secrets have only a user and a password. All use the administrator's address.
    Generated { name: String, administrator: SecretKey },
}

#[derive(Debug, Clone)]
pub struct MigrateConfig {
    pub addresses: Addresses,
    /// `STAGE` and `DATABASE_CA`, as for the other functions.
    pub tls: Tls,
}

impl MigrateConfig {
    /// # Errors
    /// Names every variable that is missing or malformed.
    pub fn from(lookup: &Lookup<'_>) -> Result<Self, ConfigError> {
        Reading::all(lookup, |reading| {
            let stage = reading.stage();
            let tls = reading.database_tls(stage);
            let administrator = reading.parsed("DATABASE_ADMIN_SECRET", "SECRET#mysql://host:port/database", |text| {
                text.split_once('#').map(|(secret, key)| SecretKey { secret: secret.into(), key: key.into() })
            });
            let addresses = match (reading.optional("SECRET_NAME"), administrator) {
                (Some(name), Some(administrator)) => Addresses::Generated { name, administrator },
                (Some(name), None) => Addresses::Secrets(name),
                (None, _) => Addresses::Given(reading.database_url()),
            };
            Self { addresses, tls }
        })
    }
}

/// The secret of a function, below the common name.
#[must_use]
pub fn secret_of(name: &str, function: &str) -> SecretKey {
    SecretKey { secret: format!("{name}/{function}"), key: KEY.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_database_address_comes_from_a_variable_or_a_secret() {
        let with = |name: &'static str, value: &'static str| {
            MigrateConfig::from(&move |asked: &str| match asked {
                "STAGE" => Some("prod".to_owned()),
                _ => (asked == name).then(|| value.to_owned()),
            })
        };
        assert!(matches!(with("SECRET_NAME", "muster").expect("valid").addresses, Addresses::Secrets(name) if name == "muster"));
        assert!(matches!(with("DATABASE_URL", "mysql://a:b@c/d").expect("valid").addresses, Addresses::Given(_)));
        assert_eq!(with("OTHER", "x").expect_err("neither").problems.len(), 1);
        assert_eq!(secret_of("muster", "admit").secret, "muster/admit");
    }
}
