//! Written by `native/tests/apache_marks.rs`: the key of each measured pair, and the runs that differ.

use super::{ApacheRun, Figure, Measure};

pub(super) static PAIRS: &[(u64, &[ApacheRun])] = &[
    // One voter
    (0xe42030eaf1a2fade, &[
        ApacheRun { version: "3.8", differs: &[(Measure::Outage, 6600000), (Measure::WriteWait, 6800000)] },
        ApacheRun { version: "3.9", differs: &[(Measure::Outage, 4600000)] },
    ]),
    // Two voters
    (0x290738a0072b5795, &[]),
    (0xcd677a3a3a6c6a8b, &[]),
    (0x35714cba2c82f791, &[]),
    (0x0369bebb10b13eb9, &[]),
    // Three voters
    (0xc4cb6299d140c367, &[]),
    (0xfb114279b0ddbec3, &[]),
    (0xfb36ce79d13260f7, &[]),
    (0xfe67d29515b14436, &[]),
    (0x4f0d7753b04b203b, &[]),
    (0x73e8a34defb832f7, &[]),
    (0x895941d956fe61d3, &[
        ApacheRun { version: "3.8", differs: &[(Measure::Outage, 16200000), (Measure::WriteWait, 20000000), (Measure::LocksLost, 6)] },
    ]),
    (0xb215f0e3d4fd71c5, &[]),
    (0x876b25fed5f3c144, &[]),
    (0x2a83784225a63bc4, &[]),
    (0x8120330a6972bd18, &[]),
    (0x3b5c1be593ab713d, &[
        ApacheRun { version: "3.8", differs: &[(Measure::Disconnected, 0)] },
        ApacheRun { version: "3.9", differs: &[(Measure::WriteWait, 0), (Measure::Disconnected, 0)] },
    ]),
    (0x48d15619724cd456, &[]),
    (0xc950a2e03afe660e, &[
        ApacheRun { version: "3.8", differs: &[(Measure::Outage, 31500000), (Measure::WriteWait, 32200000), (Measure::LocksLost, 6)] },
    ]),
    (0xbcbc0e7e322ec093, &[]),
    (0xcdfdb8147d0c7170, &[
        ApacheRun { version: "3.9", differs: &[(Measure::CatchUp, 2800000)] },
    ]),
    (0x232ae28e65f34f89, &[]),
    (0xcfc82a0870c7ac93, &[
        ApacheRun { version: "3.8", differs: &[(Measure::Outage, 17400000), (Measure::WriteWait, 18400000), (Measure::LocksLost, 6)] },
        ApacheRun { version: "3.9", differs: &[(Measure::Outage, 18000000), (Measure::WriteWait, 18400000), (Measure::LocksLost, 6)] },
    ]),
    // Short sessions
    (0x3032cfee9d9cc488, &[
        ApacheRun { version: "3.8", differs: &[(Measure::SessionsLost, 8), (Measure::LocksLost, 6)] },
        ApacheRun { version: "3.9", differs: &[(Measure::SessionsLost, 6), (Measure::LocksLost, 6)] },
    ]),
    (0x76aa2ddba507fa33, &[]),
    (0x27509d2fbacc2698, &[]),
    // Much data
    (0xf3cb919136b757f0, &[]),
    // Read-only
    (0x97ad7c30fce0081e, &[
        ApacheRun { version: "3.8", differs: &[(Measure::ReadWait, Figure::ENDLESS)] },
        ApacheRun { version: "3.9", differs: &[(Measure::ReadWait, Figure::ENDLESS)] },
    ]),
    // Long ticks
    (0x422defd0b43a4f79, &[]),
    (0x4777c22bc22e891a, &[
        ApacheRun { version: "3.8", differs: &[(Measure::Outage, 7500000), (Measure::WriteWait, 7600000), (Measure::Disconnected, 0)] },
        ApacheRun { version: "3.9", differs: &[(Measure::WriteWait, 8400000), (Measure::Disconnected, 0)] },
    ]),
    (0x3f4b4226bfe41fbf, &[]),
    (0xfd2f33e807a3d07e, &[
        ApacheRun { version: "3.9", differs: &[(Measure::Outage, 17400000)] },
    ]),
    (0x8acc5c3353e61658, &[]),
    (0x503e8d626a2d4d94, &[]),
    (0x135c47bf5b8fc950, &[]),
    (0x8da603ff9e97f60c, &[]),
    (0xf3ca1ce6c46b9f00, &[]),
    (0xde4a3035bffe1143, &[]),
    (0x9d596edbec47dcdd, &[]),
    (0xe9344a9eae59a7f5, &[]),
    // Weights
    (0xcdcd25c42ff81048, &[]),
    (0x284a098f68bdce74, &[]),
    (0x65d7744712f81e00, &[]),
    // Groups
    (0x7d71576a438a126e, &[
        ApacheRun { version: "3.8", differs: &[(Measure::Outage, 11500000)] },
    ]),
    (0xf0338727ddd400ce, &[]),
    // Two sites
    (0xc4b8a9b8f95a0cc5, &[]),
    (0x547071404f708ada, &[]),
    (0x21bdea31dc5b7e50, &[]),
    (0xdec3ffceb1ae6128, &[]),
    // Tie-breaker
    (0xca6d386ab5a69e85, &[]),
    (0xd9d8fb1966ddd940, &[
        ApacheRun { version: "3.8", differs: &[(Measure::SessionsLost, 4), (Measure::LocksLost, 4)] },
        ApacheRun { version: "3.9", differs: &[(Measure::SessionsLost, 2), (Measure::LocksLost, 2)] },
    ]),
    // Regions
    (0xe46aa3f9f2c4bd7f, &[]),
    (0x6ead5cc92a869de7, &[]),
    (0x13f178bc74120d73, &[]),
    (0xb17739ea59f6dddd, &[]),
    (0xd93c36d23722c457, &[]),
    // Sessions of 40 s
    (0x542833aa90c9ef68, &[]),
];
