// The client of the public API, and the credentials that it sends.

/** An API key, in `sessionStorage`. It is for one tab, where it takes precedence over a session. */
const KEY = "stanchion.key";
/** A person's session, in `localStorage` for all tabs. Its id is useless without the cookie, which scripts cannot read. */
const SESSION = "stanchion.session";
/** Set from a sign-out until the next sign-in. */
const SIGNED_OUT = "stanchion.signed-out";

/** Emits `rejected` when the server refuses the credentials, and `offline` or `online` after each request. */
export const connection = new EventTarget();

/** @type {Schemas["CurrentKey"] | undefined} The caller, if signed in. */
export let caller;

/** A failed request, with the problem details of RFC 9457. The status is 0 if no response arrived. */
export class Problem extends Error {
  /** @param {number} status @param {Partial<Schemas["Problem"]>} details */
  constructor(status, details) {
    const restriction = restrictionOf(details);
    const message =
      restriction?.message ??
      details.detail ??
      details.title ??
      `The server responded with status ${status}.`;
    super(message.charAt(0).toUpperCase() + message.slice(1));
    this.status = status;
    this.title =
      restriction && "mitigation" in details
        ? "Blocked by a mitigation"
        : details.title;
    /** The name of the problem, such as `not-found`. */
    this.kind = details.type?.split(/[/#:]/).at(-1);
    this.errors = details.errors ?? [];
    /** All fields, including those of this kind of problem. */
    this.details = details;
    /** The view in which this key can lift the restriction that has rejected the request. */
    this.remedy = restriction?.remedy;
  }
}

/** Explains a rejection by a mitigation, a switch or a rate limit. They apply to the console as to any other client.
 * @param {Partial<Schemas["Problem"]> & { mitigation?: string, switch?: string, "violated-policies"?: string[] }} details */
function restrictionOf({
  status,
  detail,
  mitigation,
  switch: name,
  "violated-policies": limits,
}) {
  /** @param {string} cause @param {string} verb @param {Schemas["Scope"]} scope @param {string} place @param {string} url */
  const restriction = (cause, verb, scope, place, url) =>
    can(scope)
      ? {
          message: `${cause} You can ${verb} it under ${place}.`,
          remedy: { place, url },
        }
      : { message: `${cause} An operator can ${verb} it.`, remedy: undefined };
  if (status === 503 && mitigation) {
    const effect = name
      ? `has changed the switch “${name}”`
      : "limits requests like this one";
    const cause = `The temporary mitigation “${mitigation}” ${effect}, so nothing was done.`;
    return restriction(
      cause,
      "end",
      "ops",
      "Settings › Mitigations",
      "#/settings/mitigations",
    );
  }
  if (status === 503 && name) {
    const cause = `The switch “${name}” blocks this request.`;
    return restriction(
      cause,
      "change",
      "ops",
      "Settings › Switches",
      "#/settings/switches",
    );
  }
  if (
    status === 429 &&
    limits?.length &&
    !limits[0].startsWith("stanchion.sign-in")
  ) {
    const cause = `The rate limit “${limits[0]}” has rejected this request; ${detail}.`;
    return restriction(
      cause,
      "review",
      "limits:admin",
      "Rate limits",
      `#/limits/${limits[0]}`,
    );
  }
}

/** Tells whether an error is a response with this status. @param {unknown} error @param {number} status */
export const hasStatus = (error, status) =>
  error instanceof Problem && error.status === status;

/** Resolves to `undefined` instead of failing with 404. @template T @param {Promise<T>} request */
export const unlessMissing = (request) =>
  request.catch((error) =>
    hasStatus(error, 404) ? undefined : Promise.reject(error),
  );

/** The scope that includes another one. @type {Record<string, string>} */
const INCLUDED_IN = {
  "catalog:read": "catalog:write",
  "markets:read": "catalog:write",
  "stock:read": "stock:write",
  "jobs:read": "jobs:admin",
};

/** Tells whether a scope is among these, or included in one. @param {string[]} scopes @param {string} scope */
export const grants = (scopes, scope) =>
  scopes.some((own) => own === scope || own === INCLUDED_IN[scope]);

/** Tells whether the caller has a scope. @param {Schemas["Scope"]} scope */
export const can = (scope) => grants(caller?.scopes ?? [], scope);

/** Keeps a key for this tab; `identify` checks it. @param {string} key */
export function useKey(key) {
  sessionStorage.setItem(KEY, key);
  caller = undefined;
}

/** Keeps a new session for all tabs. @param {Schemas["Session"]} session */
export function useSession(session) {
  localStorage.setItem(SESSION, JSON.stringify(session));
  localStorage.removeItem(SIGNED_OUT);
  sessionStorage.removeItem(KEY);
  caller = undefined;
}

/** Replaces the person of the current session. @param {Schemas["Person"]} person */
export const updatePerson = (person) =>
  localStorage.setItem(SESSION, JSON.stringify({ ...storedSession(), person }));

/** Tells whether the last person has signed out. They may still be signed in at the identity provider. */
export const hasSignedOut = () => localStorage.getItem(SIGNED_OUT) !== null;

/** @returns {Partial<Schemas["Session"]>} An ended session keeps its person, so that only the password has to be typed again. */
const storedSession = () => JSON.parse(localStorage.getItem(SESSION) ?? "{}");

export const hasSession = () => Boolean(storedSession().id);

/** Returns the person who is signed in or whose session has ended, unless this tab uses an API key. */
export const person = () =>
  sessionStorage.getItem(KEY) ? undefined : storedSession().person;

/** @param {string} key */
const bearer = (key) => `Bearer ${encodeURI(key)}`;

function authorization() {
  const key = sessionStorage.getItem(KEY);
  if (key) return bearer(key);
  const { id } = storedSession();
  return id && `Session ${id}`;
}

/** Forgets the API key and ends the session. It fails without a connection, because the session would still be valid. */
export async function signOut() {
  sessionStorage.removeItem(KEY);
  if (authorization())
    await api.delete("/v1/session").catch((error) => {
      if (!hasStatus(error, 401)) throw error;
    });
  localStorage.setItem(SIGNED_OUT, "");
  localStorage.removeItem(SESSION);
  caller = undefined;
}

/** Forgets credentials that the server has refused. @param {boolean} wasAsked Whether the user has just declined to sign in. */
function reject(wasAsked) {
  const ended = person();
  if (ended) localStorage.setItem(SESSION, JSON.stringify({ person: ended }));
  sessionStorage.removeItem(KEY);
  caller = undefined;
  connection.dispatchEvent(new CustomEvent("rejected", { detail: wasAsked }));
}

/** @type {(isConfirmation: boolean) => Promise<void>} */
let askForPassword = async () => {};

/** Sets the dialog that requests wait for when they need the password. @param {(isConfirmation: boolean) => Promise<void>} ask */
export function onPasswordNeeded(ask) {
  askForPassword = ask;
}

/** @type {string | undefined} The credentials that `caller` describes. Another tab can replace them. */
let identified;

/** Loads the caller's name and scopes, unless they are known. */
export async function identify() {
  const credential = authorization();
  if (caller && credential === identified) return;
  caller = credential ? await api.get("/v1/keys/current") : undefined;
  identified = credential;
}

/** Encodes query parameters, with the leading `?` if there are any. @param {Query} query */
export function queryString(query) {
  const pairs = Object.entries(query).flatMap(([name, values]) =>
    [values].flat().map((value) => [name, String(value ?? "")]),
  );
  const encoded = new URLSearchParams(
    pairs.filter(([, value]) => value !== ""),
  ).toString();
  return encoded && `?${encoded}`;
}

/**
 * @template [Body=unknown]
 * @typedef {object} Options
 * @property {Record<string, string>} [path] Values for the `{placeholders}` of the route.
 * @property {Query} [query]
 * @property {Body | Blob | FormData} [body] Sent as JSON, unless it is a file or a form.
 * @property {string} [ifMatch] The version to change, from `etagOf`.
 * @property {object} [onceFor] Sends the `Idempotency-Key` of this form or line, so that submitting it again has no second effect.
 * @property {string} [actionKey] From `randomKey`. The requests with the same one are one action in the history.
 * @property {string} [key] Replaces the credentials of this tab. An empty one sends none.
 * @property {AbortSignal} [signal]
 */

export const randomKey = () =>
  crypto.getRandomValues(new Uint32Array(4)).join("-");

/** @type {WeakMap<object, string>} */
const idempotencyKeys = new WeakMap();

/** Sends a request and returns a successful response, or throws a `Problem`. If the session has ended or is too old for the request,
 * the request waits for the password and is sent again, so no screen has to handle that.
 * @param {Method} method @param {string} route @param {Options} [options] @returns {Promise<Response>} */
export async function send(method, route, options = {}) {
  const {
    path = {},
    query = {},
    body,
    ifMatch,
    onceFor,
    actionKey,
    key,
    signal,
  } = options;
  // Signing out needs no password.
  const sender = caller && route !== "/v1/session" ? person() : undefined;
  // One person's change must not be made in another's name.
  const isSenderBack = () =>
    sender && authorization() && person()?.id === sender.id;
  // The URL is relative, so the console also works behind a proxy that adds a prefix.
  const url = `.${route.replaceAll(/{(\w+)}/g, (_, name) => encodeURIComponent(path[name]))}${queryString(query)}`;
  const payload =
    body instanceof Blob || body instanceof FormData
      ? body
      : JSON.stringify(body);
  const credential = key === undefined ? authorization() : key && bearer(key);
  if (onceFor && !idempotencyKeys.has(onceFor))
    idempotencyKeys.set(onceFor, randomKey());

  const headers = new Headers();
  if (credential) headers.set("Authorization", credential);
  if (typeof payload === "string")
    headers.set("Content-Type", "application/json");
  if (ifMatch) headers.set("If-Match", ifMatch);
  if (actionKey) headers.set("Action-Key", actionKey);
  if (onceFor)
    headers.set("Idempotency-Key", idempotencyKeys.get(onceFor) ?? "");

  const init = { method: method.toUpperCase(), headers, body: payload, signal };
  const response = await fetch(url, { ...init, cache: "no-store" }).catch(() =>
    unreachable(signal),
  );
  connection.dispatchEvent(new Event("online"));
  if (response.ok) return response;
  if (
    response.status === 401 &&
    key === undefined &&
    (credential || caller || method !== "get")
  ) {
    if (sender && credential === authorization()) await askForPassword(false);
    if (credential === authorization()) reject(Boolean(sender));
    else if (isSenderBack()) return send(method, route, options);
    throw new Problem(401, {
      title: "Signed out",
      detail:
        "You were signed out, so this did not go through. Try again once you have signed in.",
    });
  }
  const problem = new Problem(
    response.status,
    await response.json().catch(() => ({})),
  );
  if (problem.kind === "reauthentication-required" && sender) {
    if (credential === authorization()) await askForPassword(true);
    if (credential !== authorization() && isSenderBack())
      return send(method, route, options);
  }
  const isReused = problem.kind === "idempotency-key-reused";
  if (isReused)
    problem.message =
      "An earlier attempt with different values may have been saved. Check the result before you submit again.";
  // Only these responses come after the server has looked up the key. Any other leaves the outcome of an earlier attempt unknown.
  const isSettled =
    isReused ||
    (problem.status === 409 &&
      problem.kind &&
      problem.kind !== "idempotency-in-progress");
  if (onceFor && isSettled) idempotencyKeys.delete(onceFor);
  throw problem;
}

/** Throws the error for a request or response that was cut off. @param {AbortSignal} [signal] @returns {never} */
function unreachable(signal) {
  signal?.throwIfAborted();
  connection.dispatchEvent(new Event("offline"));
  throw new Problem(0, {
    title: "No connection",
    detail: "The server cannot be reached.",
  });
}

/** Parses JSON. An integer beyond 2^53 keeps its digits as text and in JSON, if the browser supports that. @param {string} text */
export function parseJson(text) {
  /** @param {string} _ @param {unknown} value @param {{ source?: string }} [context] */
  function keepDigits(_, value, { source = "" } = {}) {
    if (!/^-?\d+$/.test(source) || Number.isSafeInteger(value)) return value;
    return Object.assign(new Number(value), {
      toString: () => source,
      toJSON: () => JSON.rawJSON?.(source),
    });
  }
  // A reviver makes parsing several times slower.
  return JSON.parse(
    text,
    JSON.rawJSON && /(?<![\w."])\d{16}/.test(text) ? keepDigits : undefined,
  );
}

/** @type {WeakMap<object, string>} */
const etags = new WeakMap();

/** Returns the `ETag` of the response that an object came from. @param {object} result */
export const etagOf = (result) => etags.get(result);

/** @template {Method} M @param {M} method
 * @returns {<R extends Route<M>>(route: R, options?: Options<Input<M, R>>) => Promise<Result<M, R>>} */
const jsonMethod = (method) => async (route, options) => {
  const response = await send(method, route, options);
  if (response.status === 204) return undefined;
  const result = await response
    .text()
    .then(parseJson)
    .catch(() => unreachable(options?.signal));
  etags.set(result, response.headers.get("ETag") ?? "");
  return result;
};

/** The JSON routes, typed by the OpenAPI document: `await api.get("/v1/jobs/{id}", { path: { id }, signal })`. */
export const api = {
  get: jsonMethod("get"),
  post: jsonMethod("post"),
  put: jsonMethod("put"),
  patch: jsonMethod("patch"),
  delete: jsonMethod("delete"),
};
