//! Finds the installation of a repository that was renamed after its setup.

use super::forge::ChosenForge;
use super::{Setup, confirm, forge, settings_of, wrong};
use crate::client::failure::Failure;
use crate::installation::Installation;
use crate::remote::Remote;
use crate::screen::Screen;

/// The installation on the same forge that has the number of this repository.
pub async fn find(options: &Setup, remote: &Remote, screen: &Screen) -> Result<Option<Installation>, Failure> {
    for installation in Installation::on_host_of(remote) {
        if is_for(&installation, options, remote).await == Some(true) {
            let folder = installation.folder.display();
            screen.say(&format!("The repository has a new name. This checkout will use its installation, {folder}."));
            screen.say("`muster partition set --project` gives the new name to a partition.");
            confirm(options)?;
            if !options.dry_run {
                installation.add_name(remote).map_err(wrong)?;
            }
            return Ok(Some(installation));
        }
    }
    Ok(None)
}

/// Asks the installation's own forge, with its token. `None`: its number is unknown, or the forge does not show the repository.
async fn is_for(installation: &Installation, options: &Setup, remote: &Remote) -> Option<bool> {
    let stored = settings_of(installation).ok()?;
    if forge::given_url(options).is_some_and(|url| Some(url) != stored("FORGE_URL")) {
        return Some(false);
    }
    installation.project_id()?;
    let forge = forge::find(options, remote, &stored).await.ok()?;
    has_number(installation, options, remote, &forge).await.ok()
}

/// Whether the installation was made for this repository.
pub async fn has_number(installation: &Installation, options: &Setup, remote: &Remote, forge: &ChosenForge) -> Result<bool, Failure> {
    let project = options.partition.project(remote, forge)?;
    Ok(Some(forge.preflight(&project).await?.project_id) == installation.project_id())
}
