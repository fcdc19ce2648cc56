//! Executes the runs of reports on other threads.
//!
//! A worker is a second instance of this program, so nothing more is downloaded, and a lab in one file has workers too.
//! It gets none of the browser's functions. So a task and its outcome pass as JSON, one byte in each call.

use gloo_events::EventListener;
use std::cell::RefCell;
use std::collections::VecDeque;
use wasm_bindgen::JsCast;
use wasm_bindgen::prelude::wasm_bindgen;
use web_sys::{Blob, MessageEvent, Url};
use yew::Callback;
use zebu_core::explore::{Task, TrialOutcome};

const SCRIPT: &str = "
onmessage = ({ data: program }) => {
  const imports = {};
  for (const { module, name } of WebAssembly.Module.imports(program)) {
    (imports[module] ??= {})[name] = () => { throw new Error(`a worker can't call ${name}`); };
  }
  const { worker_put, worker_run, worker_take } = new WebAssembly.Instance(program, imports).exports;
  onmessage = ({ data: task }) => {
    new TextEncoder().encode(task).forEach((byte) => worker_put(byte));
    postMessage(new TextDecoder().decode(Uint8Array.from({ length: worker_run() }, () => worker_take())));
  };
};";

thread_local! {
    /// In a worker: its task, and then the outcome.
    static BYTES: RefCell<VecDeque<u8>> = RefCell::default();
}

/// A thread that executes one task at a time. It ends when it is dropped.
pub struct Worker {
    worker: web_sys::Worker,
    _listeners: [EventListener; 2],
}

impl Worker {
    /// `done` gets each outcome, or `None` if the worker has failed. The browser may refuse to start one.
    pub fn start(done: Callback<Option<TrialOutcome>>) -> Option<Worker> {
        let script = Blob::new_with_str_sequence(&js_sys::Array::of1(&SCRIPT.into())).ok()?;
        let worker = web_sys::Worker::new(&Url::create_object_url_with_blob(&script).ok()?).ok()?;
        worker.post_message(&wasm_bindgen::module()).ok()?;

        let outcome =
            |event: &web_sys::Event| serde_json::from_str(&event.dyn_ref::<MessageEvent>()?.data().as_string()?).ok();
        let listen = |kind| {
            let done = done.clone();
            EventListener::new(&worker, kind, move |event| done.emit(outcome(event)))
        };
        Some(Worker { _listeners: ["message", "error"].map(listen), worker })
    }

    /// Returns whether it has got the task.
    pub fn give(&self, task: &Task) -> bool {
        serde_json::to_string(task).is_ok_and(|json| self.worker.post_message(&json.into()).is_ok())
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.worker.terminate();
    }
}

#[wasm_bindgen]
pub fn worker_put(byte: u8) {
    BYTES.with_borrow_mut(|bytes| bytes.push_back(byte));
}

/// Returns the length of the outcome. After an error it is 0; the page then repeats the run, and reports the error.
#[wasm_bindgen]
pub fn worker_run() -> usize {
    let task: Option<Task> =
        String::from_utf8(BYTES.take().into()).ok().and_then(|json| serde_json::from_str(&json).ok());
    let outcome = task.and_then(|task| serde_json::to_string(&task.run().ok()?).ok()).unwrap_or_default();
    BYTES.set(outcome.bytes().collect());
    outcome.len()
}

#[wasm_bindgen]
pub fn worker_take() -> u8 {
    BYTES.with_borrow_mut(VecDeque::pop_front).unwrap_or(0)
}
