//! What Zebu adds to Zab, because real ensembles break the paper's assumptions. A first reading can skip all of it.
//!
//! | The paper assumes | In reality | Where |
//! |---|---|---|
//! | A quorum of servers hear each other, and agree on a leader in the end. | Links fail one by one, or only one way. | `broken_links/` |
//! | A disk keeps what it has stored. | Disks are damaged, emptied, replaced and rolled back. | `lost_data/` |
//! | All servers have a part of the same history. | A server is started with the data of another ensemble. | `foreign_data/` |
//! | The members never change. | Servers are added and removed. | `members/` |
//! | There is always room for a transaction. | Disk and memory fill up. | `short_servers.rs` |
//!
//! `peers.rs` records what the other servers say about themselves, which most of these rules need. `leaderless.rs` tells
//! an operator why there is no leader. `kept_clients.rs` lets clients live through an election. `whole_log.rs` is for
//! read-only mode, and `resume.rs` for the simulator.
//!
//! # How the phases call them
//!
//! These files add methods to [`Peer`](super::Peer) and [`PeerState`](super::PeerState). While all links and disks work,
//! all servers run Zebu, and the members stay the same, a reader of the phases can assume this:
//!
//! | The main calls | Result |
//! |---|---|
//! | `has_vote`, `has_complete_history`, `may_elect`, `may_follow`, `covers_shorter_lists`, `excludes_other_leaders`, `commits_without_short_voters` | True |
//! | `runs_apache`, `is_mixed`, `is_foreign`, `refuses_learner`, `is_unlisted`, `still_observes`, `has_left_alone`, `has_skipped_alone`, `is_open_change`, `removes_follower`, `is_rolled_back`, `drops_requests` | False |
//! | `first_hand_vote`, `change_in`, `refused_in`, `protected_after`, `voter_with_commits_after`, `lacks_room_…`, `unconfirmed` | Nothing |
//! | `opening_vote`, `claimed_epoch`, `claimed_last`, `designated_leader`, `without_rolled_back` | The own vote, `current`, the end of the log, this leader, all supporters |
//! | `record_…`, `learn_…`, `note_…`, `…_lineage`, `compare_lineages`, `mark_intact`, `check_recovery`, `report_position`, `…_report` | They keep notes for the extras. |
//! | `…_config`, `complete_change_alone`, `epoch_of_members` | They only matter with reconfiguration. |
//! | `review_election`, `restart_outdated_election`, `check_patience`, `leave_split_election`, `send_news` | They do nothing while an election makes progress. Otherwise they change the vote, join a leader, restart the election or stand down. |
//! | `update_integrity`, `review_lost_vote`, `intercept_for_room`, `review_shortages`, `disprove_epochs`, `next_round_for_apache` | They do nothing. |
//!
//! # Further rules of the election
//!
//! Rules 1 to 8 are Apache's: see [`election`](super::election).
//!
//! | | Rule | Reason | File |
//! |---|---|---|---|
//! | 9 | Tell each server whether you hear it and back it. Elect only a candidate that you hear, and that doesn't deny having a quorum. Beside servers that can't read this, name nobody while you have no quorum. | A vote may be relayed, or come from a deaf server. | `broken_links/contact.rs` |
//! | 10 | After a moment without a result, join a leader that you hear, or vote for the best server that you reach both ways and that a quorum backs. | Relayed votes for one candidate without a quorum would block all others. | `broken_links/first_hand.rs` |
//! | 11 | Prefer other candidates to one whose quorum port has failed. | Votes may pass where that port is closed. | `broken_links/unreachable.rs` |
//! | 12 | Until you are in sync, leave a leader or voters that are silent or have changed their mind. | `initLimit` is for moving data, and too long for this. | `broken_links/patience.rs`, `broken_links/split_election.rs` |
//! | | Withdraw your vote if your disk hangs. | Your last notification may say that you lead. | `broken_links/contact.rs` |
//! | | A discovery gets `syncLimit`, and twice as long each time that disks were too slow. | One disk that hangs would keep all waiting. | `../leader/timeouts.rs` |
//! | | A silent leader gets `initLimit` at its second attempt. | It may be encoding a large state. | `broken_links/patience.rs` |
//! | | Send Apache's server the history only when your epoch is on disk. | After the history, it waits only `syncLimit`. | `../leader/synchronization.rs` |
//! | 13 | End the final wait when all voters agree or are known to be stopped, unless Apache's server wins. Keep dialling a leader that still waits. | No better vote can come. | `../election/votes.rs`, `../learner/` |
//! | 14 | A repeated vote doesn't prolong the final wait. Tell an observer each vote once. | Neither would end beside a server that keeps asking. | `../election/votes.rs`, `../election/admission.rs` |
//! | 15 | Begin a new round if your candidate withdraws. Without a candidate, join a lower round. With one, join Apache's server that has none. | That round can't succeed. | `../election/admission.rs` |
//! | 16 | Begin a new round if your own vote changes. Beside Apache's server, not while you support a better one. | Others may have adopted the old one. | `../election/mod.rs` |
//! | | Make Apache's server begin one too, also when its round has lasted `initLimit`. | It calls lost peers only then. | `broken_links/contact.rs` |
//! | 17 | As a leader, stand down for a later promise or a longer log. | That server could never follow. | `../leader/` |
//! | 18 | If you have lost data, don't stand, and vote only for a history that has all that you had. | You may have acknowledged a commit. | `lost_data/mod.rs`, `lost_data/needed_voter.rs` |
//! | 19 | With an empty disk, rely only on notifications written after your start. | An older one may precede promises that you have lost. | `lost_data/freshness.rs` |
//! | 20 | Ignore servers with another history. Elect nobody who lacks a known commit, and don't take the members in its files. | Zxids don't prove a common history. | `foreign_data/mod.rs`, `members/reconfig.rs` |
//! | 21 | With an empty disk, vote for the only copy of the data. | One server could never grow to three otherwise. | `lost_data/growth.rs` |
//! | 22 | Count the quorums of shorter member lists too. | Each list could have its own leader. | `members/member_lists.rs` |
//! | 23 | As a future member with the longest log, show the open change to servers that lack it. As the one that remains of two, complete it. | They could not vote for you, and you not for them. The other may be gone. | `members/future_member.rs`, `members/reconfig.rs` |
//! | 24 | If you are short of disk or memory, give the others a head start. Neither elect nor join a leader whose data doesn't fit. If you are full, join only one that needs you. | A short leader would hand over at once, and a full learner would leave. | `short_servers.rs` |
//! | 25 | Tell the voters how far you have come. Count a voter that shows less than it has told only if all voters agree. | An old copy of a disk looks intact. | `lost_data/rollback.rs`, `lost_data/position_reports.rs` |
//!
//! # A test that fails without each rule
//!
//! | | Test |
//! |---|---|
//! | 9 | `a_relayed_vote_elects_nobody_until_its_candidate_is_heard` |
//! | 10 | `a_deaf_leader_is_not_elected_again` |
//! | 11 | `a_leader_that_nobody_reaches_is_not_elected_again_at_once` |
//! | 12 | `a_failure_at_any_event_of_an_election_of_three_never_costs_init_limit` |
//! | 13 | `an_election_ends_when_no_better_vote_can_come` |
//! | 14 | `a_repeated_vote_does_not_prolong_the_final_wait` |
//! | 15 | `a_candidate_that_withdraws_is_not_elected` |
//! | 16 | `a_candidate_that_a_voter_does_not_list_withdraws_in_a_new_round` |
//! | 17 | `a_member_that_has_promised_a_later_epoch_than_the_leaders_joins` |
//! | 18 | `an_empty_server_votes_until_it_learns_of_a_history` |
//! | 19 | `leaders_known_only_from_old_notifications_are_not_followed` |
//! | 20 | `a_server_of_another_ensemble_stays_out_through_elections_until_it_is_emptied` |
//! | 21 | `one_server_leads_the_empty_ones_by_which_it_grows` |
//! | 22 | `three_of_five_do_not_elect_beside_two_of_three` |
//! | 23 | `a_future_member_gets_the_vote_of_a_server_that_lacks_the_change` |
//! | 24 | `a_short_leader_hands_over_once` |
//! | 25 | `a_rolled_back_member_and_a_stale_one_wait_for_the_third` |

pub(super) mod broken_links;
mod foreign_data;
pub(super) mod kept_clients;
pub(super) mod leaderless;
pub(super) mod lost_data;
mod members;
mod peers;
pub mod resume;
pub(super) mod short_servers;
mod whole_log;
