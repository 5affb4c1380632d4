// The page of the link that `stanchion serve` prints for a new shop.
import { newPasswordFields, newPasswordIn, startSession } from "./account.js";
import { api, person } from "./api.js";
import { h } from "./dom.js";
import { field, form, input, submitButton } from "./forms.js";
import { card, page, toast } from "./ui.js";

/** @param {string} token @param {() => unknown} done */
export function firstOwnerPage(token, done) {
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
