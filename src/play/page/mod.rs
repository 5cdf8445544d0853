//! The web page, in one file.

/// The self-contained HTML page. Without an embedded recording, it queries a server.
pub const PAGE: &str = concat!(
    include_str!("index.html"),
    "<style>\n",
    include_str!("style.css"),
    include_str!("stage.css"),
    "</style>\n<script>\n",
    include_str!("values.js"),
    include_str!("cards.js"),
    include_str!("diagram.js"),
    include_str!("steps.js"),
    include_str!("timeline.js"),
    include_str!("menu.js"),
    include_str!("live.js"),
    include_str!("live_view.js"),
    include_str!("traffic.js"),
    include_str!("arena.js"),
    include_str!("board.js"),
    include_str!("stage.js"),
    include_str!("choices.js"),
    include_str!("main.js"),
    "</script>\n"
);
