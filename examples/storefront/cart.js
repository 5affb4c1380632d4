// The cart lives in the browser. Its page gets names, prices and availability in one request, and `server.js` checks it out.
import { get } from "./api.js";
import { AVAILABILITY, h, photo, price, productLink } from "./elements.js";
import { decimalPlaces, money, toDecimal } from "./money.js";

const read = () => JSON.parse(localStorage.cart ?? '{"lines": []}');

// Each changed cart is a new order. An unchanged one keeps its id, so that its checkout can be repeated.
function write(lines) {
  localStorage.cart = JSON.stringify({ order: crypto.randomUUID(), lines });
  showCount();
}

export function showCount() {
  const count = read().lines.reduce((sum, line) => sum + line.quantity, 0);
  document.querySelector(".cart-link").textContent = count > 0 ? `Cart (${count})` : "Cart";
}

export function addToCart(sku) {
  const { lines } = read();
  const line = lines.find((it) => it.sku === sku);
  if (line) line.quantity += 1;
  write(line ? lines : [...lines, { sku, quantity: 1 }]);
}

export async function cart() {
  const skus = read().lines.map((line) => ["sku", line.sku]);
  const { items } = skus.length > 0 ? await get(`/v1/availability?${new URLSearchParams([...skus, ["details", true]])}`) : { items: [] };
  const offers = new Map(items.map((offer) => [offer.sku, offer]));
  const page = h("section", { class: "cart" });

  function show(message) {
    const { lines } = read();
    const remove = (sku) => {
      write(lines.filter((line) => line.sku !== sku));
      show();
    };
    const content = lines.length === 0
      ? [h("p", { class: "notice" }, "Your cart is empty.")]
      : [
        h("ul", {}, lines.map((line) => row(line, offers.get(line.sku), remove))),
        h("p", { class: "sum" }, `Total: ${total(lines, offers)}`),
        h("button", { class: "buy", onclick: async (event) => show(await checkout(event.target, offers)) }, "Check out"),
      ];
    page.replaceChildren(h("h1", {}, "Cart"), h("p", { role: "status" }, message), ...content);
  }
  show();
  return page;
}

// A variant that is no longer for sale has no offer.
function row({ sku, quantity }, offer, remove) {
  const options = Object.values(offer?.options ?? {}).join(", ");
  return h("li", {},
    photo(offer?.image, offer?.product.name ?? sku, "80px"),
    h("div", {},
      offer ? h("a", { href: productLink(offer.product, offer) }, offer.product.name) : sku,
      h("p", {}, [options, `Quantity: ${quantity}`, AVAILABILITY[offer?.availability ?? "sold_out"]].filter(Boolean).join(" · "))),
    offer && price(offer),
    h("button", { onclick: () => remove(sku) }, "Remove"));
}

function total(lines, offers) {
  const offered = lines.filter((line) => offers.has(line.sku));
  if (offered.length === 0) return "–";
  const amount = offered.reduce((sum, { sku, quantity }) => sum + offers.get(sku).price.amount * quantity, 0);
  const { decimal, currency } = offers.get(offered[0].sku).price;
  return money(toDecimal(amount, decimalPlaces(decimal)), currency);
}

// Returns the message for the shopper.
async function checkout(button, offers) {
  button.disabled = true;
  const response = await fetch("checkout", { method: "POST", body: localStorage.cart }).catch(() => null);
  if (response?.ok) {
    write([]);
    return "Thank you for your order.";
  }
  if (response?.status !== 409) return "We could not confirm your order. Please try again; you will not buy it twice.";
  // The API would repeat its refusal for the same order, even after a delivery.
  write(read().lines);
  const names = (await response.json()).unavailable.map((sku) => offers.get(sku)?.product.name ?? sku);
  return `Sorry, we do not have enough of: ${names.join(", ")}.`;
}
