//! The page's state. Each change is an entry in the browser's history, so Back undoes it.

pub mod card;
pub mod controls;
pub mod drag;
pub mod message;
pub mod report;
pub mod sites;
pub mod table;
pub mod workers;

use crate::browser::tab::Switch;
use crate::browser::{self, appearance};
use crate::pages::explore::card::{card, import_dialog};
use crate::pages::explore::controls::{CardState, DeploymentControls, block, words};
use crate::pages::explore::drag::Drag;
use crate::pages::explore::message::ExploreMessage;
use crate::pages::explore::report::Reports;
use crate::pages::explore::sites::piece_name;
use crate::widgets::context::Lab;
use crate::widgets::copy_field::CopyField;
use crate::widgets::dialog::Frame;
use crate::widgets::header::{HeaderWithDialogs, Section};
use crate::widgets::question_list::question_list;
use crate::widgets::{Button, icons};
use std::rc::Rc;
use yew::prelude::*;
use zebu_core::explore::ExperimentSpec;
use zebu_core::sim::deployment::{Deployment, Preset};
use zebu_lab_model::action::{Action, Dialog};
use zebu_lab_model::explore::designer::edit::{DeploymentEdit, SitePiece};
use zebu_lab_model::explore::designer::import::{File, Importer};
use zebu_lab_model::explore::designer::refusal::EditRefusal;
use zebu_lab_model::explore::questions::{self, QUESTIONS, WantedReport};
use zebu_lab_model::route::deployments::MAX_DEPLOYMENTS;
use zebu_lab_model::route::{Route, RouteError};
use zebu_lab_model::texts::{self, Key, Lang, Texts};
use zebu_scenario_file::import::ImportError;

/// The browser keeps the latest address under this key, for a visit without a deployment.
const LATEST: &str = "zebu-deployments";

pub struct ExplorePage {
    lab: Lab,
    /// One or two.
    deployments: Rc<Vec<Deployment>>,
    cards: [CardState; MAX_DEPLOYMENTS],
    import: Option<Import>,
    refusal: Option<EditRefusal>,
    shows_link: bool,
    is_classroom: bool,
    /// The selector of what gets the focus when it is drawn.
    focus: Option<String>,
}

/// The open dialog for a `zoo.cfg`. Its text may contain secrets, and is forgotten with it.
#[derive(Default)]
struct Import {
    card: usize,
    text: String,
    importer: Importer,
}

#[derive(Properties, PartialEq)]
pub struct ExplorePageProps {
    pub hash: String,
}

pub struct Input(Source);

enum Source {
    Page(Box<Action>),
    Card(usize, ExploreMessage),
}

impl Component for ExplorePage {
    type Message = Input;
    type Properties = ExplorePageProps;

    fn create(ctx: &Context<Self>) -> Self {
        let texts = Texts::load(Lang::from_tag(&browser::language()));
        appearance::begin(texts.lang);
        browser::set_title(&texts.t(Key::DesignerTitle));

        let latest = browser::stored(LATEST).map(|hash| Route::parse(&hash));
        let latest = match latest {
            Some(Ok(Route::Explore(list))) if !list.is_empty() => list,
            _ => vec![Preset::TwoSites.deployment()],
        };
        let mut page = ExplorePage {
            lab: Lab { texts, send: ctx.link().callback(|action| Input(Source::Page(Box::new(action)))) },
            deployments: Rc::new(latest),
            cards: Default::default(),
            import: None,
            refusal: None,
            shows_link: false,
            is_classroom: Switch::Classroom.is_on(),
            focus: None,
        };
        page.follow_address();
        page
    }

    fn changed(&mut self, _: &Context<Self>, _: &ExplorePageProps) -> bool {
        let is_from_outside = browser::hash() != self.route().to_string();
        if is_from_outside {
            (self.cards, self.import, self.refusal) = Default::default();
            browser::scroll_to(".design-cards");
            self.follow_address();
        }
        is_from_outside
    }

    fn update(&mut self, _: &Context<Self>, Input(source): Input) -> bool {
        match source {
            Source::Page(action) => self.act(&action),
            Source::Card(card, _) if card >= self.deployments.len() => return false,
            // Drawing again would reset a field in which somebody is typing.
            Source::Card(card, ExploreMessage::DragTo(..) | ExploreMessage::Release | ExploreMessage::Hold(None))
                if self.cards[card].drag.is_none() =>
            {
                return false;
            }
            Source::Card(card, message) => {
                if let Err(refusal) = self.handle(card, message) {
                    self.refusal = Some(refusal);
                }
            }
        }
        true
    }

    fn rendered(&mut self, _: &Context<Self>, _: bool) {
        if let Some(selector) = self.focus.take() {
            browser::give_focus(&selector);
        }
    }

    fn view(&self, ctx: &Context<Self>) -> Html {
        let (texts, count) = (&self.lab.texts, self.deployments.len());
        let cards = (0..count).map(|index| card(&self.controls(ctx, index), count == 1));
        let ondrop = self.controls(ctx, self.import.as_ref().map_or(0, |import| import.card)).on_drop();
        let send = self.lab.send.clone();
        let onkeydown = move |event: KeyboardEvent| {
            if event.key() == "Escape" {
                send.emit(Action::Open(None));
            }
        };

        self.lab.clone().around(html! {
            <div class={if self.is_classroom { "design is-classroom" } else { "design" }} {onkeydown} {ondrop}
                ondragover={|event: DragEvent| event.prevent_default()}>
                <HeaderWithDialogs section={Section::Explore} title={texts.t(Key::DesignerTitle)}
                    is_classroom={self.is_classroom}/>
                <main class={if count == 1 { "design-main is-single" } else { "design-main" }}>
                    <div class="design-top">
                        { block("design-cards", cards.collect()) }
                        { question_list(texts, &QUESTIONS.each_ref()) }
                    </div>
                    <Reports deployments={self.deployments.clone()}/>
                </main>
                { self.overlay(ctx) }
            </div>
        })
    }
}

impl ExplorePage {
    fn follow_address(&mut self) {
        match browser::route() {
            Ok(Route::Explore(list)) if list.is_empty() => browser::redirect(&self.route()),
            Ok(Route::Explore(list)) => {
                self.show(list);
                if let Some(wanted) = questions::wanted_report(&browser::hash()) {
                    report::answer(&self.deployments, wanted == WantedReport::Maintenance);
                }
            }
            Err(RouteError::Explore(error)) => self.refusal = Some(error.into()),
            // Another page is about to open.
            Ok(_) | Err(RouteError::Part(_)) => {}
        }
    }

    fn route(&self) -> Route {
        Route::Explore(self.deployments.to_vec())
    }

    fn show(&mut self, list: Vec<Deployment>) {
        browser::store(LATEST, &Route::Explore(list.clone()).to_string());
        (self.deployments, self.refusal) = (Rc::new(list), None);
    }

    fn act(&mut self, action: &Action) {
        match *action {
            Action::Language(lang) => {
                self.lab.texts = Texts::load(lang);
                appearance::choose_language(lang);
                browser::set_title(&self.lab.texts.t(Key::DesignerTitle));
            }
            Action::Classroom => {
                self.is_classroom = !self.is_classroom;
                Switch::Classroom.set(self.is_classroom);
            }
            Action::Dismiss => self.refusal = None,
            Action::Open(dialog) => {
                self.close_import();
                (self.refusal, self.shows_link) = (None, dialog == Some(Dialog::Share));
            }
            _ => {}
        }
    }

    fn handle(&mut self, card: usize, message: ExploreMessage) -> Result<(), EditRefusal> {
        let (state, deployment) = (&mut self.cards[card], self.deployments[card].clone());
        match message {
            ExploreMessage::Edit(edit) => self.edit(card, &edit)?,
            ExploreMessage::Preset(preset) => {
                *state = CardState::default();
                self.put(card, Some(preset.deployment()));
            }
            ExploreMessage::Click(_) if state.has_dragged => {}
            ExploreMessage::Click(index) | ExploreMessage::Select(index) => {
                state.selected = (state.selected != Some(index)).then_some(index)
            }

            ExploreMessage::Step(piece, to) => self.step(card, piece, to)?,
            ExploreMessage::Hold(drag) => (state.drag, state.has_dragged) = (drag, false),
            ExploreMessage::DragTo(x, y) => state.drag.iter_mut().for_each(|drag| drag.follow(x, y)),
            ExploreMessage::Release => {
                state.has_dragged = state.drag.as_ref().is_some_and(|drag| drag.offset.is_some());
                if let Some(edit) = state.drag.take().and_then(Drag::end) {
                    self.edit(card, &edit)?;
                }
            }

            ExploreMessage::OpenImport => {
                (self.import, self.refusal) = (Some(Import { card, ..Import::default() }), None)
            }
            ExploreMessage::Type(text) => self.open_import(card).text = text,
            ExploreMessage::ReadText => {
                let bytes = self.open_import(card).text.clone().into_bytes();
                self.read(card, vec![File { name: "zoo.cfg".into(), bytes }])?;
            }
            ExploreMessage::ReadFiles(files) => self.read(card, files.ok_or(EditRefusal::UnreadableFile)?)?,

            ExploreMessage::Compare => self.put(1, Some(deployment)),
            ExploreMessage::Remove if self.deployments.len() == 1 => {}
            ExploreMessage::Remove => {
                self.cards = Default::default();
                self.put(card, None);
            }
            ExploreMessage::Save => save(&deployment),
            ExploreMessage::Run => browser::go(&Route::experiment(ExperimentSpec::new(deployment, 1, Vec::new()))),
        }
        Ok(())
    }

    fn edit(&mut self, card: usize, edit: &DeploymentEdit) -> Result<(), EditRefusal> {
        let mut deployment = edit.applied_to(&self.deployments[card])?;
        if matches!(edit, DeploymentEdit::RemoveServer(_)) {
            self.cards[card].selected = None;
        }

        // A report must not call three sites "Two sites".
        if Preset::named(&deployment.name).is_some_and(|preset| preset.deployment() != deployment) {
            deployment.name.clear();
        }
        self.put(card, Some(deployment));
        Ok(())
    }

    fn step(&mut self, card: usize, piece: SitePiece, to: usize) -> Result<(), EditRefusal> {
        let moved = match piece {
            SitePiece::Server(_) => piece,
            SitePiece::Clients(_) => SitePiece::Clients(to),
        };
        self.focus_in(card, &format!("[data-piece={}]", piece_name(moved)));
        self.edit(card, &DeploymentEdit::Move(piece, to))
    }

    /// Replaces, adds or removes a deployment.
    fn put(&mut self, card: usize, deployment: Option<Deployment>) {
        let mut list = self.deployments[..card].to_vec();
        list.extend(deployment);
        list.extend_from_slice(self.deployments.get(card + 1..).unwrap_or_default());

        // A report tells them apart by their names.
        let name = |deployment: &Deployment| texts::deployments::name(&self.lab.texts, deployment);
        if let [first, second] = &mut list[..]
            && name(first) == name(second)
        {
            second.name = self.lab.texts.t(Key::DesignerAlternative);
        }

        browser::go(&Route::Explore(list.clone()));
        self.show(list);
    }

    fn read(&mut self, card: usize, files: Vec<File>) -> Result<(), EditRefusal> {
        let import = self.open_import(card);
        let result = import.importer.read(files);
        if matches!(result, Err(EditRefusal::Configuration(ImportError::NeedsDynamicFile))) {
            // The importer keeps it, and the field takes the second file.
            import.text.clear();
        }

        let (deployment, remarks) = result?;
        self.close_import();
        self.cards[card] = CardState { remarks, ..CardState::default() };
        self.put(card, Some(deployment));
        Ok(())
    }

    fn open_import(&mut self, card: usize) -> &mut Import {
        self.import.get_or_insert_with(|| Import { card, ..Import::default() })
    }

    fn close_import(&mut self) {
        if let Some(import) = self.import.take() {
            self.focus_in(import.card, ".design-own");
        }
    }

    fn focus_in(&mut self, card: usize, selector: &str) {
        self.focus = Some(format!(".design-card:nth-child({}) {selector}", card + 1));
    }

    fn controls(&self, ctx: &Context<Self>, card: usize) -> DeploymentControls<'_> {
        let send = ctx.link().callback(move |message| Input(Source::Card(card, message)));
        DeploymentControls {
            texts: &self.lab.texts,
            deployment: &self.deployments[card],
            state: &self.cards[card],
            send,
        }
    }

    /// The open dialog, and the reason for a refusal.
    fn overlay(&self, ctx: &Context<Self>) -> Html {
        let texts = &self.lab.texts;
        let notice = html! {
            if let Some(refusal) = &self.refusal {
                <div class="notice" role="alert">
                    { words("", refusal.describe(texts)) }
                    <Button class="icon-only" label={texts.t(Key::CommandClose)} action={Action::Dismiss}>
                        { icons::close() }
                    </Button>
                </div>
            }
        };

        match &self.import {
            Some(import) => import_dialog(&self.controls(ctx, import.card), &import.text, notice),
            None if self.shows_link => html! {
                <Frame title={texts.t(Key::ShareShare)}>
                    <CopyField label={texts.t(Key::DesignerLink)} primary=true
                        value={browser::page_address() + &self.route().to_string()}/>
                    { words("quiet", texts.t(Key::DesignerLinkAbout)) }
                </Frame>
            },
            None => notice,
        }
    }
}

fn save(deployment: &Deployment) {
    // Indenting through a `Value` needs no second serializer for deployments in the program.
    match serde_json::to_string(deployment).and_then(|json| serde_json::from_str::<serde_json::Value>(&json)) {
        Ok(json) => browser::files::save_text("deployment.json", &format!("{json:#}\n"), "application/json"),
        Err(error) => browser::log_error(&error.to_string().into()),
    }
}
