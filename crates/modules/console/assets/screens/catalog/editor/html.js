// Converts between untrusted HTML and elements. Both directions rebuild the content from an allowlist, which is that of the server, so
// an edit keeps everything that the server has stored.

const TAGS = new Set(
  `a abbr acronym area article aside b bdi bdo blockquote br caption center cite code col colgroup data dd del details dfn div dl dt em
  figcaption figure footer h1 h2 h3 h4 h5 h6 header hgroup hr i img ins kbd li map mark nav ol p pre q rp rt rtc ruby s samp small span
  strike strong sub summary sup table tbody td th thead time tr tt u ul var wbr`.split(
    /\s+/,
  ),
);
const EMPTY = new Set(["area", "br", "col", "hr", "img", "wbr"]);
/** Elements whose content is not text for readers. Other unknown elements are replaced by their content. */
const HIDDEN = new Set([
  "script",
  "style",
  "title",
  "iframe",
  "noscript",
  "svg",
  "math",
]);
const ATTRIBUTES = new Set(
  "align alt char charoff cite colspan datetime dir headers height href hreflang lang rowspan scope size span src start summary title width".split(
    " ",
  ),
);
const SCHEMES = ["http:", "https:", "mailto:", "tel:"];

/** Tells whether an address is relative or has a harmless scheme. @param {string} url */
export const isSafeUrl = (url) =>
  URL.canParse(url, "https://shop") &&
  SCHEMES.includes(new URL(url, "https://shop").protocol);

/** @typedef {string | { tag: string, attributes: [string, string][], children: Clean[] }} Clean */

/** @param {Node} parent @returns {Clean[]} */
function clean(parent) {
  // In a form, a control named `childNodes` would hide that property.
  /** @type {NodeList} */
  const children = Reflect.get(Node.prototype, "childNodes", parent);
  return [...children].flatMap((node) => {
    if (node instanceof Text) return [node.data];
    if (!(node instanceof Element) || HIDDEN.has(node.localName)) return [];
    // Browsers wrap text in such spans when they join paragraphs.
    const isWrapper =
      node.localName === "span" &&
      !node.hasAttribute("lang") &&
      !node.hasAttribute("title");
    if (!TAGS.has(node.localName) || isWrapper) return clean(node);
    const attributes = [...node.attributes]
      .map(
        ({ name, value }) =>
          /** @type {[string, string]} */ ([
            name.replace(/^data-src$/, "src"),
            value,
          ]),
      )
      .filter(
        ([name, value]) =>
          ATTRIBUTES.has(name) &&
          (!/^(href|src|cite)$/.test(name) || isSafeUrl(value)),
      );
    return [{ tag: node.localName, attributes, children: clean(node) }];
  });
}

/** A parsed document runs no scripts and loads nothing. @param {string} html */
const parse = (html) => new DOMParser().parseFromString(html, "text/html").body;

/** An image becomes a placeholder, because the console loads nothing from other servers. @param {Clean} node @returns {Node} */
function build(node) {
  if (typeof node === "string") return new Text(node);
  const element = document.createElement(node.tag);
  for (const [name, value] of node.attributes)
    element.setAttribute(name === "src" ? "data-src" : name, value);
  if (node.tag === "img")
    element.ariaLabel = element.getAttribute("alt") || "Image";
  element.append(...node.children.map(build));
  return element;
}

/** Builds elements from HTML. @param {string} html */
export const toNodes = (html) => clean(parse(html)).map(build);

/** The elements that word processors write as styles, each with its CSS property and the values that turn it on. */
const EMPHASES = [
  {
    tag: "b",
    selector: "b, strong",
    property: "font-weight",
    on: /^(bold|[6-9]00)/,
  },
  {
    tag: "i",
    selector: "i, em",
    property: "font-style",
    on: /^(italic|oblique)/,
  },
];

/** Builds elements from pasted HTML. Google Docs, for example, writes a bold word as `<span style="font-weight:700">`, and wraps the
 * whole text in `<b style="font-weight:normal">`. So this finds out how each piece of text looks, and gives it plain `b` and `i` elements.
 * @param {string} html */
export function fromClipboard(html) {
  // The content security policy would block the styles even in a parsed document.
  const body = parse(
    html
      .replaceAll(/<style\b[^]*?(<\/style>|$)/gi, "")
      .replaceAll(/<[a-z][^<>]*>/gi, (tag) =>
        tag.replace(/\sstyle=/i, " data-style="),
      ),
  );
  const { style } = document.createElement("span");
  for (const { tag, selector, property, on } of EMPHASES) {
    /** @param {Node} node @param {boolean} isOn Whether its parent has this emphasis. */
    function rewrite(node, isOn) {
      if (node instanceof Text && isOn && node.data.trim()) {
        const wrapper = document.createElement(tag);
        node.replaceWith(wrapper);
        wrapper.append(node);
      }
      // A form's controls can hide its methods.
      if (!(node instanceof Element) || node instanceof HTMLFormElement) return;
      style.cssText = node.getAttribute("data-style") ?? "";
      const value = style.getPropertyValue(property);
      const isEmphasis = node.matches(selector);
      for (const child of [...node.childNodes])
        rewrite(
          child,
          value && value !== "inherit" ? on.test(value) : isOn || isEmphasis,
        );
      if (isEmphasis) node.replaceWith(...node.childNodes);
    }
    rewrite(body, false);
  }
  const nodes = withoutIndentation(clean(body), true);
  // LibreOffice puts even one word into a paragraph, at which Firefox would break the line.
  const [first] = nodes;
  const isOneParagraph =
    nodes.length === 1 && typeof first !== "string" && first.tag === "p";
  return (isOneParagraph ? first.children : nodes).map(build);
}

/** @param {Clean} node */
const isBlock = (node) =>
  typeof node !== "string" &&
  /^(p|div|h\d|[ou]l|li|blockquote|table|thead|tbody|tr|td|th)$/.test(node.tag);

/** Word processors wrap and indent their HTML. In an editor, that would become spaces and empty paragraphs.
 * @param {Clean[]} nodes @param {boolean} isInBlock @returns {Clean[]} */
function withoutIndentation(nodes, isInBlock) {
  const isEdge = (/** @type {number} */ index) =>
    index in nodes ? isBlock(nodes[index]) : isInBlock;
  return nodes
    .map((node, index) => {
      if (typeof node !== "string") {
        if (node.tag === "pre") return node;
        const children = withoutIndentation(node.children, isBlock(node));
        return { ...node, children };
      }
      const lines = node.split(/\n[\n\t ]*/);
      if (isEdge(index - 1) && !lines[0]) lines.shift();
      if (isEdge(index + 1) && !lines.at(-1)) lines.pop();
      return lines.join(" ");
    })
    .filter((node) => node !== "");
}

/** Writes the content of an element as HTML. @param {Element} element */
export function toHtml(element) {
  const escape = (/** @type {string} */ text) =>
    text.replaceAll(/[&<>"]/g, (char) => `&#${char.charCodeAt(0)};`);
  /** @param {Clean} node @returns {string} */
  function write(node) {
    if (typeof node === "string") return escape(node);
    const start = `<${node.tag}${node.attributes.map(([name, value]) => ` ${name}="${escape(value)}"`).join("")}>`;
    if (EMPTY.has(node.tag)) return start;
    const content = node.children.map(write).join("");
    // Chromium puts a new list inside its paragraph, which HTML cannot express.
    const hasList = node.children.some(
      (child) => typeof child !== "string" && /^[ou]l$/.test(child.tag),
    );
    return node.tag === "p" && hasList
      ? content
      : `${start}${content}</${node.tag}>`;
  }
  return clean(element).map(write).join("");
}
