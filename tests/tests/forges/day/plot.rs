//! Draws `day.svg` from the results. Its colours have medium brightness, so that it is readable on white and on black.

use std::fmt::Write;

use super::ci::FLAKY_SHARE;
use super::load::{BAD_PERCENT, Kind};
use super::results::{Figure, Results, Run, Way, tenths, time};

const WIDTH: f64 = 960.0;
const TEXT: &str = "#7d8590";
/// Left edge of the first column of bars, and the distance to the next column.
const LEFT: f64 = 300.0;
const COLUMN: f64 = 165.0;
/// The longest bar leaves room for its label.
const BAR_MAX: f64 = 95.0;
const ROW: f64 = 26.0;
const NOTE: f64 = 18.0;

/// Title, value, and the label of a value.
type Column = (&'static str, Figure, fn(f64) -> String);

const COLUMNS: [Column; 4] = [
    ("pipelines", |run| run.pipelines as f64, |count| format!("{count:.0}")),
    ("time to merge, median", |run| run.median_s, time),
    ("time to merge, P95", |run| run.p95_s, time),
    ("old values left", |run| run.old_values as f64, |count| tenths(count).to_string()),
];

fn colour(way: Way) -> &'static str {
    match way {
        Way::Muster | Way::ThreePartitions | Way::SixPartitions => "#2f81f7",
        Way::InTurn | Way::SixRunners => "#d9622b",
        Way::InParallel | Way::InOrder => "#b08d3c",
        Way::Ideal => "#8b949e",
    }
}

pub fn svg(results: &Results) -> String {
    let mut panels = String::new();
    let mut top = 0.0;
    for load in [Kind::RoughDay, Kind::Day, Kind::Burst] {
        let Some(changes) = results.runs.iter().find(|run| run.load == load).map(|run| run.changes) else { continue };
        let more = match load {
            Kind::RoughDay => format!(", {BAD_PERCENT}% of them bad; {:.0}% of the pipelines fail by chance", FLAKY_SHARE * 100.0),
            Kind::Burst => " at once".to_owned(),
            Kind::Day | Kind::TenfoldDay | Kind::ReviewedDay => "; every pipeline passes".to_owned(),
        };
        top = panel(&mut panels, results, load, top, &format!("{}: {changes} image tags{more}", load.name()));
    }
    let height = top + 30.0;
    let note = format!("Gitea {}; a pipeline takes {}; waiting time is skipped. Less is better.", results.gitea, time(results.pipeline_s));
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {height}\" font-family=\"system-ui, sans-serif\" font-size=\"13\" \
         fill=\"{TEXT}\" role=\"img\">\n<title>Muster and one pull request for each change</title>\n\
         {panels}<text x=\"10\" y=\"{}\" font-size=\"12\">{note}</text>\n</svg>\n",
        height - 8.0
    )
}

/// Returns the panel's lower edge.
fn panel(svg: &mut String, results: &Results, load: Kind, top: f64, title: &str) -> f64 {
    let runs: Vec<&Run> = results.runs_of(load).collect();
    let baseline = |row: usize| top + 74.0 + ROW * row as f64;
    let emphasis = |way: Way| if way.is_muster() { format!(" font-weight=\"600\" fill=\"{}\"", colour(way)) } else { String::new() };
    let _ = writeln!(svg, "<text x=\"10\" y=\"{}\" font-size=\"16\" font-weight=\"600\">{title}</text>", top + 24.0);
    for (row, run) in runs.iter().enumerate() {
        let build = if run.way.is_muster() { format!(" ({})", run.build()) } else { String::new() };
        let _ = writeln!(svg, "<text x=\"10\" y=\"{}\"{}>{}{build}</text>", baseline(row), emphasis(run.way), run.way.name());
    }
    for (column, (heading, figure, label)) in COLUMNS.into_iter().enumerate() {
        let left = LEFT + COLUMN * column as f64;
        let largest = runs.iter().copied().map(figure).fold(1.0, f64::max);
        let _ = writeln!(svg, "<text x=\"{left}\" y=\"{}\">{heading}</text>", top + 48.0);
        let _ = writeln!(svg, "<path d=\"M{left} {}v{}\" stroke=\"{TEXT}\" stroke-opacity=\"0.4\"/>", top + 56.0, ROW * runs.len() as f64);
        for (row, run) in runs.iter().enumerate() {
            let y = baseline(row);
            let width = BAR_MAX * figure(run) / largest;
            let _ =
                writeln!(svg, "<rect x=\"{left}\" y=\"{}\" width=\"{width:.1}\" height=\"17\" fill=\"{}\"/>", y - 13.0, colour(run.way));
            let _ = writeln!(svg, "<text x=\"{:.1}\" y=\"{y}\"{}>{}</text>", left + width + 6.0, emphasis(run.way), label(figure(run)));
        }
    }
    let mut y = baseline(runs.len());
    for sentence in results.comparisons(load) {
        let _ = writeln!(svg, "<text x=\"10\" y=\"{y}\" font-style=\"italic\">{sentence}</text>");
        y += NOTE;
    }
    y
}
