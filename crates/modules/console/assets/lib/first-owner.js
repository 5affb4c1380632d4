// The page of the link that `stanchion serve` prints for a new shop.
import { newPasswordFields, newPasswordIn, startSession } from "./account.js";
import { api, hasStatus, person } from "./api.js";
import { h } from "./dom.js";
import { field, form, input, submitButton } from "./forms.js";
import { card, empty, page, toast } from "./ui.js";

/** @param {string} token @param {() => unknown} done */
export async function firstOwnerPage(token, done) {
  try {
    await api.post("/v1/first-owner/check", { body: { token }, key: "" });
  } catch (error) {
    if (!hasStatus(error, 404)) throw error;
    return page(
      { title: "Welcome" },
      empty({
        icon: "key",
        title: "This link is no longer valid",
        text: [
          "It ended when its server stopped, or when the shop got a person or an API key. Use the link that the running server has printed, sign in, or create an owner with ",
          h("code", {}, "stanchion people invite"),
          ".",
        ],
      }),
    );
  }
  /** @param {Values} values */
  async function submit(values) {
    const { name, email } = values;
    const body = { token, name, email, new_password: newPasswordIn(values) };
    await startSession(() => api.post("/v1/first-owner", { body, key: "" }));
    toast(`Account created. Next time, sign in as ${person()?.email}.`);
    await done();
  }
  const name = input("name", { required: true, autocomplete: "name" });
  const email = input("email", {
    required: true,
    inputmode: "email",
    autocomplete: "username",
  });
  return page(
    {
      title: "Create your account",
      subtitle: "You will be this shop’s owner, and can then invite your team.",
    },
    card(
      {},
      form(
        submit,
        [
          h(
            "div",
            { class: "columns" },
            field("Name", name),
            field("Email", email),
          ),
          h("div", { class: "columns" }, newPasswordFields()),
        ],
        submitButton("Create and sign in"),
      ),
    ),
  );
}
