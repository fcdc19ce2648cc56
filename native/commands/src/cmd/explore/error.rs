//! Why there is no report.

use std::path::{Path, PathBuf};
use zebu_core::explore::ExploreError;
use zebu_core::id::ServerId;
use zebu_core::sim::deployment::{DeploymentError, Preset};
use zebu_scenario_file::import::ImportError;
use zebu_server::support::files::FileError;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("{path}: {error}", path = path.display())]
    About { path: PathBuf, error: Box<Error> },
    #[error("there is no such file or preset; the presets are {}", preset_names())]
    NotFound,
    #[error(transparent)]
    File(#[from] FileError),
    #[error("the file is larger than 2 MB, so it is neither a zoo.cfg nor a deployment")]
    TooLarge,
    #[error("the file that dynamicConfigFile names in line {0} doesn't exist; copy it into the folder of this file")]
    NoDynamicFile(usize),
    #[error(transparent)]
    Import(#[from] ImportError),
    #[error("{0} `zebu explore two-sites --print-deployment` prints an example")]
    Json(String),
    #[error("can't write the deployment: {0}")]
    Encode(#[from] serde_json::Error),
    #[error("this scenario has no \"deployment\"; add one, or use `zebu scenario run`")]
    NoDeployment,
    #[error("server {0} is in no site; add it to a --site")]
    WithoutSite(ServerId),
    #[error("--round-trip has no effect with only one site; name the sites with --site, or use --local-round-trip")]
    OneSite,
    #[error(transparent)]
    Deployment(#[from] DeploymentError),
    #[error(transparent)]
    Explore(#[from] ExploreError),
    #[error("--survive names failures that aren't tried; use `given` with --fault, and the other values without it")]
    NotTried,
    #[error("{0}")]
    Output(String),
}

impl Error {
    /// Adds the file or preset, unless the message has it.
    pub fn about(self, path: &Path) -> Error {
        match self {
            Error::File(_) | Error::Import(ImportError::Invalid(_)) => self,
            error => Error::About { path: path.into(), error: Box::new(error) },
        }
    }
}

fn preset_names() -> String {
    Vec::from_iter(Preset::ALL.iter().map(|preset| preset.name())).join(", ")
}
