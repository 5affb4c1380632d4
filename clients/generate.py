"""Generates the types and the methods of both clients from docs/openapi.json. `cargo xtask openapi` runs it with pinned tools.

The types come from openapi-typescript and datamodel-code-generator. This script adds one method for each operation, which only names
the route and says how it may be retried. With `--check`, it changes nothing and fails if a file is out of date.
"""

import copy
import json
import re
import subprocess
import sys
import tempfile
import textwrap
from pathlib import Path
from typing import Any

from events import add_events, split_changes

CLIENTS = Path(__file__).resolve().parent
DOCUMENT = CLIENTS.parent / "docs/openapi.json"
NOTICE = "Generated from docs/openapi.json by `cargo xtask openapi`. Do not edit."

# Writes that honor an idempotency key only for some bodies, and reject it for others. They are retried only if the caller passes one.
OPT_IN = {"check_limits"}
# Responses with the arguments or the result of a job, whose numbers can have any number of digits.
EXACT = {"claim_jobs", "complete_jobs", "get_job", "list_jobs"}
# Responses that are streams of NDJSON, with the schemas of a line and of the report that the clients make of all lines. OpenAPI 3.1 can
# only describe them as files.
LINES = {"count_stock": ("CountLine", "CountReport"), "import_catalog": ("ImportLine", "ImportReport")}
# Responses that a route accepts as its body. Python must name them, because a `TypedDict` with required keys does not match one with
# optional keys.
ECHOES = {"put_product": ["Product", "ProductPage"], "put_variant": ["Variant"], "put_market": ["Market"], "put_locale": ["Locale"]}

Json = dict[str, Any]


def name_of(schema: Json) -> str:
    return str(schema.get("$ref", "").rpartition("/")[2])


def add_reports(schemas: Json) -> None:
    """A report has the fields of the last line, except for the error that the clients raise, and the earlier lines in lists."""
    for line, report in LINES.values():
        assert report not in schemas, f"the API has its own {report}"
        rejected, *warned, last = schemas[line]["oneOf"]
        fields = {name: field for name, field in last["properties"].items() if name != "error"}
        fields["rejected"] = {"type": "array", "items": rejected, "description": "The lines that were not applied."}
        if warned:
            fields["warnings"] = {"type": "array", "items": warned[0], "description": "The lines with a warning, if there are any."}
        schemas[report] = {
            "type": "object",
            "description": "The outcome of a file that was processed to its end.",
            "required": [*last["required"], "rejected"],
            "properties": fields,
        }


def split_translations(document: Json) -> None:
    """The translators' routes speak JSON and CSV, but a method has one type. So the files get their own, under a path with a fragment."""
    paths = document["paths"]
    rows = paths["/v1/translations"]
    files = paths["/v1/translations#csv"] = copy.deepcopy(rows)
    rows["get"]["parameters"] = [parameter for parameter in rows["get"]["parameters"] if parameter["name"] != "format"]
    rows["post"]["requestBody"]["content"].pop("application/octet-stream", None)

    file = {"content": {"application/octet-stream": {}}}
    filters = [parameter for parameter in rows["get"]["parameters"] if parameter["name"] not in ("limit", "cursor")]
    csv = {"name": "format", "in": "query", "required": True, "schema": {"type": "string", "enum": ["csv"]}}
    files["get"].update(operationId="export_translations", summary="Download the translators' CSV", parameters=[*filters, csv])
    files["get"]["responses"]["200"].update(file)
    files["post"].update(operationId="import_translations", summary="Upload the translators' CSV", requestBody=file)
    document["x-repeatable"].append("import_translations")


def drop_report_files(document: Json) -> None:
    """A report's method returns JSON. Its CSV is for people, who download it from the console."""
    for path, item in document["paths"].items():
        if path.startswith("/v1/reports/") and "parameters" in item["get"]:
            item["get"]["parameters"] = [parameter for parameter in item["get"]["parameters"] if parameter["name"] != "format"]


class Operation:
    """The facts about an operation that both languages need."""

    def __init__(self, method: str, path: str, operation: Json, document: Json) -> None:
        schemas = document["components"]["schemas"]
        self.id: str = operation["operationId"]
        self.method, self.path = method.upper(), path.partition("#")[0]
        self.text = f"{operation['summary']} (`{self.method} {self.path}`).\n\n{operation.get('description', '')}".strip()
        parameters = operation.get("parameters", [])
        self.arguments = re.findall(r"{(\w+)}", path)
        self.query = [parameter for parameter in parameters if parameter["in"] == "query"]
        headers = {parameter["name"]: parameter for parameter in parameters if parameter["in"] == "header"}
        self.if_match = headers.get("If-Match") if self.method != "GET" else None
        self.has_key = "Idempotency-Key" in headers
        if self.has_key:
            self.retry = "opt-in" if self.id in OPT_IN else "keyed"
        else:
            self.retry = "safe" if self.method == "GET" or self.id in document["x-repeatable"] else "never"
        self.read_body(operation.get("requestBody", {}))
        lines = schemas.get(self.body, {}).get("properties", {}).get("lines", {})
        # An optional list is a reference in an `allOf`.
        if "allOf" in lines:
            lines = schemas[name_of(lines["allOf"][0])]
        line = name_of(lines.get("items", {}))
        self.is_cart = line in ("Line", "OrderLine")
        self.is_order = line == "OrderLine"
        self.read_responses(operation["responses"])
        # A report's own fields are the last part of an `allOf`.
        result = schemas.get(self.result, {})
        items = result.get("allOf", [result])[-1].get("properties", {}).get("items")
        has_cursor = any(parameter["name"] == "cursor" for parameter in self.query)
        self.item = name_of(items["items"]) if has_cursor else ""
        self.iterator = "iterate_" + ("search" if self.id == "search_products" else self.id.removeprefix("list_").removeprefix("get_"))

    def read_body(self, body: Json) -> None:
        content = body.get("content", {})
        self.is_file = "application/octet-stream" in content
        self.body = name_of(content.get("application/json", {}).get("schema", {}))
        assert self.is_file or self.body or not content, f"{self.id}: the body needs a named schema"
        # These schemas have no fields.
        if self.body in ("ExpiryInput", "ReleaseInput"):
            self.body = ""
        # The document never marks a body with several media types as required.
        self.is_body_optional = len(content) == 1 and not body.get("required")

    def read_responses(self, responses: Json) -> None:
        successes = [response.get("content", {}) for status, response in responses.items() if status.startswith("2")]
        content = successes[0]
        self.may_be_empty = not all(successes)
        self.result = LINES[self.id][1] if self.id in LINES else name_of(content.get("application/json", {}).get("schema", {}))
        if self.id in LINES:
            self.returns = "lines"
        elif "application/json" in content or not content:
            self.returns = "exact" if self.id in EXACT else "json"
        else:
            self.returns = "text" if all(media.startswith("text/") for media in content) else "stream"

    def wrapped(self, width: int) -> list[str]:
        paragraphs = [textwrap.fill(paragraph, width, break_on_hyphens=False) for paragraph in self.text.split("\n\n")]
        return "\n\n".join(paragraphs).splitlines()


def camel(name: str) -> str:
    return re.sub(r"_(\w)", lambda match: match[1].upper(), name)


def typescript_method(operation: Operation) -> str:
    parameters = [f"{name}: string" for name in operation.arguments]
    if operation.is_file:
        parameters.append("body: FileBody")
    elif operation.body:
        parameters.append(f"body{'?' * operation.is_body_optional}: schema.{operation.body}")
    options = ["RequestOptions"]
    if operation.query:
        options.append(f'Query<"{operation.id}">')
    if operation.has_key:
        options.append("Idempotent")
    if operation.if_match:
        options.append("Conditional" if operation.if_match.get("required") else "Partial<Conditional>")
    is_required = any(parameter.get("required") for parameter in [*operation.query, operation.if_match or {}])
    parameters.append(f"options{'' if is_required else '?'}: {' & '.join(options)}")
    result = f"schema.{operation.result}" if operation.result else "unknown"
    if operation.may_be_empty:
        result = f"{result} | undefined" if operation.result else "void"
    result = {"text": "string", "stream": "Response"}.get(operation.returns, result)
    path = re.sub(r"{(\w+)}", r"${segment(\1)}", operation.path)
    fields = [f'method: "{operation.method}"', f"path: `{path}`", f'retry: "{operation.retry}"', f'returns: "{operation.returns}"']
    cart = "cart(body, { isOrder: true })" if operation.is_order else "cart(body)"
    fields += ["file: body"] if operation.is_file else [f"body: {cart}"] if operation.is_cart else ["body"] if operation.body else []
    names = [query["name"] for query in operation.query] + ["ifMatch"] * bool(operation.if_match)
    fields += [f"options: {names}"] if names else []
    comment = "".join(f" * {line}\n" for line in operation.wrapped(130)).replace("*/", "*\\/")
    name, signature = camel(operation.id), ", ".join(parameters)
    text = f"/**\n{comment} */\n{name}({signature}): Promise<{result}> {{ return this.send({{ {', '.join(fields)} }}, options); }}\n\n"
    if operation.item:
        arguments = "".join(f"{name}, " for name in operation.arguments)
        text += f"/** Iterates over the items of all pages of {{@link {name}}}. */\n"
        text += f"{camel(operation.iterator)}({signature}): AsyncGenerator<schema.{operation.item}, void> {{\n"
        text += f"return paginate((next) => this.{name}({arguments}{{ ...options, ...next }})); }}\n\n"
    return text


def typescript(operations: list[Operation]) -> str:
    return f"""// {NOTICE}

import {{ cart, paginate, segment, Transport }} from "../transport.js";
import type {{ Conditional, FileBody, Idempotent, RequestOptions }} from "../transport.js";
import type * as schema from "./schema.js";

type Query<Id extends keyof schema.operations> = NonNullable<schema.operations[Id]["parameters"]["query"]>;

/** One method for each operation of the API. */
export class Operations extends Transport {{
{"".join(map(typescript_method, operations))}}}
"""


def python_type(schema: Json) -> str:
    if "$ref" in schema:
        return f"types.{name_of(schema)}"
    if "enum" in schema:
        return f"Literal{schema['enum']}"
    if schema["type"] == "array":
        # Not `Sequence`, which would accept a single string.
        return "list[{0}] | Set[{0}]".format(python_type(schema["items"]))
    return {"string": "str", "integer": "int", "number": "float", "boolean": "bool"}[schema["type"]]


def python_method(operation: Operation, is_async: bool) -> str:
    def keyword(name: str, annotation: str, is_required: object) -> str:
        return f"{name}: {annotation}" if is_required else f"{name}: {annotation} | None = None"

    parameters = ["self", *(f"{name}: str" for name in operation.arguments)]
    path = ("f" if operation.arguments else "") + repr(re.sub(r"{(\w+)}", r"{segment(\1)}", operation.path))
    fields = [repr(operation.method), path, repr(operation.retry), repr(operation.returns)]
    if operation.is_file:
        parameters.append("body: bytes | str")
        fields.append("file=body")
    elif operation.body:
        annotation = " | ".join(f"types.{name}" for name in [operation.body, *ECHOES.get(operation.id, [])])
        parameters.append(keyword("body", annotation, not operation.is_body_optional))
        cart = "cart(body, is_order=True)" if operation.is_order else "cart(body)"
        fields.append(f"body={cart}" if operation.is_cart else "body=body")
    keywords = [keyword(query["name"], python_type(query["schema"]), query.get("required")) for query in operation.query]
    names = [query["name"] for query in operation.query]
    if names:
        fields.append(f"query={{{', '.join(f'{name!r}: {name}' for name in names)}}}")
    if operation.has_key:
        keywords.append(keyword("idempotency_key", "str", False))
        fields.append("idempotency_key=idempotency_key")
    if operation.if_match:
        keywords.append(keyword("if_match", "str", operation.if_match.get("required")))
        fields.append("if_match=if_match")
    signature = ", ".join([*parameters, *(["*", *keywords] if keywords else []), "**options: Unpack[RequestOptions]"])
    result = f"types.{operation.result}" if operation.result else "Any"
    if operation.may_be_empty:
        result = f"{result} | None" if operation.result else "None"
    result = {"text": "str", "stream": "httpx.Response"}.get(operation.returns, result)
    define, wait = ("async def", "await ") if is_async else ("def", "")
    comment = "\n        ".join(operation.wrapped(125)).replace("\\", "\\\\")
    text = f'    {define} {operation.id}({signature}) -> {result}:\n        """{comment}"""\n'
    text += f"        return cast({result!r}, {wait}self._send(Route({', '.join(fields)}), options))\n\n"
    if operation.item:
        arguments = ", ".join([*operation.arguments, *(f"{name}={name}" for name in names), "**options"])
        text += f"    {define} {operation.iterator}({signature}) -> {'Async' * is_async}Iterator[types.{operation.item}]:\n"
        text += f'        """Iterate over the items of all pages of `{operation.id}`."""\n'
        text += f"        while True:\n            page = {wait}self.{operation.id}({arguments})\n"
        text += "            for item in page['items']: yield item\n" if is_async else "            yield from page['items']\n"
        text += "            if (cursor := page.get('next_cursor')) is None:\n                return\n"
        text += "            offset = None\n" * ("offset" in names) + "\n"
    return text


def python(operations: list[Operation]) -> str:
    text = f"""# {NOTICE}

from collections.abc import AsyncIterator, Iterator, Set
from typing import Any, Literal, Unpack, cast

import httpx

from . import types
from ._transport import AsyncTransport, RequestOptions, Route, Transport, cart, segment
"""
    for prefix in ["", "Async"]:
        text += f'\nclass {prefix}Operations({prefix}Transport):\n    """One method for each operation of the API."""\n\n'
        text += "".join(python_method(operation, bool(prefix)) for operation in operations)
    return text


def run(command: str, *arguments: object, text: str | None = None) -> str:
    words = [*command.split(), *map(str, arguments)]
    return subprocess.run(words, input=text, stdout=subprocess.PIPE, encoding="utf-8", check=True, cwd=CLIENTS).stdout


def files(directory: Path) -> dict[str, str]:
    document = json.loads(DOCUMENT.read_text("utf-8"))
    schemas = document["components"]["schemas"]
    add_reports(schemas)
    add_events(schemas)
    split_changes(schemas)
    split_translations(document)
    drop_report_files(document)
    extended = directory / DOCUMENT.name
    extended.write_text(json.dumps(document, ensure_ascii=False), "utf-8")
    operations = [Operation(method, path, each, document) for path, item in document["paths"].items() for method, each in item.items()]
    unknown = {*OPT_IN, *EXACT, *LINES, *ECHOES} - {operation.id for operation in operations}
    assert not unknown, f"the API no longer has {unknown}"
    options = ["--default-non-nullable=false", "--empty-objects-unknown", "--root-types", "--root-types-no-schema-prefix"]
    schema = run("openapi-typescript", extended, *options)
    types = run(
        "datamodel-codegen --input-file-type openapi --output-model-type typing.TypedDict --no-use-closed-typed-dict"
        " --target-python-version 3.11 --use-schema-description --use-field-description --formatters builtin",
        *["--custom-file-header", f"# {NOTICE}", "--input", extended],
    )
    return {
        "typescript/src/generated/schema.ts": schema,
        "typescript/src/generated/operations.ts": run("prettier --stdin-filepath operations.ts", text=typescript(operations)),
        "python/src/stanchion/types.py": run("ruff format -", text=types),
        "python/src/stanchion/_operations.py": run("ruff format -", text=python(operations)),
    }


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory:
        generated = files(Path(directory))
    for name, text in generated.items():
        path = CLIENTS / name
        if "--check" not in sys.argv:
            path.write_text(text, "utf-8")
        elif path.read_text("utf-8") != text:
            sys.exit(f"clients/{name} is out of date; run `cargo xtask openapi`")
