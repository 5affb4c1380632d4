// Starts Swagger UI. By itself, it keeps the alphabetical order of the document's paths, which begins with `/healthz`.
const FIRST_TAGS = ["catalog", "stock", "images"];

function rankOfTag(tag) {
  return FIRST_TAGS.includes(tag) ? FIRST_TAGS.indexOf(tag) : FIRST_TAGS.length;
}

function rankOfOperation(operation) {
  return operation.get("path").startsWith("/v1/products") ? 0 : 1;
}

window.onload = () => {
  SwaggerUIBundle({
    url: "/openapi.json",
    dom_id: "#swagger-ui",
    presets: [SwaggerUIBundle.presets.apis, SwaggerUIStandalonePreset],
    layout: "StandaloneLayout",
    deepLinking: true,
    queryConfigEnabled: false,
    validatorUrl: "none",
    // Swagger UI does not show the scopes of a bearer token, so readers need `x-access`.
    showExtensions: true,
    tryItOutEnabled: true,
    tagsSorter: (a, b) => rankOfTag(a) - rankOfTag(b) || a.localeCompare(b),
    operationsSorter: (a, b) => rankOfOperation(a) - rankOfOperation(b),
  });
};
