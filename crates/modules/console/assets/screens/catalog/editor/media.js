// The images of a product, and the choice of those that show a variant. Like every other change on the page, they wait for Save.
import { api, can, send } from "../../../lib/api.js";
import { fill, h } from "../../../lib/dom.js";
import { field, formDialog, input, select } from "../../../lib/forms.js";
import { framed, thumbnail } from "../../../lib/thumbnail.js";
import { button, card, explain, toastError } from "../../../lib/ui.js";
import { acceptFiles, filePicker } from "../files.js";
import { loadProduct, someOf } from "../product.js";
import { follow } from "./controls.js";
import { toAcceptedFormat } from "./convert.js";
import { imageIds } from "./draft.js";

/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {import("./draft.js").Photo} Photo */

const POLL_MS = 1000;

/** @param {Photo | undefined} photo */
export const preview = (photo) =>
  photo?.url ? framed(photo.url) : thumbnail(photo?.image, 150);

/** @param {View} view @param {Draft} draft */
export function mediaCard(view, draft) {
  const tiles = h("div", { class: "media" });
  /** @type {WeakMap<Photo, HTMLElement>} A frame is kept, so that its image does not load again after each change. */
  const frames = new WeakMap();
  /** @type {Photo | undefined} */
  let dragged;

  /** @param {Photo} photo @param {number} index */
  function tile(photo, index) {
    const name = `image ${index + 1}`;
    const frame =
      frames.get(photo) ??
      h("div", { draggable: String(can("catalog:write")) }, preview(photo));
    frames.set(photo, frame);
    frame.ondragstart = () => void (dragged = photo);
    frame.ondragend = () => void (dragged = undefined);
    frame.ondrop = () => {
      if (dragged) draft.movePhoto(dragged, index);
      dragged = undefined;
    };
    const caption = input("", {
      value: photo.alt,
      maxlength: 1000,
      placeholder: "Caption",
      "aria-label": `Caption of ${name}`,
    });
    caption.oninput = () => (photo.alt = caption.value);
    const small = { iconOnly: true, small: true };
    const owners = draft.kept.filter(({ photos }) => photos.includes(photo));
    return h(
      "div",
      {},
      frame,
      h(
        "div",
        { class: "row" },
        button(
          `Move ${name} earlier`,
          () => draft.movePhoto(photo, index - 1),
          { ...small, icon: "left", disabled: index === 0 },
        ),
        button(`Move ${name} later`, () => draft.movePhoto(photo, index + 1), {
          ...small,
          icon: "right",
          disabled: photo === draft.photos.at(-1),
        }),
        button(`Remove ${name}`, () => draft.removePhoto(photo), {
          ...small,
          icon: "trash",
        }),
      ),
      caption,
      photo.image?.state === "failed" &&
        h(
          "small",
          { class: "bad toned" },
          "Could not be processed. Add it again to retry.",
        ),
      owners.length > 0 &&
        h(
          "small",
          { class: "muted" },
          `Shows ${someOf(owners.map(draft.label), 3)}`,
        ),
    );
  }
  follow(draft, "rows", () => fill(tiles, draft.photos.map(tile)));

  async function showProcessed() {
    const pending = draft.photos.filter(
      ({ image }) => image?.state === "pending",
    );
    if (!draft.stored || pending.length === 0) return;
    const { images } = await loadProduct(draft.stored.id, view.signal);
    for (const photo of pending) {
      photo.image = images.find(({ id }) => id === photo.id);
      if (photo.image?.state !== "pending")
        frames.get(photo)?.replaceChildren(preview(photo));
    }
  }
  // A failed poll needs no message: the next one follows, and the banner reports a lost connection.
  view.poll(POLL_MS, () => showProcessed().catch(() => {}));

  /** @param {Photo} photo @param {Blob} blob */
  function showFile(photo, blob) {
    if (view.signal.aborted) return;
    const url = URL.createObjectURL(blob);
    view.signal.addEventListener("abort", () => URL.revokeObjectURL(url));
    photo.url = url;
    frames.get(photo)?.replaceChildren(preview(photo));
  }

  /** Files are converted one at a time, because a decoded photo can take hundreds of megabytes. */
  let lastConversion = Promise.resolve();
  /** @param {File[]} files */
  function receive(files) {
    for (const file of files) {
      // The photo joins the draft at once, so that saving during its conversion does not leave it out.
      const content = lastConversion.then(() => toAcceptedFormat(file));
      /** @type {Photo} */
      const photo = { file: { name: file.name, content }, alt: "" };
      draft.photos.push(photo);
      lastConversion = content.then(
        (blob) => showFile(photo, blob),
        (error) => {
          draft.removePhoto(photo);
          toastError(error);
        },
      );
    }
    draft.changed("rows");
  }
  if (!can("catalog:write"))
    return draft.photos.length > 0 && card({ title: "Images" }, tiles);
  const picker = filePicker(
    "Drop images here, or choose files",
    { accept: "image/*", multiple: true },
    receive,
  );
  const subtitle =
    "The first one stands for the product. Captions are for screen readers and search engines.";
  return acceptFiles(
    card({ title: "Images", subtitle }, tiles, picker),
    receive,
  );
}

/** Asks which images show a variant, or all variants that share one of its values. @param {Draft} draft @param {import("./draft.js").Row} row */
export async function pickPhotos(draft, row) {
  const scopes = [
    { label: `Only ${draft.label(row)}`, rows: [row] },
    ...[...row.choices].map(([option, value]) => ({
      label: `${option.name}: ${value.text}`,
      rows: draft.kept.filter(({ choices }) => choices.get(option) === value),
    })),
  ].filter(({ rows }, index) => index === 0 || rows.length > 1);
  const scope = select(
    "scope",
    Object.fromEntries(scopes.map(({ label }) => label).entries()),
  );
  const boxes = draft.photos.map((photo, index) =>
    h(
      "label",
      {},
      preview(photo),
      h(
        "span",
        { class: "check" },
        h("input", {
          type: "checkbox",
          name: `photo/${index}`,
          checked: row.photos.includes(photo),
        }),
        `Image ${index + 1}`,
      ),
    ),
  );
  /** @param {Values} values */
  function submit(values) {
    const photos = draft.photos.filter((_, index) => values[`photo/${index}`]);
    for (const row of scopes[scope.selectedIndex].rows) row.photos = photos;
  }
  const isChosen = await formDialog(
    {
      title: `Images of ${draft.label(row)}`,
      action: "Choose",
      wide: true,
      submit,
    },
    h("div", { class: "media" }, boxes),
    scopes.length > 1 && field("Use them for", scope),
  );
  if (isChosen) draft.changed("rows");
}

/** Uploads, captions and orders the images of a product that was just saved. Returns a message for each step that has failed.
 * @param {Draft} draft @param {import("../product.js").Product} saved @param {string} actionKey */
export async function savePhotos(draft, saved, actionKey) {
  /** @type {string[]} */
  const failures = [];
  /** @param {string} what @param {Promise<unknown>} step */
  const attempt = (what, step) =>
    step.catch((error) => failures.push(`${what}: ${explain(error)}`));
  const added = draft.photos.filter(({ id }) => !id);

  for (const photo of draft.photos) {
    const { id, alt, file, image } = photo;
    if (!id)
      await attempt(
        `${file?.name ?? "An image"} could not be added`,
        upload(photo, saved.id, actionKey),
      );
    else if (image && alt !== (image.alt ?? ""))
      await attempt(
        `The caption “${alt}” could not be saved`,
        api.patch("/v1/images/{id}", {
          path: { id },
          body: { alt: alt || null },
          actionKey,
        }),
      );
  }
  if (draft.hasMovedPhotos)
    await attempt(
      "The images could not be ordered",
      saveOrder(draft, saved.id, actionKey),
    );

  const bySku = new Map(
    saved.variants.map((variant) => [variant.sku, variant]),
  );
  const variants = draft.kept.flatMap(({ cells, photos }) => {
    const variant = bySku.get(cells.sku.trim().normalize());
    if (!variant || !photos.some((photo) => added.includes(photo))) return [];
    return [
      { id: variant.id, version: variant.version, image_ids: imageIds(photos) },
    ];
  });
  if (variants.length > 0)
    await attempt(
      "The variants did not get their images",
      api.patch("/v1/products/{product}", {
        path: { product: saved.id },
        body: { variants },
        ifMatch: "*",
        actionKey,
      }),
    );
  return failures;
}

/** A duplicate has no files, so it gets the largest renditions of the original product.
 * @param {Photo} photo @param {string} product @param {string} actionKey */
async function upload(photo, product, actionKey) {
  const key = photo.image?.url?.split("/").at(-1) ?? "";
  const file =
    (await photo.file?.content) ??
    (await (await send("get", "/media/{key}", { path: { key } })).blob());
  const { image_id } = await api.post("/v1/products/{product}/images", {
    path: { product },
    query: { alt: photo.alt },
    actionKey,
    body: new Blob([file], { type: "application/octet-stream" }),
  });
  photo.id = image_id;
}

/** @param {Draft} draft @param {string} product @param {string} actionKey */
async function saveOrder(draft, product, actionKey) {
  const { images } = await loadProduct(product);
  const wanted = imageIds(draft.photos).filter((id) =>
    images.some((image) => image.id === id),
  );
  // Moving an image shifts the others, so all that follow the first difference need their position.
  const first = wanted.findIndex(
    (id, index) => id !== images[index].id || index !== images[index].position,
  );
  for (const [position, id] of wanted.entries())
    if (first >= 0 && position >= first)
      await api.patch("/v1/images/{id}", {
        path: { id },
        body: { position },
        actionKey,
      });
}
