//! The versions of MySQL and MariaDB with which Muster works.

type Number = (u32, u32, u32);

/// For each brand: its name, the oldest version that can work, and the oldest that is tested. An older MySQL ignores CHECKs. An older
/// MariaDB has neither `JSON_TABLE` nor `SKIP LOCKED`.
const MYSQL: (&str, Number, Number) = ("MySQL", (8, 0, 16), (8, 0, 19));
const MARIADB: (&str, Number, Number) = ("MariaDB", (10, 6, 0), (10, 11, 0));

/// What to do about a server that is not supported.
pub const UPGRADE: &str = "upgrade to MySQL 8.0.19 or later, or to MariaDB 10.11";

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Support {
    Supported,
    /// Muster may work. The sentence names the server.
    Untested(String),
    /// Muster cannot work. The sentence names the server.
    TooOld(String),
}

/// Judges the result of `VERSION()`, such as `8.0.36-0ubuntu0.22.04.1` or `10.11.6-MariaDB-log`.
pub fn support(version: &str) -> Support {
    let (brand, possible, tested) = if version.contains("MariaDB") { MARIADB } else { MYSQL };
    let Some(found @ (major, minor, patch)) = number(version) else {
        return Support::Untested(format!("the server has the unknown version {version:?}, with which Muster is not tested"));
    };
    let server = format!("the server is {brand} {major}.{minor}.{patch}");
    if found < possible {
        Support::TooOld(format!("{server}, which is too old for Muster"))
    } else if found < tested {
        Support::Untested(format!("{server}, which is older than the versions with which Muster is tested"))
    } else {
        Support::Supported
    }
}

fn number(version: &str) -> Option<Number> {
    let mut parts = version.split(|letter: char| !letter.is_ascii_digit()).map(|part| part.parse().ok());
    Some((parts.next()??, parts.next()??, parts.next()??))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_server_that_cannot_work_is_too_old() {
        for version in ["8.0.19", "8.0.36-0ubuntu0.22.04.1", "8.4.0", "9.7.4-2", "10.11.6-MariaDB-log", "11.4.2-MariaDB"] {
            assert_eq!(support(version), Support::Supported, "{version}");
        }
        for version in ["8.0.16", "8.0.18-log", "10.6.0-MariaDB", "10.10.7-MariaDB", "next"] {
            assert!(matches!(support(version), Support::Untested(_)), "{version}");
        }
        for (version, name) in [("5.7.44-log", "MySQL 5.7.44"), ("8.0.15", "MySQL 8.0.15"), ("10.5.23-MariaDB", "MariaDB 10.5.23")] {
            assert!(matches!(support(version), Support::TooOld(why) if why.contains(name)), "{version}");
        }
    }
}
