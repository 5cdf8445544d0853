//! Generates the figures in `docs/charts` from the actual partitions, topologies and latencies.

use std::f64::consts::TAU;
use std::fmt::Write;

use test_support::golden::golden;

use crate::protocol::{NodeId, Span, Units};
use crate::simulate::plan::Fault;
use crate::simulate::plan::latency::Latency;
use crate::simulate::plan::topology::{Link, Network, Topology};
use crate::util::random::{Purpose, stream};

/// The side of a square panel, excluding its title.
const SIDE: f64 = 132.0;
const TITLE: f64 = 30.0;

/// A grid of panels with `columns` columns.
struct Panels {
    columns: usize,
    panels: Vec<String>,
    titles: Vec<String>,
}

impl Panels {
    fn columns(columns: usize) -> Panels {
        Panels { columns, panels: Vec::new(), titles: Vec::new() }
    }

    fn add(&mut self, title: &str, body: &str) {
        let row = self.panels.len() / self.columns;
        let column = self.panels.len() % self.columns;
        let (x, y) = (column as f64 * SIDE, row as f64 * (SIDE + TITLE));
        let middle = SIDE / 2.0;
        let below = SIDE + 12.0;
        self.panels.push(format!(
            "<g transform=\"translate({x:.0} {y:.0})\">\n{body}<text class=\"title\" \
             x=\"{middle:.0}\" y=\"{below:.0}\">{title}</text>\n</g>\n"
        ));
        self.titles.push(title.to_string());
    }

    /// Returns the SVG, with light and dark colour schemes.
    fn finish(self, caption: &str) -> String {
        let rows = self.panels.len().div_ceil(self.columns) as f64;
        let (width, height) = (self.columns as f64 * SIDE, rows * (SIDE + TITLE));
        let label = format!("{caption}: {}", self.titles.join(", "));
        let style = "svg { --ink: #24292f; --paper: #ffffff; --quiet: #b6bec8; --open: #2563eb; \
                     background: var(--paper); } @media (prefers-color-scheme: dark) { svg { --ink: \
                     #e6edf3; --paper: #0d1117; --quiet: #4b5563; --open: #79b8ff; } } text { fill: \
                     var(--ink); font: 12px sans-serif; text-anchor: middle; } .title { font-size: 13px; } \
                     .open { stroke: var(--open); stroke-width: 2; } .head { fill: var(--open); } .cut { \
                     stroke: var(--quiet); stroke-width: 1.2; stroke-dasharray: 2 4; } .node { fill: \
                     var(--paper); stroke: var(--ink); stroke-width: 1.5; } .mass { fill: var(--open); } \
                     .axis { stroke: var(--quiet); } .tick { font-size: 10px; }";
        format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width:.0} {height:.0}\" \
             width=\"{width:.0}\" role=\"img\" aria-label=\"{label}\">\n<style>{style}</style>\n{}</svg>\n",
            self.panels.concat()
        )
    }
}

/// Renders nodes on a circle. A two-way link is a line, a one-way link is an arrow, and a missing
/// link is dotted if `faint` is set.
fn graph(nodes: u8, faint: bool, reaches: impl Fn(NodeId, NodeId) -> bool) -> String {
    let position = |node: u8| {
        let angle = TAU * (f64::from(node) / f64::from(nodes) - 0.25);
        (SIDE / 2.0 + 46.0 * angle.cos(), SIDE / 2.0 + 46.0 * angle.sin())
    };
    let mut svg = String::new();
    let mut line = |class: &str, (x1, y1): (f64, f64), (x2, y2): (f64, f64)| {
        let _ = writeln!(
            svg,
            "<line class=\"{class}\" x1=\"{x1:.1}\" y1=\"{y1:.1}\" x2=\"{x2:.1}\" y2=\"{y2:.1}\"/>"
        );
    };
    let mut heads = String::new();
    for low in 0..nodes {
        for high in low + 1..nodes {
            let forward = reaches(NodeId(low), NodeId(high));
            let back = reaches(NodeId(high), NodeId(low));
            match (forward, back) {
                (true, true) => line("open", position(low), position(high)),
                (false, false) if faint => line("cut", position(low), position(high)),
                (false, false) => {}
                (forward, _) => {
                    let (from, to) = if forward { (low, high) } else { (high, low) };
                    line("open", position(from), position(to));
                    heads.push_str(&head(position(from), position(to)));
                }
            }
        }
    }
    svg.push_str(&heads);
    for node in 0..nodes {
        let (x, y) = position(node);
        let _ = writeln!(
            svg,
            "<circle class=\"node\" cx=\"{x:.1}\" cy=\"{y:.1}\" r=\"12\"/><text x=\"{x:.1}\" \
             y=\"{:.1}\">n{node}</text>",
            y + 4.0
        );
    }
    svg
}

/// Renders an arrowhead that ends at the rim of a node.
fn head((x1, y1): (f64, f64), (x2, y2): (f64, f64)) -> String {
    let length = (x2 - x1).hypot(y2 - y1);
    let (dx, dy) = ((x2 - x1) / length, (y2 - y1) / length);
    let tip = (x2 - 12.0 * dx, y2 - 12.0 * dy);
    let base = (x2 - 22.0 * dx, y2 - 22.0 * dy);
    format!(
        "<path class=\"head\" d=\"M{:.1} {:.1}L{:.1} {:.1}L{:.1} {:.1}Z\"/>\n",
        tip.0,
        tip.1,
        base.0 - 5.0 * dy,
        base.1 + 5.0 * dx,
        base.0 + 5.0 * dy,
        base.1 - 5.0 * dx
    )
}

/// Renders a histogram of 100,000 samples, up to 40 milliseconds.
fn distribution(latency: &Latency) -> String {
    let mut rng = stream(1, 0, Purpose::Run);
    let mut counts = [0_u32; 40];
    for _ in 0..100_000 {
        let millis = (latency.sample(&mut rng) / 1_000) as usize;
        if let Some(counts) = counts.get_mut(millis) {
            *counts += 1;
        }
    }
    let max = f64::from(*counts.iter().max().expect("forty of them"));
    let floor = SIDE - 24.0;
    let width = (SIDE - 12.0) / 40.0;
    let mut svg = String::new();
    for (at, counts) in counts.iter().enumerate().filter(|(_, counts)| **counts > 0) {
        let height = (f64::from(*counts) / max * (floor - 10.0)).max(0.5);
        let _ = writeln!(
            svg,
            "<rect class=\"mass\" x=\"{:.1}\" y=\"{:.1}\" width=\"{:.1}\" height=\"{height:.1}\"/>",
            6.0 + at as f64 * width,
            floor - height,
            width - 0.4
        );
    }
    let _ = writeln!(
        svg,
        "<line class=\"axis\" x1=\"6\" y1=\"{floor}\" x2=\"{:.0}\" y2=\"{floor}\"/>",
        SIDE - 6.0
    );
    for tick in [0, 10, 20, 30] {
        let x = 6.0 + f64::from(tick) * width;
        let _ =
            writeln!(svg, "<text class=\"tick\" x=\"{x:.1}\" y=\"{}\">{tick}</text>", floor + 13.0);
    }
    svg
}

#[test]
fn partitions_figure_is_current() {
    let circle: Vec<NodeId> = (0..5).map(NodeId).collect();
    let mut panels = Panels::columns(5);
    for (title, fault) in [
        ("isolate n0", Fault::Isolate(NodeId(0))),
        ("split n0, n1 off", Fault::minority(5, NodeId(0))),
        ("bridge n2", Fault::Bridge { side: vec![NodeId(0), NodeId(1)], bridge: NodeId(2) }),
        ("ring of majorities", Fault::ring_of_majorities(circle)),
        ("one way", Fault::OneWay { from: NodeId(0), to: NodeId(1) }),
    ] {
        panels.add(title, &graph(5, true, |from, to| !fault.cuts(from, to)));
    }
    golden(
        "docs/charts/partitions.svg",
        &panels.finish("What each partition of five nodes leaves"),
    );
}

#[test]
fn networks_figure_is_current() {
    let mut panels = Panels::columns(5);
    let link = || Link::with_latency(Latency::Constant(1.ms()));
    let racks = Topology::Racks {
        nodes: 3,
        racks: 1,
        datacentre: Box::new(link()),
        between: Box::new(Link::with_latency(Latency::Constant(40.ms()))),
    };
    for (title, topology) in [
        ("mesh", Topology::Mesh),
        ("ring", Topology::Ring),
        ("star", Topology::Star(NodeId(0))),
        ("tree", Topology::Tree(2)),
        ("two racks", racks),
    ] {
        let network = Network { topology, link: link(), special: Vec::new() };
        // Slower links are dotted.
        let near = |from, to| {
            let (link, _) = network.link(6, from, to)?;
            Some(link.latency == Latency::Constant(1.ms()))
        };
        let faint = (0..6).any(|to| near(NodeId(0), NodeId(to)) == Some(false));
        panels.add(title, &graph(6, faint, |from, to| near(from, to) == Some(true)));
    }
    golden("docs/charts/networks.svg", &panels.finish("Where networks of six nodes have links"));
}

#[test]
fn latencies_figure_is_current() {
    let measured = [(0, 4), (500, 6), (900, 12), (990, 36), (1_000, 60)];
    let measured = measured.map(|(permille, within)| (permille, Span::millis(within)));
    let mut panels = Panels::columns(4);
    for (title, latency) in [
        ("constant, 10 ms", Latency::Constant(10.ms())),
        ("uniform, 5 to 15 ms", Latency::Uniform { least: 5.ms(), most: 15.ms() }),
        ("exponential, 2 + 8 ms", Latency::Exponential { least: 2.ms(), rest: 8.ms() }),
        ("spiky, 3 and 30 ms", Latency::Spiky { usual: 3.ms(), slow: 30.ms() }),
        ("normal, 10 ± 3 ms", Latency::Normal { mean: 10.ms(), spread: 3.ms(), least: 1.ms() }),
        ("log-normal, 8 ms, 0.5", Latency::LogNormal { median: 8.ms(), spread: 500 }),
        ("Pareto, 5 ms, 1.16", Latency::Pareto { least: 5.ms(), shape: 1_160 }),
        ("as measured", Latency::measured(&measured)),
    ] {
        panels.add(title, &distribution(&latency));
    }
    golden("docs/charts/latencies.svg", &panels.finish("How long messages take, in milliseconds"));
}
