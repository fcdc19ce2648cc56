//! Language, title and theme of the pages beside the lab.

use crate::browser;
use zebu_lab_model::texts::Lang;

/// Shows a new page in the stored theme.
pub fn begin(lang: Lang, title: &str) {
    browser::remove_loading();
    set_language(lang, title);
    if let Some(theme) = stored_theme() {
        browser::set_root("data-theme", Some(&theme));
    }
}

/// Changes the language, also for later visits.
pub fn choose_language(lang: Lang, title: &str) {
    set_language(lang, title);
    browser::store("zebu-language", lang.tag());
}

/// Changes between light and dark, also for later visits.
pub fn toggle_theme() {
    let is_dark =
        stored_theme().map_or_else(|| browser::media("(prefers-color-scheme: dark)"), |theme| theme == "dark");
    let theme = if is_dark { "light" } else { "dark" };
    browser::set_root("data-theme", Some(theme));
    browser::store("zebu-theme", theme);
}

fn set_language(lang: Lang, title: &str) {
    browser::set_root("lang", Some(lang.tag()));
    browser::set_title(title);
}

fn stored_theme() -> Option<String> {
    browser::stored("zebu-theme").filter(|theme| theme == "light" || theme == "dark")
}
