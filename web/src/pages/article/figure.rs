//! A figure on the screen: its goal, its picture with the buttons on it, and its caption.

use super::parts;
use crate::browser::article::SightWatch;
use crate::browser::frame_loop::FrameLoop;
use crate::browser::{self, Media, SizeWatch};
use crate::widgets::context::Lab;
use crate::widgets::picture::{Picture, SharedPlayhead};
use std::rc::Rc;
use web_sys::Element;
use yew::prelude::*;
use zebu_core::sim::CommandError;
use zebu_lab_model::article::{Figure, FigurePicture, FigureRun, Move, Progress};
use zebu_lab_model::pictures::stage::traffic::DrawnMoment;
use zebu_lab_model::texts::{Caption, Key, Texts};

#[derive(Properties, PartialEq)]
pub struct LiveFigureProps {
    pub figure: &'static Figure,
    pub texts: Rc<Texts>,
}

#[derive(Clone, Copy)]
pub enum LiveFigureMsg {
    /// Whether it is in the window.
    Sight(bool),
    Resize((f64, f64)),
    Press(Move),
    /// With the rule on or off.
    StartAgain(bool),
    ShowMe,
    StopShow,
    /// A frame, at this time of the browser in milliseconds.
    Frame(f64),
    OpenInFreeMode,
}

pub struct LiveFigure {
    /// Made when it first comes into the window.
    run: Option<FigureRun>,
    picture: Option<FigurePicture>,
    failure: Option<CommandError>,
    /// A screen reader shouldn't announce the figures that only scroll by.
    is_used: bool,
    /// Outside the window nothing moves. It goes on when the reader returns.
    is_in_sight: bool,
    playhead: SharedPlayhead,
    frames: Option<FrameLoop>,
    reduced: Media,
    picture_box: NodeRef,
    size: (f64, f64),
    _watches: Option<(Option<SizeWatch>, Option<SightWatch>)>,
}

impl Component for LiveFigure {
    type Message = LiveFigureMsg;
    type Properties = LiveFigureProps;

    fn create(_: &Context<LiveFigure>) -> LiveFigure {
        LiveFigure {
            run: None,
            picture: None,
            failure: None,
            is_used: false,
            is_in_sight: false,
            playhead: SharedPlayhead::default(),
            frames: None,
            reduced: Media::of("(prefers-reduced-motion: reduce)"),
            picture_box: NodeRef::default(),
            size: (0.0, 0.0),
            _watches: None,
        }
    }

    fn rendered(&mut self, ctx: &Context<LiveFigure>, first: bool) {
        if first && let Some(element) = self.picture_box.cast::<Element>() {
            let size = SizeWatch::new(&element, ctx.link().callback(LiveFigureMsg::Resize));
            self._watches = Some((size, SightWatch::new(&element, ctx.link().callback(LiveFigureMsg::Sight))));
        }
    }

    fn changed(&mut self, ctx: &Context<LiveFigure>, _: &LiveFigureProps) -> bool {
        if let Some(run) = &mut self.run {
            run.set_texts(ctx.props().texts.clone());
        }
        self.draw(ctx);
        true
    }

    fn update(&mut self, ctx: &Context<LiveFigure>, msg: LiveFigureMsg) -> bool {
        match self.take(ctx.props(), msg) {
            Ok(false) => return false,
            Ok(true) => {}
            Err(why) => {
                self.failure = Some(why);
                self.run = None;
            }
        }
        self.draw(ctx);
        true
    }

    fn view(&self, ctx: &Context<LiveFigure>) -> Html {
        let LiveFigureProps { figure, texts } = ctx.props();
        let (run, send) = (self.run.as_ref(), ctx.link().callback(|msg| msg));
        let rule_holds = run.is_none_or(FigureRun::rule_holds);
        let Caption { text, why } = self.caption(texts);

        // The drawing has no controls, so nothing is sent.
        Lab { texts: texts.clone(), send: Callback::noop() }.around(html! {
            <>
                <div class="figure-frame" data-playing={self.frames.is_some().then_some("true")}>
                    <div class="figure-head">
                        { parts::goal(figure, run.map_or(Progress::Open, FigureRun::progress), texts) }
                        { parts::rule(figure, rule_holds, texts, &send.reform(LiveFigureMsg::StartAgain)) }
                    </div>
                    { self.picture(ctx) }
                    <div class="figure-words" aria-live={if self.is_used { "polite" } else { "off" }}>
                        <p class="figure-caption">{ text }</p>
                        <p class="figure-hint">{ why }</p>
                    </div>
                    <div class="figure-foot">
                        <p>{ texts.t(figure.usage) }</p>
                        if run.is_some_and(FigureRun::is_showing) {
                            { parts::link(texts.t(Key::FigureStopShow), &send.reform(|()| LiveFigureMsg::StopShow)) }
                        } else {
                            { parts::link(texts.t(Key::FigureShow), &send.reform(|()| LiveFigureMsg::ShowMe)) }
                        }
                        { parts::link(texts.t(Key::FigureAgain), &send.reform(move |()| LiveFigureMsg::StartAgain(rule_holds))) }
                    </div>
                </div>
                <button type="button" class="figure-open" onclick={send.reform(|_| LiveFigureMsg::OpenInFreeMode)}>
                    { texts.t(Key::FigureOpen) }
                </button>
            </>
        })
    }
}

impl LiveFigure {
    /// Returns whether the figure has to be drawn.
    fn take(&mut self, props: &LiveFigureProps, msg: LiveFigureMsg) -> Result<bool, CommandError> {
        self.is_used |= matches!(msg, LiveFigureMsg::Press(_) | LiveFigureMsg::StartAgain(_) | LiveFigureMsg::ShowMe);
        match msg {
            LiveFigureMsg::Frame(at) => return self.frame(at),
            LiveFigureMsg::Resize(size) => self.size = size,
            LiveFigureMsg::Sight(is_in_sight) => {
                self.is_in_sight = is_in_sight;
                if is_in_sight {
                    self.run(props)?;
                }
            }
            LiveFigureMsg::StopShow => self.run(props)?.stop(),
            LiveFigureMsg::Press(step) => self.run(props)?.press(step)?,
            LiveFigureMsg::StartAgain(rule_holds) => self.run(props)?.start_again(rule_holds)?,
            LiveFigureMsg::ShowMe => self.run(props)?.show_me()?,
            LiveFigureMsg::OpenInFreeMode => self.run(props)?.in_free_mode().iter().for_each(browser::go),
        }
        Ok(true)
    }

    fn run(&mut self, props: &LiveFigureProps) -> Result<&mut FigureRun, CommandError> {
        let mut run = match self.run.take() {
            Some(run) => run,
            None => FigureRun::new(props.figure, props.texts.clone())?,
        };
        run.set_motion(!self.reduced.holds());
        self.failure = None;
        Ok(self.run.insert(run))
    }

    fn frame(&mut self, at: f64) -> Result<bool, CommandError> {
        let Some((frames, run)) = self.frames.as_mut().zip(self.run.as_mut()) else { return Ok(false) };
        let is_changed = run.frame(frames.next(at))?;

        self.playhead.set(DrawnMoment { now: run.playhead(), is_reduced: false });
        Ok(is_changed)
    }

    fn draw(&mut self, ctx: &Context<LiveFigure>) {
        // A hidden article has no size.
        let Some(run) = self.run.as_ref().filter(|_| self.size.0 > 0.0) else {
            self.picture = None;
            self.frames = None;
            return;
        };

        self.picture = Some(run.picture(self.size));
        self.playhead.set(DrawnMoment { now: run.playhead(), is_reduced: false });
        if self.is_in_sight && (run.is_moving() || run.is_showing()) {
            self.frames.get_or_insert_with(|| FrameLoop::start(ctx.link().callback(LiveFigureMsg::Frame)));
        } else {
            self.frames = None;
        }
    }

    fn caption(&self, texts: &Texts) -> Caption {
        match &self.failure {
            Some(why) => Caption { text: texts.fill(Key::FigureFailed, &[("why", why)]), why: String::new() },
            None => self.run.as_ref().map_or_default(FigureRun::caption),
        }
    }

    fn picture(&self, ctx: &Context<LiveFigure>) -> Html {
        let LiveFigureProps { figure, texts } = ctx.props();
        let contents = self.picture.clone().map(|FigurePicture { drawing, traffic, controls, type_size }| {
            let (glides, traffic) = (!self.reduced.holds(), Some((traffic, self.playhead.clone())));
            html! {
                <>
                    <div aria-hidden="true"><Picture {drawing} {glides} {traffic}/></div>
                    { parts::controls(controls, type_size, &ctx.link().callback(LiveFigureMsg::Press)) }
                </>
            }
        });

        // Its buttons come only when it is in the window. Until then the Tab key stops here, which brings it there.
        let tabindex = if contents.is_some() { "-1" } else { "0" };
        html! {
            <div class="figure-picture" ref={self.picture_box.clone()} role="group" aria-label={texts.t(figure.usage)} {tabindex}>
                { contents }
            </div>
        }
    }
}
