//! Alarms, their metrics, and the log lines from which the metrics are made.

use std::collections::BTreeSet;

use adapters::telemetry::{METRICS, Metric, NAMESPACE};
use serde_json::Value;

use super::document::{documents, functions, list, resources, sources};

const OWN_NAMESPACE: &str = "Muster/${AWS::StackName}";

pub fn alarms(template: &Value) -> Vec<String> {
    let mut breaches = Vec::new();
    let made: BTreeSet<&str> = METRICS.iter().map(|metric| metric.name).collect();
    let mut named = BTreeSet::new();
    for (name, alarm) in resources(template, "AWS::CloudWatch::Alarm") {
        let properties = &alarm["Properties"];
        let slug = properties["AlarmName"]["Fn::Sub"].as_str().and_then(|text| text.strip_prefix("${AWS::StackName}-")).unwrap_or_default();
        named.insert(slug.to_owned());
        if !properties["AlarmDescription"].as_str().unwrap_or_default().ends_with(&format!("See docs/RUNBOOK.md#{slug}")) {
            breaches.push(format!("{name} does not say where to read on"));
        }
        if list(&properties["AlarmActions"]).is_empty() {
            breaches.push(format!("{name} notifies no one"));
        }
        if !properties["Metrics"].is_null() && alarm["Condition"] != "NotLocal" {
            breaches.push(format!("{name} computes, which the local cloud refuses with the whole stack"));
        }
        let watched = list(&properties["Metrics"]).into_iter().map(|one| &one["MetricStat"]["Metric"]).chain([properties]);
        let own = watched.filter(|one| one["Namespace"]["Fn::Sub"] == OWN_NAMESPACE);
        for metric in own.filter_map(|one| one["MetricName"].as_str()) {
            if !made.contains(metric) {
                breaches.push(format!("{name} watches {metric}, which nothing makes"));
            }
        }
    }
    let runbook = documents::read("docs/RUNBOOK.md");
    let documented = documents::headings(runbook.split("\n# Alerts of Prometheus only\n").next().unwrap_or_default(), "## ");
    let documented: BTreeSet<_> = documented.into_iter().filter(|heading| !heading.contains(' ')).collect();
    breaches.extend(documents::differences("docs/RUNBOOK.md", "section (##) of the alarm", &documented, &named));
    breaches
}

/// Every function must write its metrics to the namespace that alarms and dashboard use, and no metric may be counted twice.
pub fn metrics(template: &Value) -> Vec<String> {
    let mut breaches = Vec::new();
    for (binary, function) in functions(template) {
        if function["Environment"]["Variables"][NAMESPACE]["Fn::Sub"] != OWN_NAMESPACE {
            breaches.push(format!("{binary} writes its metrics elsewhere"));
        }
    }
    for (name, _) in resources(template, "AWS::Logs::MetricFilter") {
        breaches.push(format!("{name} counts what the functions count"));
    }
    let shown = template["Resources"]["Dashboard"]["Properties"]["DashboardBody"]["Fn::Sub"].as_str().unwrap_or_default();
    let mark = format!("[\"{OWN_NAMESPACE}\", \"");
    let shown: Vec<&str> = shown.split(&mark).skip(1).filter_map(|rest| rest.split('"').next()).collect();
    if shown.is_empty() {
        breaches.push("the dashboard shows nothing of ours".to_owned());
    }
    let unknown = shown.iter().filter(|name| METRICS.iter().all(|metric| metric.name != **name));
    breaches.extend(unknown.map(|name| format!("the dashboard shows {name}, which nothing makes")));
    breaches
}

/// Conditions of a metric that no log line in the code meets.
pub fn unmade(metric: &Metric) -> Vec<String> {
    let sources = sources();
    let in_code = |text: &str| sources.iter().any(|source| source.contains(text));
    let mut breaches = Vec::new();
    for (field, values) in metric.when {
        for value in *values {
            let known = match *field {
                "event" => in_code(&format!("event = \"{value}\"")),
                "unit" => in_code(&format!("const NAME: &'static str = \"{value}\";")),
                "outcome" => in_code(&format!("=> \"{value}\"")) || in_code(&format!(" = \"{value}\",\n")),
                "code" => in_code(&format!(": u16 = {value};")),
                "alarm" | "state" => in_code(&format!("{field} = \"{value}\"")),
                // The name of a domain event, as its transaction writes it.
                "kind" => in_code(&format!("\"{value}\", ")),
                _ => false,
            };
            if !known {
                breaches.push(format!("{} waits for {field} = {value}", metric.name));
            }
        }
    }
    let fields = metric.value.into_iter().chain(metric.by);
    // `count = n`, or `count` if the variable has that name.
    let logs = |field: &&str| in_code(&format!(" {field} = ")) || in_code(&format!(", {field});"));
    breaches.extend(fields.filter(|field| !logs(field)).map(|field| format!("{} reads {field}", metric.name)));
    breaches
}

/// Every value of this field in the log lines of these sources.
pub fn logged(sources: &[String], field: &str) -> BTreeSet<String> {
    let mark = format!("{field} = \"");
    let values = sources.iter().flat_map(|source| source.split(&mark).skip(1)).filter_map(|rest| rest.split('"').next());
    values.map(str::to_owned).collect()
}
