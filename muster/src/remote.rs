//! The Git remote of the current checkout. No committed file can change it.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use reqwest::Url;

/// Each of these forges has only one name on the web.
const PUBLIC_FORGES: [&str; 5] = ["github.com", "gitlab.com", "codeberg.org", "gitea.com", "bitbucket.org"];

pub struct Remote {
    /// The root of the checkout.
    pub root: PathBuf,
    name: String,
    /// Scheme, host and port of the forge's web pages. For SSH it is a guess.
    pub site: String,
    /// For SSH: the site by the host's name in the remote, if the configuration of SSH makes another host of it.
    pub alias_site: Option<String>,
    pub is_ssh: bool,
    /// Without `.git`, and without slashes around it.
    pub path: String,
}

impl Remote {
    /// The remote `origin`, else the first one.
    pub fn of_checkout() -> Result<Self, String> {
        let current = std::env::current_dir().map_err(|why| format!("the current folder cannot be read: {why}"))?;
        // In a subfolder, Git could take committed files for a repository with its own remotes.
        let root = current.ancestors().find(|folder| folder.join(".git").exists());
        let root = root.ok_or("this folder is not in a Git checkout; clone your repository, and run the command there")?;
        let names = git(root, &["remote"])?;
        let name = names.lines().find(|name| *name == "origin").or_else(|| names.lines().next());
        let name = name.ok_or("this checkout has no remote; add your forge with `git remote add origin URL`")?;
        let address = git(root, &["remote", "get-url", "--", name])?;
        let (typed_site, path) = parts(&address)
            .ok_or_else(|| format!("the remote {name} is not a project on a forge; correct it with `git remote set-url {name} URL`"))?;
        let is_ssh = !address.starts_with("http://") && !address.starts_with("https://");
        let resolved = url_of(&address).filter(|url| url.scheme().contains("ssh")).and_then(|url| site_behind(url.host_str()?));
        let (site, alias_site) = match resolved {
            Some(site) if site != typed_site => (site, Some(typed_site)),
            _ => (typed_site, None),
        };
        Ok(Self { root: root.to_owned(), name: name.to_owned(), site, alias_site, is_ssh, path })
    }

    /// The reference in which the checkout keeps what it last saw of this branch on the forge.
    pub fn tracking_ref(&self, branch: &str) -> String {
        format!("refs/remotes/{}/{branch}", self.name)
    }

    /// The remote's default branch, else its `main` or `master`, else the current branch.
    pub fn branch(&self) -> Option<String> {
        let below = format!("refs/remotes/{}/", self.name);
        let known = ["HEAD", "main", "master"].into_iter().find_map(|name| {
            let full = git(&self.root, &["rev-parse", "--verify", "--symbolic-full-name", &format!("{below}{name}")]).ok()?;
            full.strip_prefix(&below).map(str::to_owned)
        });
        known.or_else(|| git(&self.root, &["symbolic-ref", "HEAD"]).ok()?.strip_prefix("refs/heads/").map(str::to_owned))
    }
}

pub fn git(root: &Path, words: &[&str]) -> Result<String, String> {
    let done = Command::new("git").current_dir(root).args(words).output().map_err(|why| format!("Git cannot be started: {why}"))?;
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim().to_owned();
    if done.status.success() { Ok(text(&done.stdout)) } else { Err(format!("Git failed: {}", text(&done.stderr))) }
}

/// The site of the host to which SSH connects for this name. An IP address names no site, because it has no certificate.
fn site_behind(host: &str) -> Option<String> {
    let shown = Command::new("ssh").args(["-G", "--", host]).stdin(Stdio::null()).stderr(Stdio::null()).output().ok()?;
    let shown = String::from_utf8_lossy(&shown.stdout).into_owned();
    let real = shown.lines().find_map(|line| line.strip_prefix("hostname "))?.trim();
    real.parse::<IpAddr>().is_err().then(|| site_of_ssh_host(real))
}

fn site_of_ssh_host(host: &str) -> String {
    match host.to_lowercase().as_str() {
        "ssh.github.com" => "https://github.com".to_owned(),
        "altssh.gitlab.com" => "https://gitlab.com".to_owned(),
        host => format!("https://{host}"),
    }
}

fn url_of(address: &str) -> Option<Url> {
    let short = address.split_once(':').filter(|(host, path)| !host.contains('/') && !path.starts_with("//"));
    Url::parse(&short.map_or_else(|| address.to_owned(), |(host, path)| format!("ssh://{host}/{path}"))).ok()
}

/// Site and path of an address, without its user and password.
pub fn parts(address: &str) -> Option<(String, String)> {
    let url = url_of(address)?;
    let host = url.host_str()?;
    let site = if matches!(url.scheme(), "http" | "https") { url.origin().ascii_serialization() } else { site_of_ssh_host(host) };
    let path = bare_path(url.path());
    path.contains('/').then(|| (site, path.to_owned()))
}

/// Without slashes around it, and without `.git` in any letter case.
pub fn bare_path(path: &str) -> &str {
    let path = path.trim_matches('/');
    match path.rsplit_once('.') {
        Some((name, ending)) if ending.eq_ignore_ascii_case("git") => bare_path(name),
        _ => path,
    }
}

/// The path of a web address without the folder in which the forge is.
pub fn below_forge<'p>(forge_url: &str, path: &'p str) -> &'p str {
    let folder = forge_url.trim_end_matches('/').splitn(4, '/').nth(3).unwrap_or_default();
    path.strip_prefix(&format!("{folder}/")).filter(|rest| rest.contains('/')).unwrap_or(path)
}

/// The repository that an address names at this forge. `None`: the address is not of this forge.
///
/// People, runners and Muster often reach a company's forge by different names. So hosts count only if one is a public forge.
pub fn repository_at(forge_url: Option<&str>, address: &str) -> Option<String> {
    let (site, path) = parts(address)?;
    let Some(forge_url) = forge_url else { return Some(path) };
    let is_web = matches!(url_of(address)?.scheme(), "http" | "https");
    let public = public_forge(&site);
    let may_be_ssh_alias = !is_web && public.is_none();
    if public != public_forge(forge_url) && !may_be_ssh_alias {
        return None;
    }
    Some(if is_web { below_forge(forge_url, &path).to_owned() } else { path })
}

fn public_forge(site: &str) -> Option<&'static str> {
    let url = Url::parse(site).ok()?;
    let host = url.host_str()?.trim_start_matches("www.").trim_start_matches("api.");
    PUBLIC_FORGES.into_iter().find(|name| *name == host)
}

#[cfg(test)]
mod tests {
    #[test]
    fn an_address_names_a_repository_only_at_its_forge() {
        for (forge_url, address, repository) in [
            ("https://git.example", "https://git.example/other/acme/infra", Some("other/acme/infra")),
            ("https://git.example/git/", "https://git.example/git/acme/infra", Some("acme/infra")),
            ("https://git.example/git", "https://git.example/git/git/acme/infra", Some("git/acme/infra")),
            ("https://git.example/git", "httpd:git/acme/infra", Some("git/acme/infra")),
            ("http://gitea:3000", "https://git.example/acme/infra", Some("acme/infra")),
            ("https://api.github.com", "https://github.com/acme/infra", Some("acme/infra")),
            ("https://github.com", "ssh://git@ssh.github.com:443/acme/infra", Some("acme/infra")),
            ("https://github.com", "git@github.com-work:acme/infra", Some("acme/infra")),
            ("https://github.com", "git@gitlab.com:acme/infra", None),
            ("https://github.com", "https://git.example/acme/infra", None),
            ("https://git.example", "git@github.com:acme/infra", None),
        ] {
            assert_eq!(super::repository_at(Some(forge_url), address).as_deref(), repository, "{address} at {forge_url}");
        }
    }

    #[test]
    fn each_form_of_a_remote_gives_its_site_and_path() {
        for (address, site, path) in [
            ("git@GitHub.com:acme/access.git", "https://github.com", "acme/access"),
            ("ssh://git@ssh.github.com:443/acme/access.git", "https://github.com", "acme/access"),
            ("https://git.example/acme/access.js.GIT", "https://git.example", "acme/access.js"),
            ("git.example:/acme/access", "https://git.example", "acme/access"),
            ("ssh://git@git.example:2222/acme/team/access.git/", "https://git.example", "acme/team/access"),
            ("https://ann:secret@git.example:443/acme/access", "https://git.example", "acme/access"),
            ("http://[::1]:3000/git/acme/access.git", "http://[::1]:3000", "git/acme/access"),
        ] {
            assert_eq!(super::parts(address), Some((site.to_owned(), path.to_owned())), "{address}");
        }
        for address in ["/srv/acme/access.git", "../a:b/access", "file:///srv/acme/access", "https://git.example/access", ""] {
            assert_eq!(super::parts(address), None, "{address}");
        }
    }
}
