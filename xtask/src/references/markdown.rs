//! What a Markdown file refers to, and what others can refer to in it.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use pulldown_cmark::{Event, LinkType, Options, Parser, Tag, TagEnd};
use regex_lite::Regex;

/// Links and prose have the numbers of their lines.
#[derive(Default)]
pub struct Markdown {
    pub links: Vec<(usize, String)>,
    /// The text outside code blocks. Code spans keep their backticks.
    pub prose: Vec<(usize, String)>,
    /// Those that GitHub makes from headings, and those of HTML tags.
    pub anchors: BTreeSet<String>,
}

impl Markdown {
    pub fn read(text: &str) -> Markdown {
        let line = |offset: usize| text[..offset].matches('\n').count() + 1;
        let parser = Parser::new_ext(text, Options::ENABLE_TABLES);
        let definitions = parser.reference_definitions().iter();
        let links = definitions.map(|(_, link)| (line(link.span.start), link.dest.to_string())).collect();

        let (mut page, mut heading, mut is_code) = (Markdown { links, ..Markdown::default() }, String::new(), false);
        for (event, range) in pulldown_cmark::TextMergeWithOffset::new(parser.into_offset_iter()) {
            match event {
                Event::Start(Tag::Link { link_type: LinkType::Inline, dest_url, .. } | Tag::Image { dest_url, .. }) => {
                    page.links.push((line(range.start), dest_url.into_string()));
                }
                Event::Start(Tag::CodeBlock(_)) | Event::End(TagEnd::CodeBlock) => is_code = !is_code,
                Event::Start(Tag::Heading { .. }) => heading.clear(),
                Event::End(TagEnd::Heading(_)) => page.add_heading(&heading),
                Event::Text(words) | Event::Code(words) if !is_code => {
                    heading.push_str(&words);
                    page.prose.push((line(range.start), text[range].into()));
                }
                Event::Html(html) | Event::InlineHtml(html) => page.add_html(line(range.start), &html),
                _ => {}
            }
        }
        page
    }

    fn add_heading(&mut self, heading: &str) {
        let is_kept = |c: &char| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_');
        let anchor = heading.to_lowercase().chars().filter(is_kept).collect::<String>().replace(' ', "-");

        // GitHub numbers headings with the same text.
        let numbered = (1..).map(|number| format!("{anchor}-{number}"));
        let free = std::iter::once(anchor.clone()).chain(numbered).find(|anchor| !self.anchors.contains(anchor));
        self.anchors.extend(free);
    }

    fn add_html(&mut self, line: usize, html: &str) {
        static ATTRIBUTE: LazyLock<Regex> =
            LazyLock::new(|| super::pattern(r#"\b(href|src|srcset|id|name)="([^"\s]+)"#));
        for captures in ATTRIBUTE.captures_iter(html) {
            match &captures[1] {
                "id" | "name" => _ = self.anchors.insert(captures[2].into()),
                _ => self.links.push((line, captures[2].into())),
            }
        }
    }
}
