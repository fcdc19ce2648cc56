//! Old names, so that programs that use them still compile.

#[deprecated(note = "renamed to `RecipeCommand`")]
pub type Order = crate::recipe::RecipeCommand;
