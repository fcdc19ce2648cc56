//! One deployment on the page: where it comes from, its picture and its settings.

use super::controls::{DeploymentControls, block, words};
use super::message::ExploreMessage;
use super::sites;
use crate::browser::files;
use crate::widgets::dialog::Frame;
use crate::widgets::forms::value_at;
use yew::prelude::*;
use zebu_core::sim::deployment::{Deployment, Location, Preset};
use zebu_lab_model::explore::designer::edit::DeploymentEdit;
use zebu_lab_model::explore::designer::field::{
    DeploymentField, GROUPS_BY_SITE, NO_GROUPS, OBSERVER, OFF, ON, OWN_GROUPS, ServerField, VOTER, grouping,
};
use zebu_lab_model::explore::designer::import;
use zebu_lab_model::texts::deployments;
use zebu_lab_model::texts::{Key, Texts};
use zebu_scenario_file::import::MAX_SIZE;

pub(super) fn card(controls: &DeploymentControls<'_>, is_alone: bool) -> Html {
    let DeploymentControls { texts, deployment, state, .. } = controls;
    let remarks = state.remarks.iter().filter(|remark| import::still_holds(remark, deployment));
    let remarks = remarks.map(|remark| import::describe(texts, remark));
    let remarks = remarks.chain(deployments::assumed(texts, deployment)).map(|text| words("", text));
    let selected = state.selected.filter(|index| *index < deployment.servers.len());
    let caption = vec![words("design-quorum", quorum(texts, deployment)), words("quiet", texts.t(Key::DesignerHint))];

    let parts = vec![
        head(controls, is_alone),
        sources(controls),
        block("design-remarks", remarks.collect()),
        sites::picture(controls),
        block("design-selected", selected.map_or_default(|index| server_settings(controls, index))),
        block("design-row", caption),
        settings(controls),
    ];
    html! { <section class="design-card" ondrop={controls.on_drop()}>{ for parts }</section> }
}

fn head(controls: &DeploymentControls<'_>, is_alone: bool) -> Html {
    let texts = controls.texts;
    let mut parts = vec![
        block("design-name", vec![controls.input(DeploymentField::Name.label(texts), DeploymentField::Name)]),
        controls.button("btn", texts.t(Key::DesignerSave), ExploreMessage::Save),
    ];
    parts.extend(is_alone.then(|| controls.button("btn", texts.t(Key::DesignerCompare), ExploreMessage::Compare)));
    parts.push(controls.button("btn", texts.t(Key::DesignerRun), ExploreMessage::Run));
    parts.extend((!is_alone).then(|| controls.close_button(texts.t(Key::DesignerRemove), ExploreMessage::Remove)));
    block("design-row", parts)
}

fn sources(controls: &DeploymentControls<'_>) -> Html {
    let texts = controls.texts;
    let mut parts = vec![controls.button("btn design-own", texts.t(Key::DesignerImport), ExploreMessage::OpenImport)];
    for preset in Preset::ALL {
        let name = deployments::preset(texts, *preset);
        parts.push(controls.button("btn", name, ExploreMessage::Preset(*preset)));
    }
    parts.push(controls.button(
        "btn ghost",
        texts.t(Key::DesignerSiteAdd),
        ExploreMessage::Edit(DeploymentEdit::AddSite),
    ));
    block("design-row design-sources", parts)
}

fn quorum(texts: &Texts, deployment: &Deployment) -> String {
    let voters = || deployment.servers.iter().filter(|server| !server.observer);
    if voters().any(|a| voters().any(|b| a.group != b.group)) {
        return texts.t(Key::DesignerQuorumGroups);
    }
    if voters().any(|server| server.weight.is_some_and(|weight| weight != 1)) {
        let total: u64 = voters().map(|server| u64::from(server.weight.unwrap_or(1))).sum();
        return texts.fill(Key::DesignerQuorumWeights, &[("total", &total)]);
    }

    let needed = deployment.validate().map_or(0, |ensemble| ensemble.quorum_size());
    texts.fill(Key::DesignerQuorumMajority, &[("needed", &needed), ("voters", &voters().count())])
}

fn server_settings(controls: &DeploymentControls<'_>, index: usize) -> Vec<Html> {
    let DeploymentControls { texts, deployment, .. } = controls;
    let server = &deployment.servers[index];
    let own = |field| DeploymentField::Server(index, field);
    let sites = deployment.sites.iter().map(|site| (site.name.clone(), site.name.clone()));

    // An observer has empty places instead. With fewer parts, the list of roles would lose the focus.
    let of_voter = |field| if server.observer { Html::default() } else { controls.setting(own(field)) };
    vec![
        controls.setting(own(ServerField::Id)),
        controls.setting(own(ServerField::Host)),
        controls.choice(own(ServerField::Site), sites.collect()),
        controls.choice(
            own(ServerField::Role),
            choices(texts, &[(VOTER, Key::DesignerChoiceVoter), (OBSERVER, Key::DesignerChoiceObserver)]),
        ),
        of_voter(ServerField::Weight),
        of_voter(ServerField::Group),
        controls.setting(own(ServerField::Sync)),
        controls.button(
            "btn",
            texts.t(Key::DesignerServerRemove),
            ExploreMessage::Edit(DeploymentEdit::RemoveServer(index)),
        ),
    ]
}

fn settings(controls: &DeploymentControls<'_>) -> Html {
    let DeploymentControls { texts, deployment, .. } = controls;
    let timeouts = &deployment.timeouts;
    let silence = texts.duration(u64::from(timeouts.tick_ms) * u64::from(timeouts.sync_limit) * 1000);
    let granted = texts.duration(u64::from(deployment.granted_session_ms()) * 1000);
    let is_limited = deployment.granted_session_ms() != deployment.load.session_ms;

    let ticks = vec![
        controls.setting(DeploymentField::TickTime),
        controls.setting(DeploymentField::InitLimit),
        controls.setting(DeploymentField::SyncLimit),
        words("design-effect", texts.fill(Key::DesignerSilence, &[("time", &silence)])),
    ];
    let load = vec![
        controls.setting(DeploymentField::Session),
        controls.setting(DeploymentField::Writes),
        controls.setting(DeploymentField::Reads),
        match is_limited {
            true => words("design-effect is-limited", texts.fill(Key::DesignerSessionLimited, &[("time", &granted)])),
            // It would read like a measurement.
            false if DeploymentField::Session.is_assumed(deployment) => Html::default(),
            false => words("design-effect", texts.fill(Key::DesignerSessionGranted, &[("time", &granted)])),
        },
    ];
    let more =
        html! { <details><summary>{ texts.t(Key::DesignerMore) }</summary>{ more_settings(controls) }</details> };
    let measured = block("design-remarks", own_round_trips(texts, deployment).into_iter().collect());
    block("design-settings", vec![block("design-fields", ticks), block("design-fields", load), measured, more])
}

fn more_settings(controls: &DeploymentControls<'_>) -> Html {
    let DeploymentControls { texts, deployment, .. } = controls;
    let mut leaders = vec![(String::new(), texts.t(Key::DesignerChoiceElected))];
    for server in deployment.servers.iter().filter(|server| !server.observer) {
        leaders.push((server.id.to_string(), texts.fill(Key::DesignerServer, &[("id", &server.id)])));
    }
    let mut groups = vec![(NO_GROUPS, Key::DesignerChoiceNone), (GROUPS_BY_SITE, Key::DesignerChoiceBySite)];
    if grouping(deployment) == OWN_GROUPS {
        groups.push((OWN_GROUPS, Key::DesignerChoiceOwn));
    }

    let members = vec![
        controls.choice(DeploymentField::Leader, leaders),
        controls.choice(DeploymentField::Groups, choices(texts, &groups)),
        controls.setting(DeploymentField::Sync),
    ];
    let times = vec![
        controls.setting(DeploymentField::LocalRoundTrip),
        controls.setting(DeploymentField::MinSession),
        controls.setting(DeploymentField::MaxSession),
    ];
    let data = vec![
        controls.setting(DeploymentField::DataSize),
        controls.setting(DeploymentField::Bandwidth),
        controls.choice(
            DeploymentField::ReadOnly,
            choices(texts, &[(OFF, Key::DesignerChoiceOff), (ON, Key::DesignerChoiceOn)]),
        ),
    ];
    block("design-settings", [members, times, data].map(|fields| block("design-fields", fields)).into())
}

/// Round trips between servers come from Live or a file. The picture has no line for them.
fn own_round_trips(texts: &Texts, deployment: &Deployment) -> Option<Html> {
    let own = deployment.round_trips.iter().filter(|trip| matches!(trip.between[0], Location::Server(_)));
    let times = own.map(|trip| u64::from(trip.us));
    let (low, high) = (texts.duration(times.clone().min()?), texts.duration(times.max()?));
    Some(words("", texts.fill(Key::DesignerOwnRoundTrips, &[("low", &low), ("high", &high)])))
}

fn choices(texts: &Texts, values: &[(&str, Key)]) -> Vec<(String, String)> {
    values.iter().map(|&(value, key)| (value.into(), texts.t(key))).collect()
}

/// The dialog that takes a text or files.
pub(super) fn import_dialog(controls: &DeploymentControls<'_>, text: &str, notice: Html) -> Html {
    let DeploymentControls { texts, send, .. } = controls;
    let typed = |event: InputEvent| ExploreMessage::Type(value_at(&event));
    let done = send.reform(ExploreMessage::ReadFiles);
    let onchange = move |event: Event| files::read_chosen(&event, MAX_SIZE, done.clone());

    let choose = texts.t(Key::DesignerImportChoose);
    let buttons = vec![
        html! { <label class="btn open-file">{ choose }<input type="file" multiple=true {onchange}/></label> },
        controls.button("btn primary", texts.t(Key::DesignerImportRead), ExploreMessage::ReadText),
    ];
    html! {
        <Frame class="design-import" title={texts.t(Key::DesignerImport)}>
            { words("", texts.t(Key::DesignerImportAbout)) }
            <textarea aria-label="zoo.cfg" spellcheck="false" data-takes-focus="true"
                value={text.to_owned()} oninput={send.reform(typed)}/>
            { notice }
            { words("quiet", texts.t(Key::DesignerImportPrivacy)) }
            { block("design-row", buttons) }
        </Frame>
    }
}
