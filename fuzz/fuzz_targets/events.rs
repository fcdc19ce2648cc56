//! An event stream, and the state of the ensemble that the lab derives from it.

#![no_main]

use libfuzzer_sys::fuzz_target;
use zebu_core::stream::{Decoder, Flights, Mirror, Record, Step, begin};

fuzz_target!(|bytes: &[u8]| {
    let (mut decoder, mut mirror, mut flights) = (Decoder::default(), Mirror::default(), Flights::default());
    for piece in bytes.chunks(500) {
        decoder.push(piece);
        while let Ok(Some((record, _))) = decoder.next_record() {
            let Record::Step(step) = record else { continue };
            assert_round_trip(&step);
            let step = decoder.extend(step);
            mirror.apply_extended(&step);
            for item in &step.items {
                flights.apply(step.at, step.server, item);
            }
        }
    }

    assert_eq!(mirror.view(0, Vec::new(), &mut Default::default()).servers.len(), mirror.servers.len());
    mirror.as_extended_steps().for_each(|extended| assert_round_trip(&extended.step));
});

fn assert_round_trip(step: &Step) {
    let (mut bytes, mut decoder) = (begin(), Decoder::default());
    step.encode(&mut bytes);
    decoder.push(&bytes);
    assert!(matches!(decoder.next_record(), Ok(Some((Record::Step(read), _))) if read == *step));
}
