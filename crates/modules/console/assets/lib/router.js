// Every view has a URL of the form `#/screen/segment?filter=value`. Leaving a view cancels its requests and timers.
import { Problem, queryString } from "./api.js";

/** Builds the URL of a view: `href(["jobs", id], { state: "dead" })`. @param {string[]} segments @param {Query} [query] */
export const href = (segments, query = {}) =>
  `#/${segments.map(encodeURIComponent).join("/")}${queryString(query)}`;

/** Opens a view. @param {string[]} segments @param {Query} [query] */
export const go = (segments, query) => location.assign(href(segments, query));

/** Whether an `import()` has failed. A browser remembers that until the page is reloaded. */
export let needsReload = false;

/** Waits for code that is loaded on demand: `await downloaded(import("./editor.js"))`.
 * @template Module @param {Promise<Module>} module */
export async function downloaded(module) {
  try {
    return await module;
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    needsReload = true;
    throw new Problem(0, {
      title: "No connection",
      detail: "The screen could not be loaded.",
    });
  }
}

/** One visit of a URL. */
export class View {
  /** @param {AbortSignal} signal Aborted when the user leaves. @param {() => unknown} reload Renders the URL again. */
  constructor(signal, reload) {
    const url = new URL(`http://console/${location.hash.replace(/^#\/*/, "")}`);
    const [screen = "", ...path] = url.pathname
      .split("/")
      .filter(Boolean)
      .map(decodeSegment);
    this.screen = screen;
    /** The segments after the name of the screen. */
    this.path = path;
    this.query = url.searchParams;
    this.signal = signal;
    this.reload = reload;
    /** The position at which the view opens. */
    this.scrollY = 0;
  }

  /** Changes filters in the address bar, without rendering the view again. @param {Query} changes */
  setQuery(changes) {
    if (this.signal.aborted) return;
    const current = Object.fromEntries(
      [...this.query.keys()].map((name) => [name, this.query.getAll(name)]),
    );
    this.query = new URLSearchParams(queryString({ ...current, ...changes }));
    history.replaceState(
      null,
      "",
      href([this.screen, ...this.path], { ...current, ...changes }),
    );
  }

  /** Runs a task again and again, with a pause between the runs, while the view is open and its tab is visible.
   * @param {number} ms @param {() => unknown} task */
  poll(ms, task) {
    const run = async () => {
      if (this.signal.aborted) return;
      try {
        if (!document.hidden) await task();
      } finally {
        setTimeout(run, ms);
      }
    };
    setTimeout(run, ms);
  }
}

/** @param {string} segment */
function decodeSegment(segment) {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;
  }
}
