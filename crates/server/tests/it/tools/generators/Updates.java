import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonParser;
import java.io.File;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import okhttp3.Interceptor;
import okhttp3.Response;
import okhttp3.ResponseBody;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.JSON;
import org.openapitools.client.api.*;
import org.openapitools.client.model.*;

/**
 * Sends each update through the generated client with as few fields as possible, and checks that nothing else changes. Prints the id of
 * each operation that has passed. With `--newer-server`, every object in a response has a field that the client does not know.
 */
public class Updates {
    private static final String BASE = System.getenv("BASE");
    private static final String KEY = System.getenv("KEY");
    /** Fields that change with every write, or by themselves. */
    private static final Set<String> VOLATILE = Set.of("version", "updated_at", "next_run_at", "applying");
    private static final HttpClient http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private static final ApiClient client = new ApiClient().setBasePath(BASE);

    interface Update {
        void send() throws ApiException;
    }

    public static void main(String[] arguments) throws Exception {
        client.setBearerToken(KEY);
        if (List.of(arguments).contains("--newer-server")) {
            client.setHttpClient(client.getHttpClient().newBuilder().addInterceptor(Updates::withNewFields).build());
            var kind = JSON.getGson().fromJson("\"added_later\"", MovementKind.class);
            assertEquals("a new enum value", "UNKNOWN_DEFAULT_OPEN_API", kind.name());
        }
        catalog();
        stock();
        limits();
        webhooks();
        jobs();
        operations();
    }

    private static void catalog() throws Exception {
        var catalog = new CatalogApi(client);
        send("PUT", "/v1/shop", "{'currency': 'USD'}");
        check("put_shop", "/v1/shop", () -> catalog.putShop(new ShopInput().currency("EUR")).execute(), "/currency");

        send("POST", "/v1/products", "{'name': 'Peg', 'sku': 'PEG', 'regular_price': 100, 'status': 'active', 'stock': {'on_hand': 50}}");
        var product = send("POST", "/v1/products", """
                {'name': 'Tent', 'slug': 'tent', 'status': 'active', 'categories': ['camping'],
                 'attributes': {'poles': 2}, 'private_attributes': {'supplier': 'Nord'},
                 'variants': [{'sku': 'TENT', 'options': {'Size': 'S'}, 'regular_price': 900, 'components': [{'sku': 'PEG', 'quantity': 4}],
                               'attributes': {'kg': 2.5}, 'private_attributes': {'shelf': 7}}]}""");
        var variant = UUID.fromString(leaves(product).get("/variants/0/id"));
        var images = new ImagesApi(client);
        var image = images.createImage("tent").alt("A tent").variant(variant).body(new File(System.getenv("IMAGE"))).execute().getImageId();
        check("update_image", "/v1/images/" + image,
                () -> images.updateImage(image).imagePatch(new ImagePatch().alt("Green")).execute(), "/alt");

        var page = "/v1/products/tent";
        check("put_product", page, () -> catalog.putProduct("tent", "*", new ProductPatch().name("Dome")).execute(), "/name");
        var patch = new ProductPatch().addVariantsItem(new VariantPatch().sku("TENT").cost(400L));
        check("update_product", page, () -> catalog.updateProduct("tent", "*").productPatch(patch).execute(), "/variants/0/cost");
        check("put_variant", page, () -> catalog.putVariant(variant, "*", new VariantPatch().cost(500L)).execute(), "/variants/0/cost");
        check("update_variant", page,
                () -> catalog.updateVariant(variant, "*").variantPatch(new VariantPatch().cost(600L)).execute(), "/variants/0/cost");

        var category = "/v1/categories/camping?details=true";
        send("PUT", category, "{'description': 'Outdoors', 'rule': {'all': ['on_sale=true']}, 'featured': ['%s']}"
                .formatted(leaves(product).get("/id")));
        check("put_category", category, () -> catalog.putCategory("camping", new CategoryInput().name("Camp")).execute(), "/name");
        check("update_category", category,
                () -> catalog.updateCategory("camping").categoryInput(new CategoryInput().name("Tents")).execute(), "/name");

        send("PUT", "/v1/markets/ch", "{'currency': 'CHF', 'status': 'public', 'rate': '0.94', 'follows_sales': true}");
        check("put_market", "/v1/markets/ch",
                () -> catalog.putMarket("ch", new MarketInput().rate("0.95")).ifMatch("*").execute(), "/rate");

        send("PUT", "/v1/locales/fr", "{'status': 'public', 'labels': {'size': {'label': 'Taile', 'values': {'Small': 'Petit'}}}}");
        var labels = new LocaleInput().putLabelsItem("size", new LabelGroupChange().label("Taille"));
        check("put_locale", "/v1/locales/fr", () -> catalog.putLocale("fr", labels).ifMatch("*").execute(), "/labels/size/label");

        send("PUT", "/v1/search/synonyms", "{'groups': [['tent', 'shelter']]}");
        var synonyms = new Synonyms().addGroupsItem(List.of("tent", "dome"));
        check("put_synonyms", "/v1/search/synonyms", () -> catalog.putSynonyms(synonyms).execute(), "/groups/0/1");
    }

    private static void stock() throws Exception {
        var stock = new StockApi(client);
        var settings = new StockSettings().lowStock(3L);
        check("put_stock_settings", "/v1/stock-settings", () -> stock.putStockSettings(settings).execute(), "/low_stock");
        var reports = new ReportSettings().timeZone("Europe/Berlin");
        check("put_report_settings", "/v1/reports/settings", () -> stock.putReportSettings(reports).execute(), "/time_zone");

        send("PUT", "/v1/locations/berlin", "{'name': 'Berlin', 'priority': 7, 'sellable': false}");
        check("put_location", "/v1/locations/berlin",
                () -> stock.putLocation("berlin", new LocationInput().name("Mitte")).execute(), "/name");

        send("PATCH", "/v1/stock/PEG", "{'low_stock': 4}");
        var backorders = new StockPatch().backorderLimit(5L);
        check("update_stock", "/v1/stock/PEG",
                () -> stock.updateStock("PEG").ifMatch("*").stockPatch(backorders).execute(), "/backorder_limit", "/offerable");

        var cart = send("POST", "/v1/reservations", "{'lines': [{'sku': 'PEG', 'quantity': 2}], 'locations': ['default']}");
        var id = UUID.fromString(leaves(cart).get("/id"));
        var extension = new ReservationPatch().ttlSeconds(7200L);
        check("update_reservation", "/v1/reservations/" + id,
                () -> stock.updateReservation(id).ifMatch("*").reservationPatch(extension).execute(), "/expires_at");

        // Without `lines`, these apply to the whole order.
        stock.confirmReservation(id).confirmationInput(new ConfirmationInput()).execute();
        var shipped = stock.fulfillReservation(id, "parcel-1").fulfillmentInput(new FulfillmentInput().location("default")).execute();
        assertEquals("the order", "fulfilled", shipped.getState().getValue());
    }

    private static void limits() throws Exception {
        var limits = new LimitsApi(client);
        var search = "/v1/limits/search";
        send("PUT", search, """
                {'rate': {'tokens': 10, 'period_seconds': 1}, 'burst': 20, 'per': 'client', 'callers': 'anonymous',
                 'routes': ['GET /v1/search'], 'shadow': true}""");
        var rate = new Rate().tokens(10L).periodSeconds(1L);
        check("put_limit", search, () -> limits.putLimit("search", new LimitInput().rate(rate).burst(30L)).execute(), "/burst");
        var everywhere = new LimitInput().rate(rate).burst(30L).routes(List.of());
        check("put_limit", search, () -> limits.putLimit("search", everywhere).execute(), "/routes/0");

        send("PUT", "/v1/limits/mails", "{'rate': {'tokens': 10, 'period_seconds': 1}, 'burst': 20}");
        send("PUT", "/v1/limits/mails/override?key=vip", "{'rate': {'tokens': 10, 'period_seconds': 1}, 'burst': 40}");
        var override = new OverrideInput().rate(rate).burst(50L);
        check("put_override", "/v1/limits/mails/overrides", () -> limits.putOverride("mails", "vip", override).execute(), "/items/0/burst");

        var decision = limits.checkLimits(new CheckInput().limit("mails").key("ada")).execute().getLimitDecision();
        assertEquals("the checked limit", "mails", decision.getLimit());
    }

    private static void webhooks() throws Exception {
        var events = new EventsApi(client);
        var erp = "/v1/webhooks/erp";
        send("PUT", erp, "{'url': 'http://127.0.0.1:9/', 'types': ['stock.out'], 'window': 3, 'headers': {'X-Api-Key': 'secret'}}");
        var types = List.of("stock.low");
        check("put_webhook", erp, () -> events.putWebhook("erp", new WebhookInput().types(types)).execute(), "/types/0");
        check("put_webhook", erp,
                () -> events.putWebhook("erp", new WebhookInput().types(types).headers(Map.of())).execute(), "/header_names/0");
    }

    private static void jobs() throws Exception {
        var jobs = new JobsApi(client);
        send("PUT", "/v1/schedules/report", """
                {'cron': '0 3 1 1 *', 'time_zone': 'Europe/Berlin',
                 'job': {'kind': 'report', 'queue': 'reports', 'args': {'pages': 2}, 'priority': 1, 'policy': {'max_attempts': 2}}}""");
        var report = new JobInput().kind("report").queue("reports");
        var schedule = new ScheduleDefinition().cron("0 4 1 1 *").job(report);
        check("put_schedule", "/v1/schedules", () -> jobs.putSchedule("report", schedule).execute(), "/items/0/definition/cron");

        // This client has the default timeout.
        var claim = new ClaimInput().worker("idle").waitSeconds(20L);
        assertEquals("an idle claim", List.of(), jobs.claimJobs("reports", claim).execute().getJobs());

        var enqueued = jobs.enqueueJobs(new JobsInput().addJobsItem(report)).execute().getResults().get(0).getEnqueued();
        var job = jobs.claimJobs("reports", claim).execute().getJobs().get(0);
        var completion = new Completion().id(job.getId()).attempt(job.getAttempt()).lease(job.getLease());
        var completed = jobs.completeJobs(new CompletionsInput().addJobsItem(completion)).execute().getResults().get(0).getCompletedJob();
        assertEquals("the completed job", enqueued.getId(), completed.getId());

        // All fields of a rate are required, so there are none to keep.
        var rate = new QueueRate().rate(new JobRate().tokens(2).periodSeconds(1L)).burst(3);
        assertEquals("the queue's burst", 3, jobs.putQueueRate("reports", rate).execute().getBurst());
        System.out.println("put_queue_rate");
    }

    private static void operations() throws Exception {
        var invitation = send("POST", "/v1/people", "{'name': 'Ed', 'email': 'ed@shop.example', 'role': 'editor'}");
        var id = UUID.fromString(leaves(invitation).get("/person/id"));
        check("update_person", "/v1/people/" + id,
                () -> new PeopleApi(client).updatePerson(id).personPatch(new PersonPatch().name("Eddie")).execute(), "/name");

        var key = new KeysApi(client).createKey(new KeyInput().name("till").addScopesItem(Scope.SCOPE_STOCK_READ)).execute();
        assertEquals("the new API key", "till", key.getName());

        // These two replace the whole setting, so they have no fields to keep.
        var overload = new OverloadApi(client);
        overload.putSwitch("imports", new SwitchInput().enabled(false)).execute();
        System.out.println("put_switch");
        overload.putMitigation("quiet", new MitigationInput()._switch("webhooks").enabled(false).ttlSeconds(60).reason("test")).execute();
        System.out.println("put_mitigation");
    }

    /** Checks that an update changes exactly these JSON pointers in the resource at `path`. */
    private static void check(String operation, String path, Update update, String... expected) throws Exception {
        var before = leaves(send("GET", path, ""));
        update.send();
        var after = leaves(send("GET", path, ""));
        var changed = new TreeSet<>(before.keySet());
        changed.addAll(after.keySet());
        changed.removeIf(pointer -> Objects.equals(before.get(pointer), after.get(pointer)));
        assertEquals("the changes of " + operation, Set.of(expected), changed);
        System.out.println(operation);
    }

    /** Sends a request without the generated client. The body has single quotes in place of double ones. */
    private static JsonElement send(String method, String path, String body) throws Exception {
        var request = HttpRequest.newBuilder(URI.create(BASE + path)).header("Authorization", "Bearer " + KEY)
                .header("Content-Type", "application/json").method(method, HttpRequest.BodyPublishers.ofString(body.replace('\'', '"')));
        if (method.equals("PATCH")) {
            request.header("If-Match", "*");
        }
        var response = http.send(request.build(), HttpResponse.BodyHandlers.ofString());
        assertEquals(method + " " + path + ": " + response.body(), 2, response.statusCode() / 100);
        return JsonParser.parseString(response.body());
    }

    /** Returns the strings, numbers and booleans of a document by their JSON pointers. */
    private static Map<String, String> leaves(JsonElement value) {
        var leaves = new TreeMap<String, String>();
        addLeaves("", value, leaves);
        return leaves;
    }

    private static void addLeaves(String pointer, JsonElement value, Map<String, String> leaves) {
        if (value.isJsonObject()) {
            for (var field : value.getAsJsonObject().entrySet()) {
                if (!VOLATILE.contains(field.getKey())) {
                    addLeaves(pointer + "/" + field.getKey(), field.getValue(), leaves);
                }
            }
        } else if (value.isJsonArray()) {
            for (int index = 0; index < value.getAsJsonArray().size(); index++) {
                addLeaves(pointer + "/" + index, value.getAsJsonArray().get(index), leaves);
            }
        } else if (value.isJsonPrimitive()) {
            leaves.put(pointer, value.getAsString());
        }
    }

    private static Response withNewFields(Interceptor.Chain chain) throws IOException {
        var response = chain.proceed(chain.request());
        var type = response.body().contentType();
        if (type == null || !type.subtype().equals("json")) {
            return response;
        }
        var body = JsonParser.parseString(response.body().string());
        addNewFields(body);
        return response.newBuilder().body(ResponseBody.create(body.toString(), type)).build();
    }

    private static void addNewFields(JsonElement value) {
        if (value.isJsonObject()) {
            value.getAsJsonObject().entrySet().forEach(field -> addNewFields(field.getValue()));
            // `null` is also a valid value in the objects that are maps.
            value.getAsJsonObject().add("added_later", JsonNull.INSTANCE);
        } else if (value.isJsonArray()) {
            value.getAsJsonArray().forEach(Updates::addNewFields);
        }
    }

    private static void assertEquals(String subject, Object expected, Object actual) {
        if (!expected.equals(actual)) {
            throw new AssertionError(subject + ": expected " + expected + ", but got " + actual);
        }
    }
}
