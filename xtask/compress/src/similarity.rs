//! Orders byte strings so that similar ones are close to each other.

use std::collections::{HashMap, VecDeque};

/// Strings are compared by their substrings of this length.
const GRAM: usize = 6;

/// A substring that occurs in more strings than this is close by in any order.
const COMMON: usize = 200;

/// The next string is compared with about this many bytes before it.
const WINDOW: usize = 24_000;

/// Added to the number of substrings, so that one match in a tiny string doesn't count as great similarity.
const BIAS: usize = 20;

/// The indices of `strings` in a new order. Each string is the one that has most in common with those just before it.
pub fn order(strings: &[&[u8]]) -> Vec<usize> {
    let owners = shared_substrings(strings);
    let mut substrings = vec![Vec::new(); strings.len()];
    for (substring, owners) in owners.iter().enumerate() {
        owners.iter().for_each(|owner| substrings[*owner].push(substring));
    }
    // How many strings in the window have each substring, and how many substrings of each string are in the window.
    let (mut in_window, mut matches) = (vec![0_usize; owners.len()], vec![0_usize; strings.len()]);
    let (mut window, mut window_bytes) = (VecDeque::<usize>::new(), 0);
    let mut left: Vec<usize> = (0..strings.len()).collect();
    let mut ordered = Vec::with_capacity(strings.len());
    loop {
        let share = |string: usize| (matches[string] << 12) / (substrings[string].len() + BIAS);
        let Some(best) = (0..left.len()).max_by_key(|at| share(left[*at])) else { return ordered };
        let next = left.swap_remove(best);
        ordered.push(next);
        for &substring in &substrings[next] {
            in_window[substring] += 1;
            if in_window[substring] == 1 {
                owners[substring].iter().for_each(|owner| matches[*owner] += 1);
            }
        }
        window_bytes += strings[next].len();
        while window_bytes > WINDOW
            && let Some(oldest) = window.pop_front()
        {
            window_bytes -= strings[oldest].len();
            for &substring in &substrings[oldest] {
                in_window[substring] -= 1;
                if in_window[substring] == 0 {
                    owners[substring].iter().for_each(|owner| matches[*owner] -= 1);
                }
            }
        }
        window.push_back(next);
    }
}

/// For each substring that a few strings share, the indices of these strings.
fn shared_substrings(strings: &[&[u8]]) -> Vec<Vec<usize>> {
    let mut all: HashMap<&[u8], Vec<usize>> = HashMap::new();
    for (index, string) in strings.iter().enumerate() {
        for substring in string.windows(GRAM) {
            let owners = all.entry(substring).or_default();
            if owners.last() != Some(&index) {
                owners.push(index);
            }
        }
    }
    all.into_values().filter(|owners| (2..=COMMON).contains(&owners.len())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn similar_strings_become_neighbours() {
        let strings = ["the leader proposes", "0123456789 one", "the leader commits", "0123456789 two"];
        assert_eq!(order(&strings.map(str::as_bytes)), [3, 1, 2, 0]);
        assert!(order(&[]).is_empty());
    }
}
