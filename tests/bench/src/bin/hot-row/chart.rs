//! Throughput and latency as one picture. Its colours have medium brightness, so that it is readable on white and on black.

use std::fmt::Write;

use muster_bench::numbers::count;

use crate::cell::Cell;
use crate::mode::Mode;
use crate::results::Results;

const WIDTH: f64 = 960.0;
const HEIGHT: f64 = 440.0;
/// Width and height of one panel's plot.
const PLOT_WIDTH: f64 = 380.0;
const PLOT_HEIGHT: f64 = 300.0;
const TOP: f64 = 90.0;
const TEXT: &str = "#7d8590";

fn colour(mode: Mode) -> &'static str {
    match mode {
        Mode::Trips => "#8b949e",
        Mode::Packet => "#b08d3c",
        Mode::OneProcess => "#2f81f7",
        Mode::FourProcesses => "#2da44e",
        Mode::OneEach => "#d9622b",
    }
}

pub fn svg(results: &Results) -> String {
    let mut svg = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {HEIGHT}\" font-family=\"system-ui, sans-serif\" font-size=\"12\" \
         fill=\"{TEXT}\" role=\"img\">\n<title>One hot row: operations per second and 95th percentile of the latency, by number of clients</title>\n"
    );
    let mut x = 60.0;
    for mode in Mode::ALL {
        let _ = writeln!(
            svg,
            "<circle cx=\"{x}\" cy=\"20\" r=\"5\" fill=\"{}\"/><text x=\"{}\" y=\"24\">{}</text>",
            colour(mode),
            x + 10.0,
            mode.name()
        );
        x += 40.0 + 6.6 * mode.name().len() as f64;
    }
    panel(&mut svg, results, 70.0, "operations per second (more is better)", |cell| cell.tps);
    panel(&mut svg, results, 70.0 + PLOT_WIDTH + 90.0, "95th percentile, ms (less is better)", |cell| cell.p95_ms);
    svg + "</svg>\n"
}

fn panel(svg: &mut String, results: &Results, left: f64, title: &str, value: impl Fn(&Cell) -> f64 + Copy) {
    let clients = results.clients();
    let lines = Mode::ALL.map(|mode| {
        let points = clients.iter().enumerate().filter_map(|(place, clients)| Some((place, results.spread(mode, *clients, value)?.median)));
        (mode, points.filter(|(_, value)| *value > 0.0).collect::<Vec<_>>())
    });
    let exponents = || lines.iter().flat_map(|(_, points)| points).map(|(_, value)| value.log10());
    let low = exponents().fold(f64::INFINITY, f64::min).floor();
    let high = exponents().fold(f64::NEG_INFINITY, f64::max).ceil().max(low + 1.0);
    if !low.is_finite() {
        return;
    }
    let across = |place: usize| left + PLOT_WIDTH * (place as f64 + 0.5) / clients.len() as f64;
    let up = |exponent: f64| TOP + PLOT_HEIGHT * (high - exponent) / (high - low);
    let _ = writeln!(svg, "<text x=\"{left}\" y=\"{}\" font-size=\"14\">{title}</text>", TOP - 24.0);
    for exponent in low as i32..=high as i32 {
        let y = up(f64::from(exponent));
        let label = if exponent < 0 { format!("{}", 10_f64.powi(exponent)) } else { count(10_f64.powi(exponent) as usize) };
        let _ = writeln!(svg, "<path d=\"M{left} {y:.1}h{}\" stroke=\"{TEXT}\" stroke-opacity=\"0.3\"/>", PLOT_WIDTH);
        let _ = writeln!(svg, "<text x=\"{}\" y=\"{:.1}\" text-anchor=\"end\">{label}</text>", left - 8.0, y + 4.0);
    }
    for (place, clients) in clients.iter().enumerate() {
        let _ =
            writeln!(svg, "<text x=\"{:.1}\" y=\"{}\" text-anchor=\"middle\">{clients}</text>", across(place), TOP + PLOT_HEIGHT + 20.0);
    }
    let _ =
        writeln!(svg, "<text x=\"{}\" y=\"{}\" text-anchor=\"middle\">clients</text>", left + PLOT_WIDTH / 2.0, TOP + PLOT_HEIGHT + 38.0);
    for (mode, points) in &lines {
        let places: Vec<(f64, f64)> = points.iter().map(|(place, value)| (across(*place), up(value.log10()))).collect();
        let path: Vec<String> = places.iter().map(|(x, y)| format!("{x:.1},{y:.1}")).collect();
        let colour = colour(*mode);
        let _ = writeln!(svg, "<polyline points=\"{}\" fill=\"none\" stroke=\"{colour}\" stroke-width=\"2.5\"/>", path.join(" "));
        for (x, y) in places {
            let _ = writeln!(svg, "<circle cx=\"{x:.1}\" cy=\"{y:.1}\" r=\"3.5\" fill=\"{colour}\"/>");
        }
    }
}
