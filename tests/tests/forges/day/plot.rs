//! Draws `day.svg` from the results. Its colours have medium brightness, so that it is readable on white and on black.

use std::fmt::Write;

use super::load::Kind;
use super::results::{Results, Run, Way, time};

const WIDTH: f64 = 960.0;
const TEXT: &str = "#7d8590";
/// Left edge of the first column of bars, and the distance to the next column.
const LEFT: f64 = 215.0;
const COLUMN: f64 = 190.0;
/// The longest bar leaves room for its label.
const BAR_MAX: f64 = 115.0;
const ROW: f64 = 26.0;
const PANEL: f64 = 185.0;

/// Title, value, and the label of a value.
type Column = (&'static str, fn(&Run) -> f64, fn(f64) -> String);

const COLUMNS: [Column; 4] = [
    ("pipelines", |run| run.pipelines as f64, |count| count.to_string()),
    ("time to merge, median", |run| run.median_s, time),
    ("time to merge, P95", |run| run.p95_s, time),
    ("files left with an old value", |run| run.old_values as f64, |count| count.to_string()),
];

fn colour(way: Way) -> &'static str {
    match way {
        Way::Muster => "#2f81f7",
        Way::InTurn => "#d9622b",
        Way::InParallel => "#b08d3c",
        Way::Ideal => "#8b949e",
    }
}

pub fn svg(results: &Results) -> String {
    let height = 2.0 * PANEL + 10.0;
    let mut svg = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {height}\" font-family=\"system-ui, sans-serif\" font-size=\"13\" \
         fill=\"{TEXT}\" role=\"img\">\n<title>Muster and one pull request for each change, on a busy day and in a burst</title>\n"
    );
    let [day, burst] = [Kind::Day, Kind::Burst].map(|load| results.run(load, Way::Muster).changes);
    panel(&mut svg, results, Kind::Day, 0.0, &format!("A busy day: {day} image tags"));
    panel(&mut svg, results, Kind::Burst, PANEL, &format!("A burst: {burst} image tags at once"));
    let note = format!("Gitea {}; a pipeline takes {}; waiting time is skipped. Less is better.", results.gitea, time(results.pipeline_s));
    let _ = writeln!(svg, "<text x=\"10\" y=\"{}\" font-size=\"12\">{note}</text>", height - 8.0);
    svg + "</svg>\n"
}

fn panel(svg: &mut String, results: &Results, load: Kind, top: f64, title: &str) {
    let runs: Vec<&Run> = results.runs.iter().filter(|run| run.load == load).collect();
    let baseline = |row: usize| top + 74.0 + ROW * row as f64;
    let emphasis =
        |run: &Run| if run.way == Way::Muster { format!(" font-weight=\"600\" fill=\"{}\"", colour(run.way)) } else { String::new() };
    let _ = writeln!(svg, "<text x=\"10\" y=\"{}\" font-size=\"16\" font-weight=\"600\">{title}</text>", top + 24.0);
    for (row, run) in runs.iter().enumerate() {
        let _ = writeln!(svg, "<text x=\"10\" y=\"{}\"{}>{}</text>", baseline(row), emphasis(run), run.way.name());
    }
    for (column, (heading, value, label)) in COLUMNS.into_iter().enumerate() {
        let (left, largest) = (LEFT + COLUMN * column as f64, runs.iter().map(|run| value(run)).fold(1.0, f64::max));
        let _ = writeln!(svg, "<text x=\"{left}\" y=\"{}\">{heading}</text>", top + 48.0);
        let _ = writeln!(svg, "<path d=\"M{left} {}v{}\" stroke=\"{TEXT}\" stroke-opacity=\"0.4\"/>", top + 56.0, ROW * runs.len() as f64);
        for (row, run) in runs.iter().enumerate() {
            let (y, width) = (baseline(row), BAR_MAX * value(run) / largest);
            let _ =
                writeln!(svg, "<rect x=\"{left}\" y=\"{}\" width=\"{width:.1}\" height=\"17\" fill=\"{}\"/>", y - 13.0, colour(run.way));
            let _ = writeln!(svg, "<text x=\"{:.1}\" y=\"{y}\"{}>{}</text>", left + width + 6.0, emphasis(run), label(value(run)));
        }
    }
}
