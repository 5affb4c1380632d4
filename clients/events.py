"""Turns events and changes into discriminated unions, for generate.py.

The OpenAPI document lists the event types, the topics and the fields of a change. It has no unions of them, because the generators of
other languages handle those badly.
"""

from typing import Any

Json = dict[str, Any]

PRODUCT_FIELDS = ["slug", "former_slug"]
STOCK_FIELDS = ["product_id"]
JOB_FIELDS = {"queue": {"type": "string", "description": "The job's queue. `job.dead` does not have it."}}
INCIDENT_FIELDS = {
    "finding": {"type": ["object", "null"], "description": "Title, status, cause and suggestion; `null` if the incident was deleted."},
    "mitigation": {"type": "object", "description": "The mitigation that has started or ended."},
    "url": {"type": "string", "description": "Link to the incident in the console."},
}
ENVELOPE = {
    "specversion": {"type": "string"},
    "id": {"type": "string", "description": "The same for each delivery of the event, so use it to drop duplicates."},
    "source": {"type": "string"},
    "subject": {"type": "string", "description": "Id, name or SKU of the resource."},
    "time": {"type": "string", "format": "date-time"},
    "datacontenttype": {"type": "string"},
}
# Events that report no change, and have no data. The API does not list the test event, because nobody can subscribe to it.
NOTICES = ["feed.gap", "webhook.test"]


def reference(name: str) -> Json:
    return {"$ref": f"#/components/schemas/{name}"}


def choice(values: list[str]) -> Json:
    return {"type": "string", "enum": values}


def record(required: Json, optional: Json) -> Json:
    return {"type": "object", "required": list(required), "properties": required | optional}


def pick(schema: Json, names: list[str]) -> Json:
    return {name: schema["properties"][name] for name in names}


def add_union(schemas: Json, name: str, description: str, members: Json) -> None:
    assert not members.keys() & schemas.keys(), f"the API has its own {members.keys() & schemas.keys()}"
    schemas.update(members)
    schemas[name] = {"description": description, "oneOf": [reference(member) for member in members]}


def add_events(schemas: Json) -> None:
    change, types = schemas["Change"], schemas["EventType"]["enum"]
    stock = pick(change, STOCK_FIELDS)
    details = {"product": pick(change, PRODUCT_FIELDS), "stock": stock, "quantity": stock, "job": JOB_FIELDS, "incident": INCIDENT_FIELDS}
    resources = dict.fromkeys(name.partition(".")[0] for name in types)
    members = {"NoticeWebhookEvent": record({"type": choice(NOTICES), **ENVELOPE, "data": {"type": "object"}}, {})}
    for resource in resources:
        if names := [name for name in types if name.startswith(f"{resource}.") and name not in NOTICES]:
            member = f"{resource.title()}WebhookEvent"
            schemas[f"{member}Data"] = record(pick(change, ["key", "version"]), details.get(resource, {}))
            members[member] = record({"type": choice(names), **ENVELOPE, "data": reference(f"{member}Data")}, {})
    add_union(schemas, "WebhookEvent", "A CloudEvent that names a change. A newer server can send further types.", members)

    schemas["EventPattern"] = choice([*types, *(f"{resource}.*" for resource in resources), "*"])
    # A webhook has the same type, so that Python accepts its list as an input.
    for name in ["WebhookInput", "Webhook"]:
        schemas[name]["properties"]["types"]["items"] = reference("EventPattern")


def split_changes(schemas: Json) -> None:
    change = schemas["Change"]
    shared = [name for name in change["properties"] if name not in [*change["required"], *PRODUCT_FIELDS, *STOCK_FIELDS]]
    details = {"product": PRODUCT_FIELDS, "stock": STOCK_FIELDS, "shortage": STOCK_FIELDS, "quantity": STOCK_FIELDS}
    members = {}
    for topic in schemas["Topic"]["enum"]:
        required = pick(change, change["required"]) | {"topic": choice([topic])}
        members[f"{topic.title()}FeedChange"] = record(required, pick(change, shared + details.get(topic, [])))
    add_union(schemas, "Change", change["description"], members)
