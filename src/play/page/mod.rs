//! The web page, in one file.
//!
//! Its scripts are ES modules. A browser loads none from a disk, so the page embeds their text, and
//! `loader.js` gives each the name `page/NAME.js`. They are listed from the bottom up: none imports a
//! later one. `main.js` says what each does.

/// The start of the first module, before which a standalone page has its recording.
pub(super) const FIRST_MODULE: &str = "<script type=\"text/plain\" data-module=\"dom.js\">";

macro_rules! modules {
    ($($name:literal)*) => {
        concat!($(
            "<script type=\"text/plain\" data-module=\"", $name, ".js\">",
            include_str!(concat!($name, ".js")),
            "</script>\n",
        )*)
    };
}

/// The self-contained HTML page. Without an embedded recording, it queries a server.
pub const PAGE: &str = concat!(
    include_str!("index.html"),
    "<style>\n",
    include_str!("style.css"),
    include_str!("stage.css"),
    "</style>\n",
    modules!(
        "dom" "values" "state" "address" "server" "faces" "words" "properties" "controls" "cards"
        "diagram" "bands" "steps" "advice" "live_view" "timeline" "menu" "traffic" "arena" "board"
        "popup" "stage" "paint" "recording" "trace" "live" "navigation" "choices" "search" "files"
        "input" "main"
    ),
    "<script>\n",
    include_str!("loader.js"),
    "</script>\n"
);
