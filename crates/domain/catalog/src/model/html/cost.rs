//! Finds out what HTML would cost the parser, before the sanitizer builds its tree.
//!
//! The length of HTML does not bound that cost. In `<p><b a1><b a2><p>x<p>x`, the standard makes
//! the parser reopen both `<b>` in each paragraph, so 57 KB can become 20 million elements. It also
//! searches the open elements for most tags, which takes quadratic time if they are never closed.
//!
//! ammonia cannot be interrupted. So its parser, html5ever, first runs with a sink that only
//! counts, and gets no more tokens once a count is too high.

use std::borrow::Cow;
use std::cell::Cell;
use std::rc::Rc;

use html5ever::tendril::StrTendril;
use html5ever::tokenizer::{
    BufferQueue, Token, TokenSink, TokenSinkResult, Tokenizer, TokenizerOpts,
};
use html5ever::tree_builder::{
    ElementFlags, NodeOrText, QuirksMode, Tracer, TreeBuilder, TreeBuilderOpts, TreeSink,
};
use html5ever::{Attribute, LocalName, QualName, TokenizerResult, local_name, ns};

use super::attributes;

/// Largest number of elements and attributes in the tree. Each takes up to 200 bytes.
const MAX_NODES: usize = 100_000;
/// Largest size by which the attribute values in the tree may exceed the input.
const MAX_COPIED_BYTES: usize = 1 << 20;
/// Steps for a token. They also bound the parse errors, which the sanitizer collects.
const TOKEN_STEPS: usize = 32;
/// Steps for copying, sorting or hashing an attribute.
const ATTRIBUTE_STEPS: usize = 8;
/// Number of bytes that the serializer searches in one step.
const SEARCHED_BYTES: usize = 1_024;

/// Returns the number of steps that parsing takes, where a step is one look at an element or an
/// attribute. Returns `None` if they exceed `max_steps`, or if the tree would be too large.
pub(super) fn parsing_steps(html: &str, max_steps: usize) -> Option<usize> {
    let meter = Meter {
        steps: Cell::new(attributes::comparisons(html)),
        max_steps,
        nodes: Cell::new(0),
        value_bytes: Cell::new(0),
        max_value_bytes: html.len() + MAX_COPIED_BYTES,
        text: Cell::default(),
    };
    if meter.is_exceeded() {
        return None;
    }
    // ammonia parses a fragment in this context, with the default options.
    let context = Node::named(local_name!("div"));
    let builder = TreeBuilder::new_for_fragment(meter, context, None, TreeBuilderOpts::default());
    let tokenizer = Tokenizer::new(MeteredBuilder(builder), TokenizerOpts::default());
    let input = BufferQueue::default();
    input.push_back(html.into());
    // The tokenizer pauses after each script.
    while !matches!(tokenizer.feed(&input), TokenizerResult::Done) {}
    tokenizer.end();
    let meter = &tokenizer.sink.0.sink;
    // At worst, all the text is in one node.
    meter.add_steps(meter.text.get().escaping_steps());
    (!meter.is_exceeded()).then(|| meter.steps.get())
}

/// The size of a text or of an attribute value.
#[derive(Clone, Copy, Default)]
struct TextSize {
    bytes: usize,
    /// Number of `&`, and of characters that start with the same byte as a no-break space.
    stops: usize,
}

impl TextSize {
    fn plus(self, text: &str) -> Self {
        let stops = text.bytes().filter(|byte| matches!(byte, b'&' | 0xC2));
        Self {
            bytes: self.bytes + text.len(),
            stops: self.stops + stops.count(),
        }
    }

    /// At each stop, the serializer searches the rest of the text again.
    fn escaping_steps(self) -> usize {
        self.stops.saturating_mul(self.bytes) / SEARCHED_BYTES
    }
}

/// The part of a node that the parser reads back.
struct Node {
    name: QualName,
    attributes: Cell<usize>,
    is_integration_point: bool,
}

impl Node {
    fn named(name: LocalName) -> Rc<Self> {
        Rc::new(Self {
            name: QualName::new(None, ns!(html), name),
            attributes: Cell::new(0),
            is_integration_point: false,
        })
    }
}

/// A sink that counts the parser's work instead of building a tree.
struct Meter {
    steps: Cell<usize>,
    max_steps: usize,
    nodes: Cell<usize>,
    value_bytes: Cell<usize>,
    max_value_bytes: usize,
    text: Cell<TextSize>,
}

impl Meter {
    fn add_steps(&self, steps: usize) {
        self.steps.set(self.steps.get().saturating_add(steps));
    }

    fn is_exceeded(&self) -> bool {
        self.steps.get() > self.max_steps
            || self.nodes.get() > MAX_NODES
            || self.value_bytes.get() > self.max_value_bytes
    }
}

/// A tree builder that ignores all tokens once its meter is exceeded.
struct MeteredBuilder(TreeBuilder<Rc<Node>, Meter>);

impl TokenSink for MeteredBuilder {
    type Handle = Rc<Node>;

    fn process_token(&self, token: Token, line: u64) -> TokenSinkResult<Rc<Node>> {
        let meter = &self.0.sink;
        if meter.is_exceeded() {
            return TokenSinkResult::Continue;
        }
        meter.add_steps(TOKEN_STEPS);
        if let Token::CharacterTokens(text) = &token {
            meter.text.update(|size| size.plus(text));
        }
        let Token::TagToken(tag) = &token else {
            return self.0.process_token(token, line);
        };
        let search = TagSearch {
            meter,
            name: tag.name.clone(),
            attributes: tag.attrs.len(),
        };
        let result = self.0.process_token(token, line);
        self.0.trace_handles(&search);
        result
    }

    fn end(&self) {
        self.0.end();
    }

    fn adjusted_current_node_present_but_not_in_html_namespace(&self) -> bool {
        self.0
            .adjusted_current_node_present_but_not_in_html_namespace()
    }
}

/// Counts the work for a tag that the sink does not see. The parser compares a formatting tag such
/// as `<b>` with all unclosed ones, and sorts the attributes of both if they have the same name.
struct TagSearch<'a> {
    meter: &'a Meter,
    name: LocalName,
    attributes: usize,
}

impl Tracer for TagSearch<'_> {
    type Handle = Rc<Node>;

    fn trace_handle(&self, node: &Rc<Node>) {
        // An open formatting element is in two of the parser's lists.
        let is_formatting = Rc::strong_count(node) > 1;
        if is_formatting && node.name.local == self.name {
            let attributes = self.attributes + node.attributes.get();
            self.meter.add_steps(attributes * ATTRIBUTE_STEPS);
        }
        self.meter.add_steps(1);
    }
}

impl TreeSink for Meter {
    type Handle = Rc<Node>;
    type Output = ();
    type ElemName<'a> = &'a QualName;

    fn create_element(
        &self,
        name: QualName,
        attributes: Vec<Attribute>,
        flags: ElementFlags,
    ) -> Rc<Node> {
        for attribute in &attributes {
            let size = TextSize::default().plus(&attribute.value);
            self.value_bytes.update(|bytes| bytes + size.bytes);
            self.add_steps(size.escaping_steps());
        }
        self.nodes.update(|nodes| nodes + 1 + attributes.len());
        Rc::new(Node {
            name,
            attributes: Cell::new(attributes.len()),
            is_integration_point: flags.mathml_annotation_xml_integration_point,
        })
    }

    /// Each further `<html>` makes the sanitizer hash the attributes of all earlier ones.
    fn add_attrs_if_missing(&self, target: &Rc<Node>, attributes: Vec<Attribute>) {
        target.attributes.update(|count| count + attributes.len());
        self.add_steps(target.attributes.get() * ATTRIBUTE_STEPS);
    }

    fn elem_name<'a>(&'a self, target: &'a Rc<Node>) -> &'a QualName {
        self.add_steps(1);
        &target.name
    }

    fn same_node(&self, one: &Rc<Node>, other: &Rc<Node>) -> bool {
        self.add_steps(1);
        Rc::ptr_eq(one, other)
    }

    fn is_mathml_annotation_xml_integration_point(&self, target: &Rc<Node>) -> bool {
        target.is_integration_point
    }

    fn get_document(&self) -> Rc<Node> {
        Node::named(LocalName::default())
    }

    fn get_template_contents(&self, _: &Rc<Node>) -> Rc<Node> {
        Node::named(LocalName::default())
    }

    fn create_comment(&self, _: StrTendril) -> Rc<Node> {
        Node::named(LocalName::default())
    }

    fn create_pi(&self, _: StrTendril, _: StrTendril) -> Rc<Node> {
        Node::named(LocalName::default())
    }

    fn append(&self, _: &Rc<Node>, _: NodeOrText<Rc<Node>>) {}

    fn append_based_on_parent_node(&self, _: &Rc<Node>, _: &Rc<Node>, _: NodeOrText<Rc<Node>>) {}

    fn append_before_sibling(&self, _: &Rc<Node>, _: NodeOrText<Rc<Node>>) {}

    fn append_doctype_to_document(&self, _: StrTendril, _: StrTendril, _: StrTendril) {}

    fn remove_from_parent(&self, _: &Rc<Node>) {}

    fn reparent_children(&self, _: &Rc<Node>, _: &Rc<Node>) {}

    fn set_quirks_mode(&self, _: QuirksMode) {}

    fn parse_error(&self, _: Cow<'static, str>) {}

    fn finish(self) {}
}
