//! Makes the message of a batch's commit.

use model::decide::claim::render::{Members, RenderedFile};
use model::decide::values::secrets::SecretFiles;
use model::files::BaseFiles;
use shared::StoreError;
use shared::read::installation::seal_key;
use shared::read::settle::batch::Batch;
use shared::read::settle::requesters::{Requested, requested};
use shared::store::Store;

use super::description::words_of_accesses;
use super::open::trailer;
use super::{message, restrictions};
use crate::forge::seal::sealed;

/// The message, and the facts that the description of the merge request shares with it.
pub(crate) struct CommitText {
    pub title: String,
    /// The text of the partition, the requests with their requesters and approvers, and the trailers.
    pub message: String,
    pub requested: Vec<Requested>,
    /// The parts of the changes of values that change a file.
    pub effective: Members,
    pub secrets: SecretFiles,
}

impl CommitText {
    pub async fn of(store: &Store, batch: &Batch, members: &Members, base: &BaseFiles, files: &[RenderedFile]) -> Result<Self, StoreError> {
        let requested = requested(store, batch.id).await?;
        let access_words = words_of_accesses(&batch.layout, &requested, members);
        let secrets = SecretFiles::of_batch(members, base, files, &batch.secrets).with_access_words(access_words);

        let value_changes = message::value_changes(store, &requested).await?;
        let written = files.iter().map(|file| file.path.clone()).collect();
        let effective = message::effective(store, batch, value_changes, &written).await?;

        let usual = format!("Muster: {} for {}", message::counted(&requested), batch.partition);
        let mut text = message::text(batch, &requested, &effective, &secrets, usual);
        let title = text.title();
        text.add(&message::requests(&requested));
        let restrictions = restrictions::of_batch(store, &requested, members, &secrets).await?;
        let trailers = sealed(&restrictions, batch.token, &seal_key(store).await?);
        let message = text.ended_by(&(trailers + &trailer(batch.token))) + "\n";
        Ok(Self { title, message, requested, effective, secrets })
    }
}
