//! The latest steps of an ensemble in their common order. Older steps are replaced by the state that they led to.

use std::collections::{BTreeMap, VecDeque};
use zebu_protocol::time::Instant;
use zebu_sim::stream::Mirror;
use zebu_stream::{Annex, Decoder, ExtendedStep, Header, Record, Source};

/// The limits of a capture. The lab can hold twice as much.
const MAX_STEPS: usize = 40_000;
pub(super) const MAX_BYTES: usize = 24 << 20;

/// A capture.
#[derive(Debug)]
pub struct Capture {
    began_ms: i64,
    /// The state before the first step; `None` if no step was dropped yet.
    before: Option<Mirror>,
    steps: VecDeque<Box<[u8]>>,
    bytes: usize,
    /// The position of the first step.
    first: u64,
    /// The moment to show first.
    pub open_at: Option<Instant>,
    /// The current problems, by their subject.
    pub warnings: BTreeMap<String, String>,
    /// What follows its header.
    pub annex: Option<Annex>,
}

impl Capture {
    /// An empty capture. `began_ms` is the wall clock at time 0.
    pub fn new(began_ms: i64) -> Capture {
        // A page that was open before a restart of this program must not find its position again.
        let first = began_ms.unsigned_abs().saturating_mul(1000) + 1;
        Capture {
            began_ms,
            before: None,
            steps: VecDeque::new(),
            bytes: 0,
            first,
            open_at: None,
            warnings: BTreeMap::new(),
            annex: None,
        }
    }

    /// The position after the last step.
    pub fn end(&self) -> u64 {
        self.first + self.steps.len() as u64
    }

    /// Adds the next step. Returns the share of the capture that it takes.
    pub fn push(&mut self, step: &ExtendedStep) -> f64 {
        let mut bytes = Vec::new();
        step.encode(&mut bytes);
        self.bytes += bytes.len();
        let share = (bytes.len() as f64 / MAX_BYTES as f64).max(1.0 / MAX_STEPS as f64);
        self.steps.push_back(bytes.into());
        while (self.steps.len() > MAX_STEPS || self.bytes > MAX_BYTES)
            && let Some(oldest) = self.steps.pop_front()
        {
            self.bytes -= oldest.len();
            self.first += 1;
            for step in steps_in(&oldest) {
                self.before.get_or_insert_default().apply_extended(&step);
            }
        }
        share
    }

    /// The steps from a position on, as a stream. If they are not all there, it has the whole capture.
    pub fn read(&self, from: u64, source: Source) -> Vec<u8> {
        let is_continued = (self.first..=self.end()).contains(&from);
        let warnings = self.warnings.iter().map(|(subject, problem)| format!("{subject}: {problem}")).collect();
        let mut out = zebu_stream::begin();
        Header { source, is_continued, next: self.end(), began_ms: self.began_ms, open_at: self.open_at, warnings }
            .encode_with(self.annex.as_ref(), &mut out);
        if let Some(before) = self.before.as_ref().filter(|_| !is_continued) {
            before.as_extended_steps().for_each(|step| step.encode(&mut out));
        }
        let known = if is_continued { (from - self.first) as usize } else { 0 };
        self.steps.range(known..).for_each(|step| out.extend_from_slice(step));
        out
    }
}

/// Decodes steps that this program has encoded.
pub(super) fn steps_in(bytes: &[u8]) -> impl Iterator<Item = ExtendedStep> {
    let (mut decoder, mut pieces) = (Decoder::default(), bytes.chunks(64 << 10));
    decoder.push(&zebu_stream::begin());
    std::iter::from_fn(move || {
        loop {
            match decoder.next_record().ok()? {
                Some((Record::Step(step), _)) => return Some(decoder.extend(step)),
                Some(_) => {}
                None => decoder.push(pieces.next()?),
            }
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_core::sim::WorldSpec;
    use zebu_protocol::id::ServerId;
    use zebu_stream::Settings;
    use zebu_stream::{Item, ServerStep};

    #[test]
    fn a_late_reader_gets_the_state_instead_of_the_dropped_steps() {
        let mut capture = Capture::new(5);
        let (start, cut) = (capture.end(), vec![(ServerId(1), ServerId(2))]);
        let mut items = vec![Item::Links { cut: cut.clone(), command: String::new() }];
        let config = WorldSpec::default().config(ServerId(1));
        let mut settings = Some(Settings::of(&config, &config.ensemble));
        for at in 0..2 * MAX_STEPS as u64 {
            capture.push(
                &ServerStep { at: Instant(at), server: ServerId::NONE, items: std::mem::take(&mut items) }
                    .with(settings.take()),
            );
        }
        let read = |from| steps_in(&capture.read(from, Source::Demo)[zebu_stream::begin().len()..]).collect::<Vec<_>>();
        assert_eq!(read(capture.end() - 3).len(), 3);
        let (all, mut mirror) = (read(start), Mirror::default());
        all.iter().for_each(|step| mirror.apply_extended(step));
        assert_eq!(mirror.ensemble(), Some(config.ensemble));
        assert_eq!((all.len(), mirror.cut), (MAX_STEPS + 1, cut));
    }

    #[test]
    fn a_million_events_stay_within_the_limits() {
        let mut capture = Capture::new(5);
        let start = capture.end();
        let mut step =
            ServerStep { at: Instant::ZERO, server: ServerId(1), items: vec![Item::Summarising(false); 20] }.with(None);
        for at in 0..50_000 {
            step = step.moved_to(Instant(at));
            capture.push(&step);
            assert!(capture.steps.len() <= MAX_STEPS && capture.bytes <= MAX_BYTES);
        }
        assert!(capture.before.is_some());
        assert_eq!(capture.bytes, capture.steps.iter().map(|step| step.len()).sum::<usize>());
        let newest = capture.read(start + 49_999, Source::Demo);
        let times: Vec<_> = steps_in(&newest[zebu_stream::begin().len()..]).map(|step| step.at).collect();
        assert_eq!(times, [step.at]);
    }
}
