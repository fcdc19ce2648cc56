//! Shows a chart: a row for each series, with its name, its plot and its totals.

use std::ops::Range;
use web_sys::{Element, HtmlInputElement};
use yew::prelude::*;
use zebu_lab_model::charts::{Chart, ChartTone, Series, TimeAxis, round_step};

/// So many presses of an arrow key cross any chart.
const MAX_KEY_STEPS: u64 = 120;

/// `pick` gets the time that was clicked, tapped, dragged to or chosen with a key.
pub fn view(chart: &Chart, pick: &Callback<u64>) -> Html {
    let axis = &chart.axis;
    let tick = |(time, label): &(u64, String)| {
        html! { <span style={format!("left:{:.2}%", axis.percent(*time))}>{ label }</span> }
    };

    html! {
        <section class="chart" aria-label={chart.name.clone()}>
            { chart.series.iter().map(|series| row(series, axis, pick)).collect::<Html>() }
            <div class="chart-axis" aria-hidden="true">{ axis.ticks.iter().map(tick).collect::<Html>() }</div>
            { slider(chart, pick) }
        </section>
    }
}

fn row(series: &Series, axis: &TimeAxis, pick: &Callback<u64>) -> Html {
    let Range { start, end } = axis.span;
    let time_at = move |event: &MouseEvent| {
        let share = f64::from(event.offset_x()) / f64::from(event.target_dyn_into::<Element>()?.client_width().max(1));
        Some(start + (share.clamp(0.0, 1.0) * (end - start) as f64) as u64)
    };
    let onclick = pick.filter_reform(move |event: MouseEvent| time_at(&event));
    let ondrag = pick.filter_reform(move |event: MouseEvent| time_at(&event).filter(|_| event.buttons() == 1));

    let alarms: Vec<_> = series.alarms.iter().map(|time| (time.clone(), 1.0)).collect();
    let hatching = |time: &Range<u64>| {
        let style = format!("left:{:.2}%;right:{:.2}%", axis.percent(time.start), 100.0 - axis.percent(time.end));
        html! { <i class="chart-unknown" {style}></i> }
    };
    let class = match series.tone {
        ChartTone::Good => "chart-good",
        ChartTone::Neutral => "chart-neutral",
        ChartTone::Bad => "chart-bad",
    };
    html! {
        <div class="chart-row" data-series={series.key}>
            <p class="chart-name">{ &series.name }<span>{ &series.current }</span></p>
            <div class="chart-plot" onclick={move |event| _ = onclick.emit(event)}
                onmousemove={move |event| _ = ondrag.emit(event)}>
                { series.unknown.iter().map(hatching).collect::<Html>() }
                <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
                    <path class="chart-alarm" d={axis.path(&alarms)}/>
                    <path {class} d={axis.path(&series.columns)}/>
                    <path class="chart-cursor" d={format!("M{:.2} -20V100", axis.percent(axis.cursor.0))}/>
                </svg>
            </div>
            <p class="chart-totals"><b>{ &series.totals[0] }</b><span>{ &series.totals[1] }</span></p>
        </div>
    }
}

/// For keyboards and screen readers.
fn slider(chart: &Chart, pick: &Callback<u64>) -> Html {
    let (Range { start, end }, (cursor, label)) = (chart.axis.span.clone(), &chart.axis.cursor);
    let step = round_step(end - start, MAX_KEY_STEPS);
    let oninput = pick.reform(move |event: InputEvent| {
        let steps = event.target_unchecked_into::<HtmlInputElement>().value_as_number() as u64;
        end.min(start + steps * step)
    });

    // The cursor lands on the last event before the chosen time. Rounding down would undo the key.
    let [value, max] = [*cursor, end].map(|time| time.saturating_sub(start).div_ceil(step).to_string());
    let said = chart.series.iter().fold(label.clone(), |said, one| format!("{said}, {} {}", one.name, one.current));
    html! {
        <input class="sr" type="range" {max} {value} {oninput} aria-label={chart.name.clone()} aria-valuetext={said}/>
    }
}
