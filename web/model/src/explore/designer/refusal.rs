//! Why a change, a file or an address was refused.

use crate::route::deployments::LinkError;
use crate::texts::{Texts, deployments};
use zebu_config_file::ImportError;
use zebu_core::sim::deployment::DeploymentError;

#[derive(Debug, PartialEq)]
pub enum Refusal {
    NotAWholeNumber,
    NotATime,
    DamagedLink,
    UnreadableFile,
    NoDeployment,
    /// The message of the JSON reader.
    Json(String),
    Configuration(ImportError),
    Deployment(DeploymentError),
}

impl Refusal {
    pub fn describe(&self, texts: &Texts) -> String {
        match self {
            Self::NotAWholeNumber => texts.t("designer.refused.number"),
            Self::NotATime => texts.t("designer.refused.time"),
            Self::DamagedLink => texts.t("designer.refused.link"),
            Self::UnreadableFile => texts.t("designer.refused.unreadable"),
            Self::NoDeployment => texts.t("designer.refused.no-deployment"),
            Self::Json(reason) => texts.fill("designer.refused.json", &[("reason", reason)]),
            Self::Configuration(error) => of_configuration(texts, error),
            Self::Deployment(error) => deployments::refusal(texts, error),
        }
    }
}

fn of_configuration(texts: &Texts, error: &ImportError) -> String {
    match error {
        ImportError::NeedsDynamicFile => texts.t("designer.refused.dynamic-file"),
        ImportError::NotAConfiguration => texts.t("designer.refused.no-configuration"),
        ImportError::SeveralConfigurations => texts.t("designer.refused.several"),
        ImportError::TooLarge => texts.t("designer.refused.too-large"),
        ImportError::Invalid(reason) => texts.fill("designer.refused.invalid", &[("reason", reason)]),
        ImportError::Deployment(error) => deployments::refusal(texts, error),
    }
}

impl From<DeploymentError> for Refusal {
    fn from(error: DeploymentError) -> Refusal {
        Refusal::Deployment(error)
    }
}

impl From<LinkError> for Refusal {
    fn from(error: LinkError) -> Refusal {
        match error {
            LinkError::Damaged => Refusal::DamagedLink,
            LinkError::Deployment(error) => Refusal::Deployment(error),
        }
    }
}
