// A user of the console in Chromium, for the journeys and the screenshots.
const assert = require("node:assert/strict");
const { execSync } = require("node:child_process");
const { setTimeout: sleep } = require("node:timers/promises");
const { chromium } = require("playwright-core");

const DEADLINE_MS = 60_000;
/** Markup that sets `window.injected` if it ever becomes elements. */
const HOSTILE = `"><img src=x onerror=top.injected=1><script>top.injected=1</script>`;

/** Runs in the page. A field counts once until the user edits another, and a checkbox counts as its click. */
function reportEfforts() {
  let edited;
  addEventListener("pointerdown", () => reportEffort("clicks"), true);
  addEventListener(
    "input",
    ({ target }) => {
      if (target === edited || target.matches("[type=checkbox], [type=radio]"))
        return;
      edited = target;
      reportEffort("fields");
    },
    true,
  );
}

class User {
  /** Uncaught exceptions, violations of the content security policy, and unexpected questions. */
  faults = [];
  expectsQuestion = false;

  /** Runs `action` with a user of the server at `base`, and fails if the page had a fault. */
  static async run({ base, key, ...options }, action) {
    const browser = await chromium.launch({
      executablePath: execSync("command -v chromium", {
        encoding: "utf8",
      }).trim(),
    });
    const page = await browser.newPage({
      locale: "en-US",
      reducedMotion: "reduce",
      ...options,
    });
    const user = Object.assign(new User(), { base, key, page });
    try {
      await user.watch();
      await action(user);
      assert.deepEqual(user.faults, []);
    } catch (error) {
      console.error(
        user.faults,
        page.url(),
        await page.locator("body").innerText(),
      );
      throw error;
    } finally {
      await browser.close();
    }
  }

  async watch() {
    this.page.setDefaultTimeout(DEADLINE_MS);
    // Chromium can miss a request just after the first route is added or the last one is removed. This one keeps the interception on.
    await this.page.context().route("**/never", (route) => route.abort());
    this.page.on("pageerror", (error) => this.faults.push(error));
    this.page.on("dialog", (question) => {
      if (this.expectsQuestion) return;
      this.faults.push(
        `unexpected question: ${question.type()} ${question.message()}`,
      );
      return question.accept();
    });
    await this.page.exposeFunction("reportViolation", (violation) =>
      this.faults.push(violation),
    );
    await this.page.exposeFunction(
      "reportEffort",
      (kind) => this.effort && this.effort[kind]++,
    );
    await this.page.addInitScript(reportEfforts);
    // Each step first waits for the next screen. Otherwise it could find its text or its button on the previous one.
    await this.page.addLocatorHandler(
      this.page.locator("#view[aria-busy]"),
      async () => {},
    );
    await this.page.addInitScript(() =>
      addEventListener("securitypolicyviolation", (it) =>
        reportViolation(`${it.violatedDirective}: ${it.blockedURI}`),
      ),
    );
  }

  /** Calls the API with the admin key, like another operator, and returns the JSON of the successful response. */
  async api(method, route, body, extraHeaders) {
    const type =
      method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const headers = {
      authorization: `Bearer ${this.key}`,
      "content-type": type,
      ...((method === "PATCH" ||
        (/^\/v1\/(products|variants)\//.test(route) &&
          method === "DELETE")) && {
        "if-match": "*",
      }),
      ...(route.endsWith("/fulfill") && {
        "idempotency-key": crypto.randomUUID(),
      }),
      ...extraHeaders,
    };
    const response = await fetch(new URL(route, this.base), {
      method,
      headers,
      body: JSON.stringify(body),
    });
    const text = await response.text();
    assert.ok(response.ok, `${method} ${route}: ${text}`);
    return text && JSON.parse(text);
  }

  /** Creates a paid order, which is not shipped yet. */
  async order(sku, quantity, reference) {
    const { id } = await this.api("POST", "/v1/reservations", {
      lines: [{ sku, quantity }],
      reference,
    });
    return this.api("POST", `/v1/reservations/${id}/confirm`, {});
  }

  /** Lets the next request for a URL reach the server, and drops its response. */
  loseResponse = (url) =>
    this.page.route(url, (route) => route.fetch().then(() => route.abort()), {
      times: 1,
    });

  /** Repeats a GET until `find` returns something, and returns that. */
  async until(route, find) {
    for (
      const end = Date.now() + DEADLINE_MS;
      Date.now() < end;
      await sleep(100)
    ) {
      const found = find(await this.api("GET", route));
      if (found) return found;
    }
    assert.fail(`${route} never had ${find}`);
  }

  async signIn(key = this.key) {
    await this.page.goto(`${this.base}/#key=${key}`);
    // On a phone, the button is in the closed menu.
    await this.page.getByLabel("Sign out").waitFor({ state: "attached" });
  }

  open = (view) => this.page.goto(`${this.base}/#/${view}`);
  button = (name, within = this.page) =>
    within.getByRole("button", { name, exact: true });
  link = (name) => this.page.getByRole("link", { name, exact: true });
  row = (hasText) => this.page.getByRole("row").filter({ hasText });
  press = (name, within) => this.button(name, within).click();
  sees = (text, within = this.page) =>
    within.getByText(text).filter({ visible: true }).first().waitFor();

  get dialog() {
    return this.page.getByRole("dialog").last();
  }

  /** Types key by key, because a browser may drop or change keystrokes, which setting the value would hide. */
  async fill(values) {
    for (const [label, value] of Object.entries(values)) {
      const control = this.page.getByLabel(label, { exact: true }).last();
      await control.clear();
      await control.pressSequentially(String(value));
    }
  }

  /** Types into whatever has the focus. `\t` is the Tab key, and `\n` is Enter. */
  async types(keys) {
    for (const [index, text] of keys.split("\t").entries()) {
      if (index > 0) await this.page.keyboard.press("Tab");
      await this.page.keyboard.type(text);
    }
  }

  /** Runs an action at which the browser must ask whether to discard the input, and answers with `accept` or `dismiss`. */
  async answers(answer, action) {
    this.expectsQuestion = true;
    await Promise.all([
      this.page.waitForEvent("dialog").then((question) => question[answer]()),
      action(),
    ]);
    this.expectsQuestion = false;
  }

  /** Fills and submits the open dialog, and waits until it has closed. */
  async confirm(action, values = {}) {
    const dialog = await this.dialog.elementHandle();
    await this.fill(values);
    await this.press(action, this.dialog);
    await dialog.waitForElementState("hidden");
  }

  /** Waits for a bulk action's button and then for its list of products. That list moves the button, so an earlier click could miss. */
  async seesPreview(action) {
    await this.button(action, this.dialog).waitFor();
    await this.dialog.locator(".previewed table").waitFor();
  }

  /** Runs an action that saves the product page, and waits until the page shows the saved product. */
  async saves(action = () => this.press("Save changes")) {
    const form = await this.page.locator(".product-form").elementHandle();
    await action();
    await form.waitForElementState("hidden");
    await this.button("Save changes").waitFor();
  }

  /** Returns the variant with this SKU. */
  variant = async (sku) =>
    (await this.api("GET", `/v1/variants?sku=${sku}`)).items[0];

  /** Pastes a column into a control, as a spreadsheet writes it. */
  async pastes(label, lines) {
    const control = this.page.getByLabel(label, { exact: true });
    await control.click();
    await control.evaluate(
      (element, text) => {
        const clipboardData = new DataTransfer();
        clipboardData.setData("text/plain", text);
        element.dispatchEvent(
          new ClipboardEvent("paste", {
            clipboardData,
            bubbles: true,
            cancelable: true,
          }),
        );
      },
      lines.map((line) => `${line}\r\n`).join(""),
    );
  }

  /** Runs a task, and fails if it takes more clicks or fields than its budget. The page counts, so no step can avoid it. */
  async completes(task, budget, action) {
    const effort = (this.effort = { clicks: 0, fields: 0 });
    await action();
    this.effort = undefined;
    console.log(`${task}: ${effort.clicks} clicks, ${effort.fields} fields`);
    assert.ok(
      effort.clicks <= budget.clicks && effort.fields <= budget.fields,
      `${task} took ${JSON.stringify(effort)}`,
    );
  }

  /** Waits until all regions have loaded. */
  settle = () =>
    this.page.waitForFunction(
      () =>
        document.querySelector("h1") && !document.querySelector(".skeleton"),
    );

  /** The content security policy would stop an injected script, so this also looks for its elements. */
  async assertNoInjection() {
    assert.equal(
      await this.page.evaluate(
        () =>
          window.injected ??
          document.querySelector("img[src=x], body script")?.outerHTML,
      ),
      undefined,
    );
  }

  /** Checks that the files of the first screen have less than 100 kB, compressed. */
  async assertSmallDownload() {
    const sizes = await this.page.evaluate(() =>
      performance
        .getEntries()
        .filter(({ name }) => name.includes("/console/"))
        .map((file) => file.encodedBodySize),
    );
    const bytes = sizes.reduce((sum, size) => sum + size, 0);
    assert.ok(
      bytes > 0 && bytes < 100_000,
      `the first screen has ${bytes} bytes`,
    );
  }

  /** Checks the current view: no injected markup, no serious finding of axe in either theme, and no sideways scrolling on a phone. */
  async audit() {
    const { page } = this;
    await this.settle();
    await this.assertNoInjection();
    if (await page.evaluate(() => !window.axe))
      await page.evaluate(require("axe-core").source);
    for (const [colorScheme, rules] of Object.entries({
      dark: { runOnly: ["color-contrast"] },
      light: {},
    })) {
      await page.emulateMedia({ colorScheme });
      const options = {
        iframes: false,
        preload: false,
        resultTypes: ["violations"],
        ...rules,
      };
      const violations = await page.evaluate(
        async (options) => (await axe.run(options)).violations,
        options,
      );
      const serious = violations.filter(
        ({ impact }) => impact === "serious" || impact === "critical",
      );
      const findings = serious.flatMap(({ id, nodes }) =>
        nodes.map((node) => `${id}: ${node.html}: ${node.failureSummary}`),
      );
      assert.deepEqual(
        findings,
        [],
        `axe in the ${colorScheme} theme: ${findings.join("\n")}`,
      );
    }
    const size = page.viewportSize();
    await page.setViewportSize({ width: 375, height: 700 });
    assert.ok(
      await page.evaluate(
        () => document.documentElement.scrollWidth <= innerWidth,
      ),
      "the page is wider than a phone",
    );
    assert.deepEqual(
      await page.evaluate(() =>
        [...document.querySelectorAll(".table")]
          .filter((table) => table.scrollWidth > table.clientWidth)
          .map((table) => table.textContent),
      ),
      [],
      "a table scrolls sideways on a phone",
    );
    await page.setViewportSize(size);
  }

  /** Waits until the tour of the demo has reached a step. */
  reach = (step) =>
    this.page
      .locator(".steps [aria-current]", { hasText: step })
      .waitFor({ timeout: 3 * DEADLINE_MS });
}

module.exports = { HOSTILE, User };
