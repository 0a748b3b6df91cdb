//! Reads what environments have inherited while their own files lacked a key, as far as one caller may read it.

use model::decide::values::changed::Landed;
use model::decide::values::gap::Gap;
use pipeline::inherited_values::{EarlierFiles, InheritedValues};
use shared::StoreError;
use shared::store::Store;

use super::view::View;
use crate::caller::sight::Sight;

pub(super) async fn inherited_values(store: &Store, sight: &Sight<'_>, gaps: &[Gap]) -> Result<InheritedValues, StoreError> {
    let earlier = EarlierFiles::read(store, gaps).await?;
    if earlier.is_empty() {
        return Ok(InheritedValues::default());
    }

    let view = View::read(store, sight).await?;
    let is_readable = |change: &Landed| sight.reads_values(&change.partition_key, &change.target_key, &change.path);
    Ok(earlier.shown(|of_file| if of_file.iter().any(is_readable) { view.changes(of_file) } else { Vec::new() }))
}
