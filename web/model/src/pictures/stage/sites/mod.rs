//! The stage of a deployment. Its servers stay in their sites, also during a partition.

mod boxes;
mod card;
mod routes;
#[cfg(test)]
mod tests;
