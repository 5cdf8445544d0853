//! Connects the handler to a browser's worker. `packaging/playground/engine.js` is the other side.

#![allow(unsafe_code, reason = "the browser reads and writes the module's memory")]

use std::cell::OnceCell;

use serde_json::{Value, json};
use splitbrain::catalog::Catalog;
use splitbrain::internal::PAGE;

use crate::{Handler, Host, find_model};

#[cfg(not(panic = "unwind"))]
compile_error!("the engine catches the panics of handlers: build with packaging/playground/build");

#[link(wasm_import_module = "host")]
unsafe extern "C" {
    /// Writes the request, which has the announced length.
    fn read(to: *mut u8);
    /// Reads a text.
    fn write(kind: Kind, from: *const u8, length: usize);
    /// Returns the seconds since the request arrived.
    safe fn seconds() -> f64;
}

/// What a text for the browser is.
#[repr(u32)]
enum Kind {
    Progress,
    Answer,
    Error,
}

fn send(kind: Kind, text: &str) {
    // SAFETY: the browser only reads these bytes, before it returns.
    unsafe { write(kind, text.as_ptr(), text.len()) }
}

struct Browser;

impl Host for Browser {
    fn seconds(&self) -> f64 {
        seconds()
    }

    fn threads(&self) -> usize {
        1
    }

    /// The page cancels a search by ending its worker.
    fn progress(&mut self, line: &str) -> bool {
        send(Kind::Progress, line);
        true
    }
}

thread_local! {
    static HANDLER: OnceCell<Handler<'static>> = const { OnceCell::new() };
}

/// Answers a request of `length` bytes: a path, a space and a body.
pub fn answer_request(length: usize, catalog: fn() -> Catalog) {
    let mut bytes = vec![0; length];
    // SAFETY: the browser writes exactly `length` bytes.
    unsafe { read(bytes.as_mut_ptr()) };
    let text = String::from_utf8_lossy(&bytes);
    let (path, body) = text.split_once(' ').unwrap_or((&text, ""));

    let answer = HANDLER.with(|handler| {
        let handler =
            handler.get_or_init(|| Handler::new(Box::leak(Box::new(catalog())), find_model, None));
        match path {
            "/" => Ok(PAGE.to_string()),
            "/catalog" => Ok(describe(handler.catalog).to_string()),
            _ => handler.answer(path, body.as_bytes(), &mut Browser).map(|(_, body)| body),
        }
    });
    match answer {
        Ok(body) => send(Kind::Answer, &body),
        Err(message) => send(Kind::Error, &message),
    }
}

/// Lists the models and their bugs, for the gallery.
fn describe(catalog: &Catalog) -> Value {
    let models = catalog.models().map(|model| {
        let bugs = Vec::from_iter(model.bugs().iter().map(|it| (it.name, it.about)));
        json!({ "name": model.name(), "about": model.about(), "bugs": bugs })
    });
    models.collect()
}
