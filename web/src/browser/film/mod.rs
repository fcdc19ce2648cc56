//! Makes a film of the stage. Playback advances by a fixed step for each picture, so the film runs smoothly however slow
//! the machine is, and is usually done before it would have been played.

mod video_encoder;

use crate::browser::film::video_encoder::VideoEncoder;
use crate::browser::{self, error_message, files, picture, svg_painter};
use wasm_bindgen::closure::Closure;
use wasm_bindgen::{JsCast, JsValue};
use wasm_bindgen_futures::spawn_local;
use web_sys::{Blob, CanvasRenderingContext2d, HtmlCanvasElement};
use yew::Callback;
use zebu_lab_model::drawing::text::lines as break_lines;
use zebu_lab_model::film::webm::{self, Frame};
use zebu_lab_model::history::playback::pace::reading;

/// Milliseconds of a picture.
const EACH: u64 = 50;

/// Seconds of playback time between two pictures.
pub const STEP: f64 = EACH as f64 / 1000.0;

/// The shortest and the longest film, seconds.
pub const SECONDS: (u32, u32) = (1, 120);

/// Pictures between two that can be decoded alone, so that a player can jump there.
const KEY: u64 = 100;

/// The most pictures that wait for the encoder: each needs some megabytes.
const WAITING: usize = 4;

/// How good still pictures are, 0 to 1. At 1 they would be lossless, which films do not know.
const QUALITY: f64 = 0.88;

/// A film has up to so many pixels: more take longer to encode than to play.
const PIXELS: f64 = 1_300_000.0;

/// The most pixels of a film for one of the page.
const SHARPEST: f64 = 2.0;

/// What is written under the stage.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Words {
    /// The explanation of the lesson's step; empty in free mode.
    pub note: String,
    /// What has happened.
    pub caption: String,
}

/// The size of an explanation and of a caption, and the height of the strip for both; all in pixels of the page.
const SIZES: (f64, f64, f64) = (22.0, 17.0, 104.0);

/// News of a film that is being made.
pub enum Taken {
    /// A picture, or the error that prevented it.
    Picture(Result<Frame, String>),
    Finished(Result<(), String>),
}

pub struct Film {
    canvas: HtmlCanvasElement,
    context: CanvasRenderingContext2d,
    /// Width and height of the stage, and pixels of the film for one of the page.
    size: (f64, f64),
    scale: f64,
    /// Without it, each frame is a still picture.
    encoder: Option<VideoEncoder>,
    frames: Vec<Frame>,
    /// Pictures that were painted, and that are wanted.
    painted: u64,
    wanted: u64,
    /// A still picture is being encoded.
    busy: bool,
    finishing: bool,
    /// The summary that the last pictures show, and how many they are.
    summary: (String, u32),
    news: Callback<Taken>,
}

impl Film {
    /// A film of so many seconds. `news` passes on what happens to [`Film::add`].
    pub fn start(seconds: u32, news: Callback<Taken>) -> Result<Film, String> {
        let bounds = picture::stage()?.get_bounding_client_rect();
        let (width, height) = (bounds.width(), bounds.height());
        let scale = (PIXELS / (width * (height + SIZES.2)).max(1.0)).sqrt().min(SHARPEST);
        // VP8 has colours for squares of two pixels.
        let even = |n: f64| (n * scale / 2.0).floor() * 2.0;
        let (canvas, context) = picture::canvas(even(width), even(height + SIZES.2))?;
        let wanted = u64::from(seconds.clamp(SECONDS.0, SECONDS.1)) * 1000 / EACH;
        // Colours that change slowly would be in between on each picture.
        browser::set_root("data-filming", Some("true"));
        let encoder = VideoEncoder::new(canvas.width(), canvas.height(), &news.reform(Taken::Picture));
        let (frames, size) = (Vec::new(), (width, height));
        let (painted, busy, finishing, summary) = (0, false, false, (String::new(), 0));
        Ok(Film { canvas, context, size, scale, encoder, frames, painted, wanted, busy, finishing, summary, news })
    }

    /// Whether the next picture has to wait: until then playback stands still.
    pub fn is_busy(&self) -> bool {
        let behind = self.encoder.as_ref().is_some_and(|encoder| encoder.waiting() >= WAITING);
        self.busy || self.finishing || behind
    }

    /// Seconds of film that there are, and that are wanted.
    pub fn progress(&self) -> (f64, f64) {
        (self.painted as f64 * STEP, self.wanted as f64 * STEP)
    }

    /// Whether playback has to stay at this summary for another picture, so that it can be read.
    pub fn stays(&mut self, summary: &str) -> bool {
        if self.summary.0 != summary {
            self.summary = (summary.to_string(), 0);
        }
        self.summary.1 += 1;
        !summary.is_empty() && f64::from(self.summary.1) * STEP <= reading([summary])
    }

    /// Playback stands where the next picture is to be taken: of the stage, and of these words.
    pub fn shoot(&mut self, under: &Words) -> Result<(), String> {
        self.paint(under).map_err(error_message)?;
        let at = self.painted * EACH;
        match &self.encoder {
            Some(encoder) => {
                encoder.encode(&self.canvas, at, self.painted.is_multiple_of(KEY)).map_err(error_message)?
            }
            None => {
                self.busy = true;
                still(&self.canvas, at, self.news.reform(Taken::Picture))?;
            }
        }
        self.painted += 1;
        if self.painted >= self.wanted { self.finish() } else { Ok(()) }
    }

    fn paint(&self, under: &Words) -> Result<(), JsValue> {
        let (width, height) = self.size;
        let stage = picture::stage()?;
        let style = web_sys::window().ok_or("no window")?.get_computed_style(&stage)?.ok_or("no style")?;
        let ink = style.get_property_value("color")?;
        let font = style.get_property_value("font-family")?;
        let context = &self.context;
        context.set_transform(self.scale, 0.0, 0.0, self.scale, 0.0, 0.0)?;
        context.set_global_alpha(1.0);
        context.set_fill_style_str(&picture::paper()?);
        context.fill_rect(0.0, 0.0, width + 1.0, height + SIZES.2 + 1.0);
        svg_painter::paint(context, &stage, self.scale)?;
        context.set_transform(self.scale, 0.0, 0.0, self.scale, 0.0, 0.0)?;
        context.set_global_alpha(1.0);
        context.set_fill_style_str(&ink);
        context.set_text_align("center");
        let room = width - 48.0;
        let mut top = height;
        for (text, weight, size, most) in [(&under.note, 600, SIZES.0, 2), (&under.caption, 400, SIZES.1, 1)] {
            // A long text is written smaller, until it fits.
            let lines = |size: f64| {
                context.set_font(&format!("{weight} {size}px {font}"));
                break_lines(text, room, usize::MAX, |part| context.measure_text(part).map_or(0.0, |m| m.width()))
            };
            let sizes = (0..10).map(|step| size * (1.0 - f64::from(step) * 0.06));
            let fitting = sizes.map(|size| (size, lines(size))).find(|(_, lines)| lines.len() <= most);
            let (size, lines) = fitting.unwrap_or_else(|| (size / 2.0, lines(size / 2.0)));
            for line in lines {
                top += size * 1.26;
                context.fill_text(&line, width / 2.0, top)?;
            }
            top += 4.0;
        }
        Ok(())
    }

    /// Ends the film. [`Taken::Finished`] follows when all its pictures are there.
    pub fn finish(&mut self) -> Result<(), String> {
        self.finishing = true;
        match &self.encoder {
            Some(encoder) => encoder.finish(self.news.reform(Taken::Finished)).map_err(error_message),
            None if self.busy => Ok(()),
            None => {
                self.news.emit(Taken::Finished(Ok(())));
                Ok(())
            }
        }
    }

    pub fn add(&mut self, frame: Frame) {
        self.frames.push(frame);
        if std::mem::take(&mut self.busy) && self.finishing {
            self.news.emit(Taken::Finished(Ok(())));
        }
    }

    /// Begins again from here without the browser's encoder, if there is one; whether there was.
    pub fn without_encoder(&mut self) -> bool {
        (self.painted, self.finishing) = (0, false);
        self.frames.clear();
        self.encoder.take().is_some()
    }

    /// Saves what there is. Seconds and bytes.
    pub fn save(&self) -> Result<(f64, usize), String> {
        let film = webm::film(self.canvas.width(), self.canvas.height(), EACH, &self.frames);
        files::save("zebu.webm", &film, "video/webm")?;
        Ok((self.frames.len() as f64 * STEP, film.len()))
    }
}

impl Drop for Film {
    fn drop(&mut self) {
        browser::set_root("data-filming", None);
    }
}

/// Encodes the picture on the canvas by itself, as WebP: that is a frame too, only larger and slower.
fn still(canvas: &HtmlCanvasElement, at: u64, done: Callback<Result<Frame, String>>) -> Result<(), String> {
    let taken = Closure::once_into_js(move |blob: Option<Blob>| {
        spawn_local(async move {
            let file = match blob {
                Some(blob) => files::bytes_of(&blob).await.unwrap_or_default(),
                None => Vec::new(),
            };
            let data = webm::frame_of_webp(&file).map(<[u8]>::to_vec).ok_or_else(|| "image/webp".to_string());
            done.emit(data.map(|data| Frame { at, key: true, data, colours: None }));
        });
    });
    canvas
        .to_blob_with_type_and_encoder_options(taken.unchecked_ref(), "image/webp", &QUALITY.into())
        .map_err(error_message)
}
