//! The names of secrets. The end of a name decides: `adminToken` has a secret, but `tokenTTL` and `token-service` have none.
//! If a name leaves a doubt, the value decides.

use edits::Step;
use serde_json::{Map, Value};

use super::{NOT_SHOWN, enters_text, forms, key_of};

/// How the names end, in lower case and without separators.
const ENDS: &str = "password passwd passphrase secret token apikey accesskey accountkey privatekey secretkey signingkey encryptionkey \
                    masterkey licensekey credential credentials authorization dockerconfigjson passwords fernetkey fernetkeys bindpw \
                    rootpw erlangcookie appkey jwtkey hmackey sharedkey authkey gossipkey encryptkey replicasetkey unsealkey keytab";
/// These count only as a whole word: `DB_PASS`, but not `bypass`.
const LAST_WORDS: &str = "pass pwd pw psk";
/// Words that can follow the name of a secret: `SECRET_KEY_BASE`.
const ADDITIONS: &str = "value base b hash old new prod production staging dev ro rw readonly replica";
/// With one of these words, "secret" means an object of Kubernetes, and the value is its name: `existingSecret`.
const REFERENCES: &str = "existing external pull tls ssl cert certificate ca from credentials password";
/// As [`REFERENCES`], but only if the value looks like a name: `extraEnvVarsSecret`.
const CONTENTS: &str = "var vars env envs environment config configs configuration conf settings script scripts file files certs certificates \
                        keystore truststore jks keytab kubeconfig creds passwords keys license registry extra custom additional users";
/// How the name of a Secret often ends.
const OBJECT_ENDS: &str = "-tls -cert -certs -creds -credentials -env -config -secrets";
/// Before `SecretKey`, these mean the name of an entry in a Secret: `passwordSecretKey`.
const ENTRIES: &str =
    "password passwords passphrase token user username key secret id cert certificate ca keystore truststore url uri host";
/// Maps whose values are the names of entries in a Secret.
const ENTRY_MAPS: &str = "secretkeys keymapping existingsecret existingsecretkeys";
/// Maps whose keys are services.
const IMAGE_MAPS: &str = "images tags versions digests revisions";
/// A name with one of these words can have a secret.
pub(super) const HINTS: &str =
    "key keys secret secrets token tokens password passwd pass pwd salt pepper seed cookie auth hmac jwt license creds pat";
/// A key of these kinds is no secret.
const OPEN_KINDS: &str =
    "public pub publishable site cache sort partition routing idempotency object topology label checksum fingerprint kms";
/// More last words that make a setting of a name with a hint.
const ABOUT_SECRETS: &str = "service server worker sha commit revision algorithm alg method scheme encoder encryption policy pattern regex \
                             header prefix issuer audience endpoint address domain uri arn bucket dir email";
/// Lists and maps of secrets.
const LISTS: &str = "passwords tokens apikeys";
/// Maps of secrets. A list with such a name has the names of Secrets.
const MAPS: &str = "secrets credentials secretenv envsecrets";
/// The last words of the keys in such a map that are settings.
const SETTINGS: &str = "name namespace user username id ref path file type kind provider backend store region url host ttl enabled create \
                        image tag version digest replicas count max min limit secret";
/// How a value begins that only says where the secret is.
const POINTERS: &str = "arn:aws vault: ref+ op:// var. local. /run/secrets/ /var/run/secrets/ /etc/ /opt/ /mnt/ /vault/";

pub(super) fn is_one_of(list: &str, word: &str) -> bool {
    list.split(' ').any(|known| known == word)
}

/// In lower case, and without digits: `dbPassword2` and `DB_PASSWORD` have the same words.
pub(super) fn words(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    let mut follows_small = false;
    for letter in name.chars() {
        if follows_small && letter.is_ascii_uppercase() {
            spaced.push(' ');
        }
        follows_small = letter.is_ascii_lowercase();
        spaced.push(if letter.is_alphabetic() { letter.to_ascii_lowercase() } else { ' ' });
    }
    spaced.split_whitespace().map(str::to_owned).collect()
}

pub(super) fn is_secret_name(name: &str) -> bool {
    let mut words = words(name);
    while words.last().is_some_and(|last| is_one_of(ADDITIONS, last)) {
        words.pop();
    }
    let joined = words.concat();
    let is_reference = match words.as_slice() {
        [first, ..] if first == "existing" && joined.contains("secret") => true,
        [.., before, last] => last == "secret" && is_one_of(REFERENCES, before) || before == "proxy" && name.ends_with("pass"),
        _ => false,
    };
    !is_reference && (ENDS.split(' ').any(|end| joined.ends_with(end)) || words.last().is_some_and(|last| is_secret_word(last)))
}

/// One typing mistake in "password" counts, because a rejected request is shown, too. Shorter names are too near to other words.
fn is_secret_word(word: &str) -> bool {
    is_one_of(LAST_WORDS, word) || (7..=9).contains(&word.len()) && edits::distance(word, "password") == 1
}

/// Whether this member of a map says what its other members are about.
pub(super) fn names_item(key: &str) -> bool {
    is_one_of("name key path parameterkey", &key.to_lowercase())
}

/// For the key `value` of `{name: DB_PASSWORD, value: …}`: that name, if it is the name of a secret.
pub(super) fn name_of_value<'p>(key: &str, pairs: &'p Map<String, Value>) -> Option<&'p str> {
    if !key.to_lowercase().ends_with("value") {
        return None;
    }
    let names = pairs.iter().filter(|(key, _)| names_item(key));
    names.filter_map(|(_, name)| name.as_str()).find(|name| is_secret_name(name) || name.starts_with("/stringData/"))
}

/// Whether the names of a place, and the value there, look like those of a secret.
pub(super) fn is_secret_at(at: &[Step], text: &str) -> bool {
    if is_harmless(text) {
        return false;
    }
    let Some((parent, name)) = last_names(at) else { return is_secret_place(at) };
    if !is_secret_place(at) {
        return is_secret_by_value(name, text);
    }
    let is_in_secret_text =
        at.iter().rposition(|step| key_of(step) == Some(super::INTO_TEXT)).is_some_and(|end| is_secret_place(&at[..end]));
    is_in_secret_text || !is_plain_by_value(parent, name, text)
}

/// As [`is_secret_at`], for a name in a line of text. The caller checks [`is_harmless`].
pub(super) fn is_secret_pair(name: &str, text: &str) -> bool {
    if is_secret_name(name) { !is_plain_by_value("", name, text) } else { is_secret_by_value(name, text) }
}

/// The key above a value, and its own name. That of `env[name=PIN].value` is `PIN`.
fn last_names(at: &[Step]) -> Option<(&str, &str)> {
    if let [.., Step::Item(pairs), Step::Key(key)] = at
        && key.to_lowercase().ends_with("value")
        && let Some(name) = pairs.values().find_map(Value::as_str)
    {
        return Some(("", name));
    }
    let mut keys = at.iter().rev().filter(|step| !enters_text(step)).filter_map(key_of).skip_while(|key| *key == "value");
    let name = keys.next()?;
    Some((keys.next().unwrap_or_default(), name))
}

/// The name is that of a secret, but the value is a tag, a count, or the name of a Secret or of its entry.
fn is_plain_by_value(parent: &str, name: &str, text: &str) -> bool {
    let above = words(parent);
    let is_below = |list: &str| above.last().is_some_and(|last| is_one_of(list, last));
    let names_object = |kind: &str| {
        let is_named = is_one_of(CONTENTS, kind) && (text.contains('-') || kind == "vars")
            || is_one_of(REFERENCES, kind) && !is_one_of("credentials password", kind);
        forms::is_object_name(text) && (is_named || OBJECT_ENDS.split(' ').any(|end| text.ends_with(end)))
    };
    let own = words(name);
    match own.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        _ if is_one_of(ENTRY_MAPS, &above.concat()) => forms::is_entry_name(text) && !forms::is_like_password(text),
        [first, _, ..] if is_below(IMAGE_MAPS) && !is_one_of("registry pull", first) => forms::is_image(text),
        _ if is_below(IMAGE_MAPS) => forms::is_commit(text),
        ["max" | "min" | "num", _, ..] => forms::is_number(text),
        // A variable of an application has the secret itself.
        _ if !name.contains(char::is_lowercase) => false,
        [.., kind, "secret", "key"] if is_one_of(ENTRIES, kind) => forms::is_entry_name(text) && !forms::is_like_password(text),
        [.., kind, "secret"] => names_object(kind),
        ["secret"] => names_object(if is_below(REFERENCES) { above.last().map_or("", String::as_str) } else { "" }),
        _ => false,
    }
}

/// The name only has a hint, as `clientKey` and `TOKEN_GITHUB` do.
fn is_secret_by_value(name: &str, text: &str) -> bool {
    let words = words(name);
    let Some(last) = words.last() else { return false };
    let has = |list: &str| words.iter().any(|word| is_one_of(list, word));
    let is_key = last.ends_with("key") || is_one_of("salt pepper", last);
    let is_setting = last != "secret" && is_one_of(SETTINGS, last) || is_one_of(ABOUT_SECRETS, last);
    if !(is_key || has(HINTS)) || is_setting || has(OPEN_KINDS) || last == "pubkey" || last == "secret" && forms::is_object_name(text) {
        return false;
    }
    let is_variable = words.len() > 1 && !name.contains(char::is_lowercase);
    // A service can have a name such as `auth`, and a commit as its tag.
    if !is_key && !is_variable && forms::is_commit(text.rsplit(':').next().unwrap_or(text)) {
        return false;
    }
    let names_entry = has("existing ref") || last == "secret" || is_key && has("password secret id");
    let is_likely = is_key && (is_variable || has("salt pepper client")) || is_variable && has("password passwd token secret");
    forms::is_random(text) || is_likely && !names_entry && forms::is_like_password(text)
}

fn is_secret_place(at: &[Step]) -> bool {
    // A part of a secret text is secret, too.
    (0..=at.len()).filter(|end| at.get(*end).is_none_or(enters_text)).any(|end| ends_with_secret_name(&at[..end]))
}

fn ends_with_secret_name(at: &[Step]) -> bool {
    if at.last().and_then(key_of).is_some_and(|key| is_secret_name(key) || key.starts_with("/stringData/")) {
        return true;
    }
    match at {
        [.., Step::Item(pairs), Step::Key(key)] => name_of_value(key, pairs).is_some(),
        [.., Step::Key(list), Step::Item(_)] => {
            let name = words(list).concat();
            let has_names = name.ends_with("secret") || name.ends_with("credentials");
            LISTS.split(' ').any(|end| name.ends_with(end)) || is_secret_name(list) && !has_names
        }
        [.., Step::Key(parent), Step::Key(key)] => {
            let map = words(parent).concat();
            let is_setting = words(key).last().is_some_and(|last| is_one_of(SETTINGS, last));
            let is_entry = (is_one_of(LISTS, &map) || is_one_of(MAPS, &map)) && !is_setting;
            is_entry || is_one_of("value default", key) && is_secret_name(parent) || map == "api" && key == "key"
        }
        _ => false,
    }
}

/// Whether a text is no secret, whatever its name is: a switch, a variable, or the version of a service such as `refresh-token`.
pub(super) fn is_harmless(text: &str) -> bool {
    let inside = |start: &str, end: &str| text.strip_prefix(start).and_then(|rest| rest.strip_suffix(end));
    let is_name = |name: &str| name.chars().all(|c| c.is_ascii_alphanumeric() || "_.".contains(c));
    let is_variable = inside("${", "}").or(inside("$(", ")")).is_some_and(is_name)
        || inside("$", "").is_some_and(|name| name.chars().all(|c| c.is_ascii_uppercase() || c == '_'))
        || inside("{{", "}}").or(inside("${{", "}}")).is_some_and(|template| !template.contains('"'));
    let is_switch = is_one_of("true false yes no on off none null enabled disabled", &text.to_lowercase());
    text.is_empty()
        || text == NOT_SHOWN
        || is_switch
        || is_variable
        || forms::is_version(text)
        || POINTERS.split(' ').any(|start| text.starts_with(start))
}
