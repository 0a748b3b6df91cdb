//! The files that Helm and Kustomize find by their names.

use model::paths::file_name;

use crate::layout::folder_of;

pub(crate) const CHART: &str = "Chart.yaml";
/// The files with the dependencies of a chart, each with its lock. A chart with `apiVersion: v1` has the second pair.
const LOCKS: [(&str, &str); 2] = [(CHART, "Chart.lock"), ("requirements.yaml", "requirements.lock")];
pub(crate) const KUSTOMIZATIONS: [&str; 2] = ["kustomization.yaml", "kustomization.yml"];

pub fn is_kustomization(path: &str) -> bool {
    KUSTOMIZATIONS.contains(&file_name(path))
}

pub fn is_chart(path: &str) -> bool {
    file_name(path) == CHART
}

/// The path of the chart whose folder would have this file.
pub(crate) fn chart_beside(path: &str) -> String {
    format!("{}{CHART}", folder_of(path))
}

/// Helm writes this file from `Chart.yaml`, so its versions are not those of a service.
pub fn is_chart_lock(path: &str) -> bool {
    LOCKS.iter().any(|(_, lock)| *lock == file_name(path))
}

/// `None`: the file does not have the dependencies of a chart.
pub fn lock_of(path: &str) -> Option<String> {
    LOCKS.iter().find(|(chart, _)| *chart == file_name(path)).map(|(_, lock)| format!("{}{lock}", folder_of(path)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_whole_name_of_a_file_counts() {
        assert_eq!(lock_of("Chart.yaml").as_deref(), Some("Chart.lock"));
        assert_eq!(lock_of("charts/web/Chart.yaml").as_deref(), Some("charts/web/Chart.lock"));
        assert_eq!(lock_of("web/requirements.yaml").as_deref(), Some("web/requirements.lock"));
        assert_eq!(lock_of("charts/web/my-Chart.yaml"), None);

        assert!(is_chart_lock("charts/web/Chart.lock"));
        assert!(!is_chart_lock("charts/web/my-Chart.lock"));

        assert!(is_kustomization("kustomization.yaml"));
        assert!(is_kustomization("apps/prod/kustomization.yml"));
        assert!(!is_kustomization("apps/prod-kustomization.yaml"));
    }
}
