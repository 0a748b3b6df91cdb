//! The files that Helm and Kustomize find by their names.

const CHART_LOCK: &str = "Chart.lock";
pub(super) const KUSTOMIZATIONS: [&str; 2] = ["kustomization.yaml", "kustomization.yml"];

fn name_of(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

pub(super) fn is_kustomization(path: &str) -> bool {
    KUSTOMIZATIONS.contains(&name_of(path))
}

/// Helm writes this file from `Chart.yaml`, so its versions are not those of a service.
pub(super) fn is_chart_lock(path: &str) -> bool {
    name_of(path) == CHART_LOCK
}

/// `None`: the file is no `Chart.yaml`.
pub fn lock_of(path: &str) -> Option<String> {
    let name = name_of(path);
    let folder = path.strip_suffix(name)?;
    (name == "Chart.yaml").then(|| format!("{folder}{CHART_LOCK}"))
}
