//! The stage of a deployment. Its servers stay in their sites, also during a partition.

mod boxes;
mod routes;
mod server;
#[cfg(test)]
mod tests;
