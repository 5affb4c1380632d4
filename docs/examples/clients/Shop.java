import com.google.gson.ToNumberPolicy;
import java.util.List;
import java.util.Map;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.JSON;
import org.openapitools.client.api.CatalogApi;
import org.openapitools.client.api.StockApi;
import org.openapitools.client.model.*;

/** Creates, changes, sells and ships a product with the Java client of OpenAPI Generator. */
public class Shop {
    public static void main(String[] arguments) throws ApiException {
        var client = new ApiClient().setBasePath(System.getenv("BASE"));
        client.setBearerToken(System.getenv("KEY"));
        client.setReadTimeout(30_000);
        JSON.setGson(JSON.getGson().newBuilder().setObjectToNumberStrategy(ToNumberPolicy.LONG_OR_DOUBLE).create());
        var catalog = new CatalogApi(client);
        var stock = new StockApi(client);

        var tent = new ProductInput().sku("TENT-1").name("Tent").categories(List.of("camping")).status(ProductStatus.PRODUCT_STATUS_ACTIVE)
                .regularPrice(14900L).currency("EUR")
                .attributes(Map.of("sleeping places", 2, "kg", 2.5, "vented", true, "poles", List.of("long", 1)));
        var created = catalog.createProduct(tent).executeWithHttpInfo();
        var product = created.getData();
        var variant = product.getVariants().get(0);
        System.out.println("created " + variant.getSku());

        var patch = new ProductPatch().regularPrice(12900L).putAttributesItem("color", "moss");
        var patched = catalog.updateProduct(product.getSlug(), created.getHeaders().get("etag").get(0)).productPatch(patch).execute();
        var price = patched.getVariants().get(0).getPrice();
        System.out.println("patched " + price.getAmount() + " " + price.getCurrency());

        for (var categories : List.of(List.of("lamps", "camping"), List.of("lamps"))) {
            System.out.println("listed " + list(catalog, categories).size());
        }

        stock.adjustStock(variant.getSku(), new AdjustmentInput().delta(5L)).execute();
        var line = new Line().sku(variant.getSku()).quantity(2L);
        var held = stock.createReservation(new ReservationInput().addLinesItem(line)).execute();
        System.out.println("reserved " + held.getState());
        System.out.println("sold " + stock.confirmReservation(held.getId()).execute().getState());
        System.out.println("shipped " + stock.fulfillReservation(held.getId(), "parcel-1").execute().getState());
    }

    private static List<ListedProduct> list(CatalogApi catalog, List<String> categories) throws ApiException {
        return catalog.listProducts().category(categories).execute().getItems();
    }
}
