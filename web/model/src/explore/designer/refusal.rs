//! Why a change, a file or an address was refused.

use super::invalid;
use crate::lessons::scenario_file::FileError;
use crate::route::deployments::LinkError;
use crate::texts::{Key, Texts, deployments};
use zebu_core::sim::deployment::DeploymentError;
use zebu_scenario_file::Problem;
use zebu_scenario_file::import::ImportError;

#[derive(Debug, PartialEq)]
pub enum EditRefusal {
    NotAWholeNumber,
    NotATime,
    DamagedLink,
    UnreadableFile,
    NoDeployment,
    Json(Problem),
    Configuration(ImportError),
    Deployment(DeploymentError),
}

impl EditRefusal {
    pub fn describe(&self, texts: &Texts) -> String {
        match self {
            Self::NotAWholeNumber => texts.t(Key::DesignerRefusedNumber),
            Self::NotATime => texts.t(Key::DesignerRefusedTime),
            Self::DamagedLink => texts.t(Key::DesignerRefusedLink),
            Self::UnreadableFile => texts.t(Key::DesignerRefusedUnreadable),
            Self::NoDeployment => texts.t(Key::DesignerRefusedNoDeployment),
            Self::Json(problem) => {
                let reason = FileError::Scenario(problem.clone()).describe(texts);
                texts.fill(Key::DesignerRefusedJson, &[("reason", &reason)])
            }
            Self::Configuration(error) => of_configuration(texts, error),
            Self::Deployment(error) => deployments::refusal(texts, error),
        }
    }
}

fn of_configuration(texts: &Texts, error: &ImportError) -> String {
    match error {
        ImportError::NeedsDynamicFile => texts.t(Key::DesignerRefusedDynamicFile),
        ImportError::NotAConfiguration => texts.t(Key::DesignerRefusedNoConfiguration),
        ImportError::SeveralConfigurations => texts.t(Key::DesignerRefusedSeveral),
        ImportError::TooLarge => texts.t(Key::DesignerRefusedTooLarge),
        ImportError::Invalid(reason) => invalid::describe(texts, reason),
        ImportError::Deployment(error) => deployments::refusal(texts, error),
    }
}

impl From<DeploymentError> for EditRefusal {
    fn from(error: DeploymentError) -> EditRefusal {
        EditRefusal::Deployment(error)
    }
}

impl From<LinkError> for EditRefusal {
    fn from(error: LinkError) -> EditRefusal {
        match error {
            LinkError::Damaged => EditRefusal::DamagedLink,
            LinkError::Deployment(error) => EditRefusal::Deployment(error),
        }
    }
}
